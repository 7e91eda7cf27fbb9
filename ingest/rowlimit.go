package ingest

import (
	"errors"
	"io"
)

var errLongRow = errors.New("the row is too long")

// rowLimitReader stops a decoder that buffers whole rows once a row exceeds maxLine bytes.
type rowLimitReader struct {
	r io.Reader
	// read is the number of bytes passed to the decoder. start is the offset of the current row; the caller updates it.
	read, start int64
	// onBuffered, if set, is called with the number of bytes of the current row that the decoder has read.
	onBuffered func(bytes int64) error
}

// separatorBytes is the allowance for the bytes between two rows.
const separatorBytes = 1 << 10

func (l *rowLimitReader) Read(p []byte) (int, error) {
	buffered := l.read - l.start
	remaining := maxLine + separatorBytes - buffered
	if remaining <= 0 {
		return 0, errLongRow
	}

	if l.onBuffered != nil {
		if err := l.onBuffered(buffered); err != nil {
			return 0, err
		}
	}
	n, err := l.r.Read(p[:min(int64(len(p)), remaining)])
	l.read += int64(n)
	return n, err
}

func longRowError(row int) error {
	return malformedf(location(row, ""), "the row has more than %d bytes", maxLine)
}
