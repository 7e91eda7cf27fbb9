package api

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"sync"
)

// reopen returns a function that opens a request's body again for each attempt, and the body's length. A body that can
// seek is rewound, and any other is read into memory.
func reopen(body io.Reader) (open func() (io.ReadCloser, error), size int64, err error) {
	if seeker, ok := body.(io.ReadSeeker); ok {
		// A pipe has a Seek method too, which fails.
		if start, err := seeker.Seek(0, io.SeekCurrent); err == nil {
			end, err := seeker.Seek(0, io.SeekEnd)
			if err != nil {
				return nil, 0, fmt.Errorf("body: %w", err)
			}
			r := &rewindableBody{seeker: seeker, start: start}
			return r.open, end - start, nil
		}
	}

	buffered, err := io.ReadAll(body)
	if err != nil {
		return nil, 0, fmt.Errorf("body: %w", err)
	}
	return bytesOpener(buffered), int64(len(buffered)), nil
}

// bytesOpener returns a function that opens a new reader of body for each attempt.
func bytesOpener(body []byte) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
}

// rewindableBody rewinds a seeker for each attempt. The transport may still be reading for the previous attempt when
// the next one starts, so only the latest reader may read.
type rewindableBody struct {
	mu     sync.Mutex
	seeker io.ReadSeeker
	start  int64
	latest *attemptReader
}

func (r *rewindableBody) open() (io.ReadCloser, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, err := r.seeker.Seek(r.start, io.SeekStart); err != nil {
		return nil, err
	}
	r.latest = &attemptReader{r}
	return r.latest, nil
}

type attemptReader struct{ body *rewindableBody }

func (t *attemptReader) Read(p []byte) (int, error) {
	t.body.mu.Lock()
	defer t.body.mu.Unlock()
	if t.body.latest != t {
		return 0, errors.New("body: superseded by a retry")
	}
	return t.body.seeker.Read(p)
}

// Close does nothing: the caller owns the seeker.
func (t *attemptReader) Close() error { return nil }

// newIdempotencyKey returns a random idempotency key.
func newIdempotencyKey() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
