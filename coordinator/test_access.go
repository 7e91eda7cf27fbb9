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
	LookEvery     = pollEvery
	MaxRetryAfter = maxRetryAfter
	ReportEvery   = reportEvery
)

// ContentRanges returns the rows of Records that describe the contents of a dataset's versions.
var ContentRanges = contentRanges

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
	return t.upkeep.SweepCopies(ctx)
}
