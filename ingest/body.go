package ingest

import (
	"context"
	"hash"
	"io"
	"time"

	"hone/loop"
)

// body wraps a request body to hash it, limit its size and account for its memory.
type body struct {
	r    io.Reader
	hash hash.Hash
	// remaining is how many more bytes may be read.
	remaining int64
	// charged is the memory charged to the post so far, and expected an estimate of its total. admitted is set by the
	// first successful charge. The limiter's mutex guards all three.
	charged, expected int64
	admitted          bool
	limiter           *memoryLimiter
	// ctx is the request's context; timeout is how much longer the post may wait for memory.
	ctx     context.Context //nolint:containedctx // Read cannot take a context
	timeout time.Duration
	err     error
}

// Read implements io.Reader. Errors are sticky, so they can be retrieved even if a decoder hides them.
func (b *body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}

	if !b.admitted { // wait for admission first: a client using Expect: 100-continue has not sent the body yet
		b.err = b.charge(0)
		if b.err != nil {
			return 0, b.err
		}
	}

	n, err := b.r.Read(p)
	b.hash.Write(p[:n])
	b.remaining -= int64(n)
	if b.remaining < 0 {
		err = errTooLarge
	} else if e := b.charge(int64(n)); e != nil {
		err = e
	}

	b.err = err
	return n, err
}

// digest returns the digest of all bytes read.
func (b *body) digest() loop.Digest { return loop.Digest(b.hash.Sum(nil)) }
