package gate

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"hone/loop"
)

// seekAbove is the distance in bytes above which seeking, which may cost a request, is cheaper than reading.
const seekAbove = 256 << 10

// bundleReader reads samples from a delivery's bundle, in ascending order.
type bundleReader struct {
	lake     Lake
	delivery *loop.Delivery
	file     io.ReadCloser
	in       *bufio.Reader // saves a system call per small sample
	// size is that of the bundle, and position the offset of the next byte of in.
	size, position int64
}

// openBundle opens the delivered bytes. The error is loop.ErrStagingGone if they are missing.
func (s *Stage) openBundle(ctx context.Context, d *loop.Delivery) (*bundleReader, error) {
	r := &bundleReader{lake: s.lake, delivery: d}
	return r, r.open(ctx)
}

// open begins to read from the start. After an error, r is unchanged.
func (r *bundleReader) open(ctx context.Context) (err error) {
	d := r.delivery
	file := io.NopCloser(bytes.NewReader(d.Bytes))
	size := int64(len(d.Bytes))
	if d.Bytes == nil {
		file, size, err = r.lake.OpenStaged(ctx, d.Worker, d.Unit.ID(), loop.Bundle)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", loop.ErrStagingGone, err)
	}
	if err != nil {
		return classifyReadError(d, err)
	}

	r.close()
	r.file = file
	r.in = bufio.NewReaderSize(file, int(min(size, 32<<10)))
	r.size = size
	r.position = 0
	return nil
}

func (r *bundleReader) close() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
	}
}

// read returns the bytes of sample i. A download may time out while its reader waits for the gates, so after a failure
// in its course, read opens the bundle once more. The samples' digests reveal if it was replaced meanwhile.
func (r *bundleReader) read(ctx context.Context, i int) ([]byte, error) {
	staged := &r.delivery.Samples[i]
	b := make([]byte, staged.Length)
	if len(b) == 0 { // the generator has failed on it
		return b, nil
	}

	hasBegun := r.position > 0
	err := r.readAt(b, staged.Offset)
	if err != nil && hasBegun && r.open(ctx) == nil {
		err = r.readAt(b, staged.Offset)
	}
	if err != nil {
		return nil, classifyReadError(r.delivery, fmt.Errorf("read the bundle: %w", err))
	}
	return b, nil
}

// readAt fills b from an offset that is not before the position.
func (r *bundleReader) readAt(b []byte, offset int64) (err error) {
	gap := offset - r.position
	if seeker, canSeek := r.file.(io.Seeker); canSeek && gap > seekAbove {
		_, err = seeker.Seek(offset, io.SeekStart)
		r.in.Reset(r.file)
	} else {
		_, err = r.in.Discard(int(gap))
	}
	if err != nil {
		return err
	}

	r.position = offset + int64(len(b))
	_, err = io.ReadFull(r.in, b)
	return err
}

// classifyReadError classifies a failure to read or verify a bundle. No server has seen the bytes of a direct upload,
// so the store or the network may be at fault: the bytes count as lost, and the worker resends them through the leader
// (C9).
func classifyReadError(d *loop.Delivery, err error) error {
	if err == nil || !d.Direct {
		return err
	}
	return fmt.Errorf("%w: %s", loop.ErrStagingGone, err.Error())
}
