package lake

import (
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"hone/internal/outage"
)

// health is what a process has noticed of its lake.
type health struct {
	// outage is the latest failure of the object store, until a probe succeeds.
	outage atomic.Pointer[outage.Error]
	// misses counts the reads that have not found their pack.
	misses atomic.Uint64
}

// probeTimeout is how long the store may take to return the owner file before it counts as unavailable.
const probeTimeout = 15 * time.Second

// Outage says why the object store is unavailable, or returns "". [Lake.WatchOwnership] keeps that current.
func (l *Lake) Outage() string {
	if failure := l.health.outage.Load(); failure != nil {
		return failure.Error()
	}
	return ""
}

// Misses returns the number of reads that have not found their pack.
func (l *Lake) Misses() uint64 { return l.health.misses.Load() }

func (h *health) noteRead(err error) {
	if errors.Is(err, fs.ErrNotExist) {
		h.misses.Add(1)
	}
}

// probe is [Lake.CheckOwner], and records whether the store has responded.
func (l *Lake) probe(ctx context.Context, cluster string) error {
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	err := l.CheckOwner(limited, cluster)
	failure, isOutage := outage.As(err)
	switch {
	case err == nil:
		l.health.outage.Store(nil)
	case isOutage:
		l.health.outage.Store(failure)
	case l.health.outage.Load() == nil: // a failed request may have stored a more precise cause
		l.health.outage.Store(&outage.Error{Store: l.location, Err: err})
	}
	return err
}
