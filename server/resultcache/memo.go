package resultcache

import (
	"context"
	"fmt"
	"sync"

	"hone/api"
	"hone/internal/wait"
)

// Memo computes each key's value once, for all callers. It never forgets one, so it must be short-lived.
type Memo[T any] struct{ entries sync.Map }

type memoEntry[T any] struct {
	done   chan struct{}
	value  T
	shared bool
}

// Do returns the value of a key, and computes it if no other caller has. If compute says that its value cannot be
// shared, for example because its caller has disconnected, the other callers compute their own.
func (m *Memo[T]) Do(ctx context.Context, key string, compute func() (value T, shared bool, err error)) (value T, err error) {
	stored, exists := m.entries.LoadOrStore(key, &memoEntry[T]{done: make(chan struct{})})
	entry := stored.(*memoEntry[T])
	if !exists {
		defer close(entry.done)
		entry.value, entry.shared, err = compute()
		return entry.value, err
	}

	if !wait.For(ctx, entry.done) {
		return value, ctx.Err()
	}
	if entry.shared {
		return entry.value, nil
	}
	value, _, err = compute()
	return value, err
}

type queriesKey struct{}

// SharingQueries returns a context within which [Query] runs equal queries once. It is for one reader's request: the
// panels of a page ask many of the same questions.
func SharingQueries(ctx context.Context) context.Context {
	return context.WithValue(ctx, queriesKey{}, new(Memo[api.Table]))
}

// Query returns the result of run, which runs a query on data that reflect a sequence. The rows must not be modified.
func Query(ctx context.Context, query string, atLeast uint64, run func() (api.Table, error)) (api.Table, error) {
	results, isSharing := ctx.Value(queriesKey{}).(*Memo[api.Table])
	if !isSharing {
		return run()
	}
	return results.Do(ctx, fmt.Sprint(atLeast, " ", query), func() (api.Table, bool, error) {
		table, err := run()
		return table, err == nil, err
	})
}
