package lake

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"hone/internal/lists"
	"hone/loop"
)

// Rows returns the rows of a manifest that have the given names, whatever their attempts. The names must be in the
// manifest's order, and the manifest must have them all. Rows are found by binary search, so the cost depends on their
// number, and hardly on the manifest's size. Rows does not verify the objects' digests.
func (l *Lake) Rows(ctx context.Context, key string, names []loop.Name) ([]loop.ManifestRow, error) {
	files := chain{ctx: ctx, lake: l}
	defer files.close()

	s := search{
		ctx:   ctx,
		names: names,
		rows:  make([]loop.ManifestRow, len(names)),
		in:    bufio.NewReaderSize(nil, maxLine),
	}

	// Search the object, and then its bases in turn: a row that a delta lacks is a copy from its base (delta.go).
	missing := lists.Indices(len(names))
	for current := key; len(missing) > 0; {
		if current == "" {
			return nil, fmt.Errorf("lake: %s lacks sample %s: %w", key, names[missing[0]].Key(), ErrCorrupt)
		}

		_, delta, err := files.open(current)
		if err == nil {
			err = s.inFile(current, files.files[len(files.files)-1], missing) // the file that open has just added
		}
		if err != nil {
			return nil, fmt.Errorf("lake: search %s: %w", current, err)
		}

		missing = slices.DeleteFunc(missing, func(i int) bool { return !s.rows[i].Digest.IsZero() })
		current = ""
		if delta != nil {
			current = delta.Base
		}
	}

	return s.rows, nil
}

// search finds rows in the files of a manifest. Its methods take the wanted rows as positions in names.
type search struct {
	ctx   context.Context
	names []loop.Name
	rows  []loop.ManifestRow // parallel to names; a row that is not found yet has a zero digest
	in    *bufio.Reader
	file  io.ReaderAt
}

// inFile stores in s.rows those of the wanted rows that the file has.
func (s *search) inFile(key string, f *os.File, wanted []int) error {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}

	s.file = f
	if k, _ := ParseKey(key); k.Compressed {
		frames, err := openFrames(f, size, manifestFrameBytes)
		if err != nil {
			return err
		}
		s.file = frames
		size = frames.table.end.decoded
	}
	return s.between(0, size, wanted)
}

// between searches the lines that begin after the byte offset low, and not after high. It bisects the range for all
// wanted rows at once, until a sequential read is cheaper than further seeks.
func (s *search) between(low, high int64, wanted []int) error {
	if len(wanted) == 0 || low >= high {
		return s.ctx.Err()
	}

	compare := func(i int, name loop.Name) int { return compareNames(s.names[i], name) }

	// Scan the range if it is no longer than one read buffer for each wanted row, counting at most 64.
	if high-low <= maxLine*int64(min(len(wanted), 64)) {
		return s.scan(low, high, func(row loop.ManifestRow, _ int64) bool {
			if at, ok := slices.BinarySearchFunc(wanted, row.Name, compare); ok {
				s.rows[wanted[at]] = row
			}
			return true
		})
	}

	// Read the first row after the middle. The wanted rows before its name (wanted[:split]) lie in the left half, and
	// the others from that row on, which begins at the offset right. A range excludes its lower bound, so the right half
	// starts at right-1.
	middle := low + (high-low)/2
	split := len(wanted)
	right := high
	err := s.scan(middle, high, func(row loop.ManifestRow, offset int64) bool {
		split, _ = slices.BinarySearchFunc(wanted, row.Name, compare)
		right = offset
		return false
	})
	if err == nil {
		err = s.between(low, middle, wanted[:split])
	}
	if err == nil {
		err = s.between(max(middle, right-1), high, wanted[split:])
	}
	return err
}

// scan calls visit, until it returns false, with the rows whose lines begin after the offset low, and not after high.
// It skips a delta's copy lines, and the first line that it reads, which is the header or may be the end of a row.
func (s *search) scan(low, high int64, visit func(row loop.ManifestRow, offset int64) bool) error {
	s.in.Reset(io.NewSectionReader(s.file, low, math.MaxInt64-low))
	for offset := low; offset <= high; {
		line, err := readLine(s.in)
		if errors.Is(err, io.ErrUnexpectedEOF) { // the end of the file
			return nil
		}
		if err != nil {
			return err
		}

		if offset > low && !bytes.HasPrefix(line, []byte(copyPrefix)) {
			if row, err := parseManifestRow(line); err != nil || !visit(row, offset) {
				return err
			}
		}
		offset += int64(len(line))
	}

	return nil
}
