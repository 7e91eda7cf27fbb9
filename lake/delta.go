package lake

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"

	"hone/loop"
)

// A delta stores a manifest or an address object as its difference from another one, the base, which may be a delta
// itself (C26). It is NDJSON: a deltaHeader, then the rows in order. A line {"copy":[first,count]} stands for that many
// rows of the base, counted from 0; copies ascend. Any other line is as in a full object.

// DeltaFormat is the format of deltas.
const DeltaFormat = "delta/1"

type deltaHeader struct {
	Hone string `json:"hone"`
	// Name is the dataset's name, in the delta of a manifest.
	Name string `json:"name,omitempty"`
	// Rows includes the copied rows.
	Rows int64 `json:"rows"`
	// Base is the key of the base.
	Base string `json:"base"`
}

const copyPrefix, copyFormat = `{"copy":`, copyPrefix + "[%d,%d]}\n"

// Copied is a run of Count rows that a new manifest takes unchanged from its base. It begins at row Row of the new
// manifest, and at row From of the base. Package state declares the same type.
type Copied = struct{ Row, From, Count int64 }

// WriteDelta is like WriteManifest, but stores only what differs from the manifest and the address object with the
// given keys: copies lists the rows that they have, in order, and samples yields the others. The returned manifest has
// the key of its delta, and the digest and size of the full manifest, for which the copied rows are hashed but not
// parsed. If a base is missing or damaged, WriteDelta stores nothing, and stored is false.
func (l *Lake) WriteDelta(ctx context.Context, epoch uint64, baseManifest, baseAddresses, name string, rows int64, copies []Copied, samples iter.Seq2[loop.ManifestRow, loop.Address]) (manifest, addresses loop.Object, stored bool, err error) {
	files := chain{ctx: ctx, lake: l, verify: true}
	defer files.close()
	_, base, err := files.manifest(baseManifest)
	if err == nil {
		_, _, err = files.addresses(baseAddresses)
	}
	if errors.Is(err, ErrCorrupt) || errors.Is(err, fs.ErrNotExist) {
		return manifest, addresses, false, nil
	} else if err != nil {
		return manifest, addresses, false, fmt.Errorf("lake: write manifest %s: %w", name, err)
	}
	// Write the two deltas. Meanwhile the full manifest is streamed into sum, which gives its digest and size.
	sum := &draft{ctx: ctx, sum: sha256.New(), out: bufio.NewWriter(io.Discard)} // only hashed and counted
	manifest, addresses, err = l.putManifest(ctx, epoch, name, rows, ManifestDelta, AddressDelta, func(lines, addressOut io.Writer) error {
		w := &deltaWriter{lines: lines, addressOut: addressOut, full: bufio.NewWriterSize(sum, 1<<16), base: base, copies: copies}
		err := errors.Join(writeHeader(lines, deltaHeader{DeltaFormat, name, rows, baseManifest}), writeHeader(addressOut, deltaHeader{DeltaFormat, "", rows, baseAddresses}),
			writeHeader(w.full, ManifestHeader{ManifestFormat, name, rows}), w.copy())
		if err != nil {
			return err
		}
		addrWriter, newRows := &addressWriter{out: addressOut, packs: map[string]int{}}, rows
		for _, run := range copies {
			newRows -= run.Count
		}
		err = writeRows(io.MultiWriter(lines, w.full), newRows, samples, func(a loop.Address) error {
			w.written++
			return errors.Join(addrWriter.write(a), w.copy())
		})
		if err == nil && w.written != rows {
			err = &loop.Error{Field: "copies", Problem: fmt.Sprintf("only %d of %d rows are in order", w.written, rows)}
		}
		return errors.Join(err, w.full.Flush())
	})
	if err != nil {
		return manifest, addresses, false, err
	}
	manifest.Digest, manifest.Bytes = loop.Digest(sum.sum.Sum(nil)), sum.size
	return manifest, addresses, true, nil
}

// deltaWriter writes the copies of a manifest's delta and of its addresses.
type deltaWriter struct {
	lines, addressOut io.Writer
	// full receives the full manifest.
	full   *bufio.Writer
	base   cursor[[]byte]
	copies []Copied
	// written counts the rows of the new manifest, and read those of the base.
	written, read int64
}

// copy writes the copies that begin at the current row.
func (w *deltaWriter) copy() error {
	for ; len(w.copies) > 0 && w.copies[0].Row == w.written && w.copies[0].From >= w.read; w.copies = w.copies[1:] {
		run := w.copies[0]
		if _, err := fmt.Fprintf(io.MultiWriter(w.lines, w.addressOut), copyFormat, run.From, run.Count); err != nil {
			return err
		}
		// Read the base up to the end of the run, skipping the rows before it.
		for w.written += run.Count; w.read < run.From+run.Count; w.read++ {
			line, err := w.base()
			if err == nil && w.read >= run.From {
				_, err = w.full.Write(line)
			}
			if err != nil {
				return fmt.Errorf("row %d of the base: %w", w.read, err)
			}
		}
	}
	return nil
}

// cursor returns the next row of an object, or io.EOF after the last. A row is valid until the next call.
type cursor[T any] func() (T, error)

// limited ends a cursor after the rows that its object declares.
func limited[T any](rows int64, next cursor[T]) cursor[T] {
	return func() (row T, err error) {
		if rows <= 0 {
			return row, io.EOF
		}
		rows--
		if row, err = next(); err == io.EOF { //nolint:errorlint // a cursor never wraps it
			err = io.ErrUnexpectedEOF
		}
		return row, err
	}
}

// patched returns the rows of a delta. literal reads one row from in that is not a copy.
func patched[T any](in *bufio.Reader, literal, base cursor[T]) cursor[T] {
	var read, toCopy int64 // rows of the base: read so far, and still to be copied
	return func() (row T, err error) {
		if toCopy == 0 {
			if start, _ := in.Peek(len(copyPrefix)); string(start) != copyPrefix {
				return literal()
			}
			line, err := readLine(in)
			if err != nil {
				return row, err
			}
			var first int64
			if _, err := fmt.Sscanf(string(line), copyFormat, &first, &toCopy); err != nil || first < read || toCopy < 1 {
				return row, errNotCanonical
			}
			for ; read < first; read++ {
				if _, err := base(); err != nil {
					return row, err
				}
			}
		}
		read, toCopy = read+1, toCopy-1
		return base()
	}
}

// chain holds the open files of an object and its bases.
type chain struct {
	ctx    context.Context
	lake   *Lake
	verify bool
	// listed holds the bases whose rows the caller does not need. Rows copied from one are zero addresses.
	listed map[string]bool
	files  []*os.File
}

// maxChain bounds the deltas that one object depends on, and with them the open files of a reader.
const maxChain = 256

// open opens an object. If it is a delta, open also reads its header.
func (c *chain) open(key string) (in *bufio.Reader, delta *deltaHeader, err error) {
	if len(c.files) > 2*maxChain {
		return nil, nil, fmt.Errorf("%s: too many deltas depend on each other: %w", key, ErrCorrupt)
	}
	var f *os.File
	if c.verify {
		f, err = c.lake.openVerified(c.ctx, key)
	} else {
		f, _, err = c.lake.openFile(c.ctx, key)
	}
	if err != nil {
		return nil, nil, err
	}
	c.files = append(c.files, f)
	in = bufio.NewReaderSize(&contextReader{c.ctx, f}, 4*maxLine)
	if !isDelta(key) {
		return in, nil, nil
	}
	delta = new(deltaHeader)
	if err := readHeader(in, delta); err != nil || delta.Hone != DeltaFormat {
		return nil, nil, fmt.Errorf("%s has no valid header: %w", key, errors.Join(ErrCorrupt, err))
	}
	return in, delta, nil
}

func (c *chain) close() {
	for _, f := range c.files {
		_ = f.Close() // it was only read
	}
}

// manifest opens a manifest or its delta. The cursor returns lines.
func (c *chain) manifest(key string) (header ManifestHeader, _ cursor[[]byte], _ error) {
	in, delta, err := c.open(key)
	if err != nil {
		return header, nil, err
	}
	literal := func() ([]byte, error) { return readLine(in) }
	if delta == nil {
		err := readHeader(in, &header)
		return header, limited(header.Rows, literal), err
	}
	_, base, err := c.manifest(delta.Base)
	return ManifestHeader{ManifestFormat, delta.Name, delta.Rows}, limited(delta.Rows, patched(in, literal, base)), err
}

// addresses opens an address object or its delta.
func (c *chain) addresses(key string) (rows int64, _ cursor[loop.Address], _ error) {
	in, delta, err := c.open(key)
	if err != nil {
		return 0, nil, err
	}
	literal := (&addressReader{in: in, known: map[string]bool{}}).next
	if delta == nil {
		var header addressHeader
		err := readHeader(in, &header)
		return header.Rows, limited(header.Rows, literal), err
	}
	base := func() (loop.Address, error) { return loop.Address{}, nil }
	if !c.listed[delta.Base] {
		_, base, err = c.addresses(delta.Base)
	}
	return delta.Rows, limited(delta.Rows, patched(in, literal, base)), err
}

func isDelta(key string) bool {
	k, err := ParseKey(key)
	return err == nil && (k.Kind == ManifestDelta || k.Kind == AddressDelta)
}

// bases returns the keys of the objects that a delta depends on.
func (l *Lake) bases(ctx context.Context, key string) (keys []string, err error) {
	files := chain{ctx: ctx, lake: l, verify: true}
	defer files.close()
	for isDelta(key) {
		_, delta, err := files.open(key)
		if err != nil {
			return nil, err
		}
		key, keys = delta.Base, append(keys, delta.Base)
	}
	return keys, nil
}

// expand returns the full manifest that a delta stands for. Closing it ends the goroutine that writes it.
func (l *Lake) expand(ctx context.Context, key string) (io.ReadCloser, error) {
	files := chain{ctx: ctx, lake: l}
	header, lines, err := files.manifest(key)
	if err != nil {
		files.close()
		return nil, err
	}
	r, w := io.Pipe()
	go func() {
		defer files.close()
		out := bufio.NewWriterSize(w, 1<<16)
		err := writeHeader(out, header)
		for line := []byte(nil); err == nil; {
			if line, err = lines(); err == nil {
				_, err = out.Write(line)
			}
		}
		w.CloseWithError(cmp.Or(out.Flush(), err)) // io.EOF after the last line
	}()
	return r, nil
}
