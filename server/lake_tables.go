package server

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"hone/analytics"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/dataset/lake"
	"hone/internal/wait"
	"hone/loop"
)

const (
	// tablesInterval is the least time between two periodic updates of tables.sql.
	tablesInterval = 10 * time.Second
	// tablesPauseFactor lengthens that pause after a slow update, so that large tables take a small share of a core.
	tablesPauseFactor = 30
	// How long an update may delay a garbage collection, and a shutdown.
	tablesTimeout     = time.Minute
	lastTablesTimeout = 5 * time.Second
)

// lakeTables keeps the lake's tables.sql up to date on the leader, so that the lake can be queried without a server.
type lakeTables struct {
	node   *replica.Node
	leader *lateCoordinator
	view   *analytics.View
	store  *lake.Lake
	logger *slog.Logger
	// updatesAtExit adds an update when the server stops.
	updatesAtExit bool

	// lakeEpoch is the epoch at the last call of afterMaintenance.
	lakeEpoch atomic.Uint64

	// lock is a semaphore that guards the other fields. An update may hold it while the view is rebuilt.
	lock chan struct{}
	// script is the writer of the term that began at the sequence leadsSince.
	script     *analytics.LakeScript
	leadsSince uint64
	// stateTime and erasures are the state's time and the result of countErasures at the last update.
	stateTime int64
	erasures  int
	// failing is set after a failure. Only the first of consecutive failures is logged.
	failing bool
}

func newLakeTables(
	node *replica.Node, leader *lateCoordinator, view *analytics.View, store *lake.Lake, o *Options,
) *lakeTables {
	t := &lakeTables{
		node:          node,
		leader:        leader,
		view:          view,
		store:         store,
		logger:        o.Logger,
		updatesAtExit: !o.Project,
		lock:          make(chan struct{}, 1),
	}
	t.lakeEpoch.Store(node.Epoch())
	return t
}

// afterMaintenance updates the script if a garbage collection has closed an epoch. The collection may have deleted
// parts that the script names, and purged rows that it has.
func (t *lakeTables) afterMaintenance(ctx context.Context) {
	if epoch := t.node.Epoch(); t.lakeEpoch.Swap(epoch) != epoch {
		t.updateWithin(ctx, tablesTimeout)
	}
}

// run updates the script periodically until ctx ends.
func (t *lakeTables) run(ctx context.Context) error {
	pause := tablesInterval
	for wait.Sleep(ctx, pause) {
		began := time.Now()
		if t.update(ctx) {
			pause = min(max(tablesInterval, tablesPauseFactor*time.Since(began)), 10*time.Minute)
		}
	}

	if t.updatesAtExit {
		t.updateWithin(context.WithoutCancel(ctx), lastTablesTimeout)
	}
	return ctx.Err()
}

func (t *lakeTables) updateWithin(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	t.update(ctx)
}

// update writes the script if this node leads and the state has changed. It reports whether it has done so.
func (t *lakeTables) update(ctx context.Context) bool {
	if !wait.Send(ctx, t.lock, struct{}{}) {
		return false
	}
	defer func() { <-t.lock }()

	// Another leader may have written the files meanwhile.
	since, leads := t.leader.LeadsSince()
	if !leads {
		t.script = nil
		return false
	}
	if since != t.leadsSince || t.script == nil {
		t.script = t.view.NewLakeScript(t.store)
		t.leadsSince = since
		t.stateTime = 0
	}

	erasures := countErasures(t.node)
	var stateTime int64
	var sequence uint64
	var parts []loop.Added
	t.node.View(func(s *state.State) {
		stateTime = s.Time()
		sequence = s.Sequence()
		if stateTime == t.stateTime {
			return
		}
		for _, partList := range s.PartLists() {
			parts = append(parts, s.Parts(partList.Kind, partList.Space)...)
		}
	})
	if stateTime == t.stateTime {
		return false
	}

	err := t.script.Write(ctx, sequence, parts)
	if err == nil {
		t.stateTime = stateTime
		t.erasures = erasures
		t.failing = false
		return true
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return false
	}

	// The script has copies of labels and other rows, which must not outlast an erasure (C35).
	if erasures != t.erasures {
		removal, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastTablesTimeout)
		defer cancel()
		err = errors.Join(err, t.store.RemoveTables(removal))
		t.script = nil
	}
	if !t.failing {
		t.logger.Warn("cannot write the lake's tables.sql; will retry", "error", err)
	}
	t.failing = true
	return false
}
