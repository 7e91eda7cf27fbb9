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
	// limit is the total for all posts but the oldest, and most the maximum for one post, in bytes.
	limit, most int64
	timeout     time.Duration

	mu    sync.Mutex
	posts []*body       // in order of arrival
	freed chan struct{} // closed and replaced whenever a post finishes
}

func newMemoryLimiter(o *Options) memoryLimiter {
	return memoryLimiter{limit: o.MaxInFlight, most: o.MaxMemory, timeout: o.Patience, freed: make(chan struct{})}
}

// expansion is the typical ratio of the memory of decoded rows to their encoded size.
const expansion = 3

// open registers a post. length is its declared size in bytes, or -1 if unknown.
func (m *memoryLimiter) open(ctx context.Context, r io.Reader, limit, length int64) *body {
	b := &body{r: r, hash: sha256.New(), left: limit, limiter: m, ctx: ctx, timeout: m.timeout}
	if length > 1<<20 { // smaller posts finish too quickly to matter
		b.expected = expansion * length
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.posts = append(m.posts, b)
	return b
}

// take charges the post n more bytes of memory, waiting until they are available.
func (b *body) take(n int64) error {
	freed, err := b.limiter.grant(b, n)
	if freed == nil {
		return err
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(b.ctx, b.timeout)
	defer cancel()
	for wait.For(ctx, freed) {
		if freed, err = b.limiter.grant(b, n); freed == nil {
			b.timeout -= time.Since(began)
			return err
		}
	}
	return errBusy
}

// grant charges a post n more bytes, or returns a channel that is closed when it should try again.
func (m *memoryLimiter) grant(b *body, n int64) (freed <-chan struct{}, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b.taken+n > m.most {
		return nil, errMemoryLimit
	}
	if first := m.posts[0]; first != b {
		used := int64(0)
		for _, other := range m.posts {
			if other != first && other != b && other.begun {
				used += max(other.taken, other.expected)
			}
		}
		if used+max(b.taken+n, b.expected) > m.limit {
			return m.freed, nil
		}
	}
	b.begun = true
	b.taken += n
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
