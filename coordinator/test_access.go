package coordinator

import (
	"context"
	"time"

	"hone/coordinator/leader"
)

// This file gives the tests the internals that they check. It is no export_test.go, and all tests of this package are
// external, for a reason: the tests import package httpapi, which imports this package. With an internal test file, Go
// would compile this package and all of httpapi a second time.

// The intervals of periodic work.
const (
	CompactEvery  = compactEvery
	LookEvery     = pollEvery
	MaxRetryAfter = maxRetryAfter
	ReportEvery   = reportEvery
)

// Collected are the kinds of objects that are collected.
var Collected = objectKinds

// ContentRanges returns the rows of Records that describe the contents of a dataset's versions.
var ContentRanges = contentRanges

// CachedPacks returns [Collection.Packs] with a cache in front, as a garbage collection has it.
func CachedPacks(lake Collection) func(ctx context.Context, key string, listed map[string]bool) ([]string, error) {
	cache := packLists{}
	return func(ctx context.Context, key string, listed map[string]bool) ([]string, error) {
		return cache.packs(ctx, lake, key, listed, nil /* expired */)
	}
}

// ReconnectWindow returns the option of that name, or its default.
func (c *Coordinator) ReconnectWindow() time.Duration { return c.options.ReconnectWindow }

// Leader returns the leader behind the leadership.
func (l *Leadership) Leader() *leader.Leader { return l.leader }

// SweepCopies removes the staged copies of settled samples, as an erasure does.
func (c *Coordinator) SweepCopies(ctx context.Context) error {
	t, err := c.currentTerm()
	if err != nil {
		return err
	}
	return t.sweepCopies(ctx, time.Minute)
}
