package tracker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

var (
	errTruncated = errors.New("the file ends within a record")
	errChecksum  = errors.New("a checksum is wrong")
)

// recordFile reads a file up to the size that it had when it was opened: a training may still append to it.
type recordFile struct {
	reader       *bufio.Reader
	offset, size uint64
	buffer       []byte
}

// take returns the next bytes, which are valid until the next call.
func (f *recordFile) take(count uint64) ([]byte, error) {
	if count > f.size-f.offset {
		return nil, errTruncated
	}
	f.offset += count
	f.buffer = slices.Grow(f.buffer[:0], int(count))[:count]
	_, err := io.ReadFull(f.reader, f.buffer)
	return f.buffer, err
}

// badHeader returns the error for an invalid header. After a power loss, a file may end in zeros.
func (f *recordFile) badHeader(header []byte) error {
	for rest := header; len(rest) > 0; {
		if slices.Max(rest) != 0 {
			return errChecksum
		}
		var err error
		rest, err = f.take(min(f.size-f.offset, 1<<16))
		if err != nil {
			return err
		}
	}
	return errTruncated
}

// readRecords calls visit with each record that next finds in a file of the run.
func (r *Run) readRecords(
	ctx context.Context, path string, next func(*recordFile) (message, error), visit func(message),
) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}

	records := &recordFile{reader: bufio.NewReaderSize(file, 1<<16), size: uint64(info.Size())}
	for records.offset < records.size && ctx.Err() == nil {
		start := records.offset
		record, err := next(records)
		switch {
		case errors.Is(err, errTruncated):
			r.Truncated = append(r.Truncated, path)
			return nil
		case errors.Is(err, errChecksum):
			return fmt.Errorf("%w after byte %d, so later results may be lost: copy the file again, "+
				"or keep its intact part with head -c %[2]d", err, start)
		case err != nil:
			return err
		}
		visit(record)
	}
	return ctx.Err()
}
