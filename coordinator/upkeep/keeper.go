package upkeep

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/loop"
)

// Options configure a keeper.
type Options struct {
	Staging Staging
	// Uploads may be nil: then workers upload only through the leader.
	Uploads Uploads
	// Collection is used for garbage collection, and Merger for compaction. Without a Merger, parts are not compacted.
	Collection Collection
	Merger     Merger
	// Marks stores the marks by which a leader notices that a copy of its data directory writes to the same lake. It
	// may be nil, and needs Snapshots.
	Marks Marks
	// Snapshots may be nil: then Maintenance takes no snapshots.
	Snapshots Snapshots
	// SavedSnapshots has the copies of downloaded snapshots. It may be nil: then the lake keeps nothing for them.
	SavedSnapshots Snapshots
	Maintenance    Maintenance
	// OnMaintenance, if set, is called after garbage collection and after a snapshot.
	OnMaintenance func()
	// Misses, if set, returns the number of reads that have not found their pack. A change hastens the lake's check.
	Misses func() uint64
	// ReleaseSpace, if set, is called before garbage collection, which must write to a disk that may be full.
	ReleaseSpace func()
	// MergeParts is how many small parts of a kind and space are merged into one.
	// Default 16.
	MergeParts int
}

// Keeper maintains the lake while its node leads. On a follower, a method that needs the leader returns
// loop.ErrUnavailable or reports nothing.
type Keeper struct {
	options Options
	node    *replica.Node
	view    PurgedView
	log     *slog.Logger

	// snapshotMu is held from the moment a snapshot of the state is taken until it is in the lake (C38).
	snapshotMu sync.Mutex
	// term is nil while the node does not lead.
	term atomic.Pointer[Term]
}

// New returns a keeper, which starts nothing. view may be nil.
func New(node *replica.Node, view PurgedView, log *slog.Logger, o Options) *Keeper {
	o.MergeParts = cmp.Or(o.MergeParts, 16)
	if o.OnMaintenance == nil {
		o.OnMaintenance = func() {}
	}
	if o.Misses == nil {
		o.Misses = func() uint64 { return 0 }
	}
	return &Keeper{options: o, node: node, view: view, log: log}
}

// Leader is what upkeep needs from the rest of a term.
type Leader struct {
	// Operations makes a scheduled collection visible to users.
	Operations *operations.Registry
	// PauseImports keeps imports from starting until resume is called. It fails if one is running.
	PauseImports func() (resume func(), ok bool)
	// InterruptErased stops the judging of erased deliveries, and waits for that.
	InterruptErased func()
	// RecountKept is called after a campaign's rejected samples were deleted.
	RecountKept func(campaign string)
	// DropWithdrawn removes the withdrawn samples from a campaign's index of duplicates.
	DropWithdrawn func(ctx context.Context, campaign string) error
}

// Term is the upkeep during one term of leadership.
type Term struct {
	// node, log and options are the keeper's.
	node    *replica.Node
	log     *slog.Logger
	options *Options

	keeper *Keeper
	leader Leader
	ctx    context.Context
	// startSequence and startTime are the state's sequence and the time when the term began.
	startSequence uint64
	startTime     time.Time
	// partsLock is the semaphore of lockParts, which keeps compaction from moving rows that a deletion has looked up.
	partsLock chan struct{}
	// marker keeps the leader's mark in the lake.
	marker marker
	// lakeCheck has what is known of lost objects and stopped backups.
	lakeCheck lakeCheck
	// jobFailed maps each scheduled job to whether its last run failed.
	jobFailed sync.Map
}

// Begin begins a term whose work ends with ctx. The caller runs the term's jobs, and then calls [Term.End].
func (k *Keeper) Begin(ctx context.Context, leader Leader) *Term {
	t := &Term{
		node:    k.node,
		log:     k.log,
		options: &k.options,

		keeper:        k,
		leader:        leader,
		ctx:           ctx,
		startSequence: k.node.Sequence(),
		startTime:     time.Now(),
		partsLock:     make(chan struct{}, 1),
	}
	k.term.Store(t)
	return t
}

// End makes the keeper that of a follower again.
func (t *Term) End() { t.keeper.term.Store(nil) }

// Jobs returns the term's background jobs, most of which depend on an option. Each runs until its context ends.
func (t *Term) Jobs() []func(context.Context) error {
	o := t.options
	jobs := []func(context.Context) error{t.removeStoredCredentials}
	if o.Uploads != nil && o.Collection != nil {
		jobs = append(jobs, t.sweepPeriodically)
	}
	if o.Marks != nil {
		jobs = append(jobs, t.keepMark)
	}
	if o.Maintenance.SnapshotEvery > 0 && o.Snapshots != nil {
		jobs = append(jobs, t.snapshotPeriodically)
	}
	if o.Maintenance.CollectEvery > 0 {
		jobs = append(jobs, t.collectPeriodically)
	}
	if o.Merger != nil {
		jobs = append(jobs, t.compact)
	}
	return jobs
}

// currentTerm returns the current term. Its error wraps loop.ErrUnavailable.
func (k *Keeper) currentTerm() (*Term, error) {
	t := k.term.Load()
	if t == nil {
		return nil, fmt.Errorf("this node does not lead: %w", loop.ErrUnavailable)
	}
	return t, nil
}
