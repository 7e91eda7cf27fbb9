package ingest

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"hone/internal/wait"
)

// Errors that abort reading a body.
var (
	errTooLarge    = errors.New("the body is too large")
	errMemoryLimit = errors.New("the post takes too much memory")
	errBusy        = errors.New("the server is busy with other posts")
)

// memoryLimiter is admission control for the memory of all posts in flight. The oldest post never waits and the others
// share the limit, so every post eventually makes progress. A large post is not admitted until its estimated memory is
// available. A post that waits too long fails with errBusy.
type memoryLimiter struct {
	// MaxInFlight is the total for all posts but the oldest, and MaxMemory the maximum for one post.
	*Options

	mu    sync.Mutex
	posts []*body       // in order of arrival
	freed chan struct{} // closed and replaced whenever a post finishes
}

func newMemoryLimiter(o *Options) memoryLimiter {
	return memoryLimiter{Options: o, freed: make(chan struct{})}
}

// expansion is the typical ratio of the memory of decoded rows to their encoded size.
const expansion = 3

// open registers a post, and returns its body. limit is the maximum size of the body in bytes, and length its declared
// size, or -1 if unknown. The caller must close the body.
func (m *memoryLimiter) open(ctx context.Context, r io.Reader, limit, length int64) *body {
	b := &body{
		r:         r,
		hash:      sha256.New(),
		remaining: limit,
		limiter:   m,
		ctx:       ctx,
		timeout:   m.CommitTimeout,
	}
	if length > 1<<20 { // smaller posts finish too quickly to matter
		b.expected = expansion * length
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.posts = append(m.posts, b)
	return b
}

// charge charges the post n more bytes of memory, waiting until they are available.
func (b *body) charge(n int64) error {
	freed, err := b.limiter.tryCharge(b, n)
	if freed == nil { // the post was charged, or is too large: there is nothing to wait for
		return err
	}

	start := time.Now()
	ctx, cancel := context.WithTimeout(b.ctx, b.timeout)
	defer cancel()

	for wait.For(ctx, freed) {
		freed, err = b.limiter.tryCharge(b, n)
		if freed == nil {
			b.timeout -= time.Since(start) // all waits of a post share one timeout
			return err
		}
	}
	return errBusy
}

// tryCharge charges a post n more bytes, or returns a channel that is closed when it should try again.
func (m *memoryLimiter) tryCharge(b *body, n int64) (freed <-chan struct{}, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if b.charged+n > m.MaxMemory {
		return nil, errMemoryLimit
	}

	// An admitted post counts with at least its estimate, so that the memory it will need is not given to another.
	if oldest := m.posts[0]; oldest != b {
		used := int64(0)
		for _, other := range m.posts {
			if other != oldest && other != b && other.admitted {
				used += max(other.charged, other.expected)
			}
		}
		if used+max(b.charged+n, b.expected) > m.MaxInFlight {
			return m.freed, nil
		}
	}

	b.admitted = true
	b.charged += n
	return nil, nil
}

// close releases the post's memory.
func (b *body) close() {
	m := b.limiter
	m.mu.Lock()
	defer m.mu.Unlock()
	m.posts = slices.DeleteFunc(m.posts, func(other *body) bool { return other == b })
	close(m.freed)
	m.freed = make(chan struct{})
}
