package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
	"hone/coordinator/operations"

	"hone/coordinator/replica"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/dataset/media/description"
	"hone/internal/evalset"
	"hone/loop"
	"hone/loop/correction"
	"hone/loop/space"
)

// Gates judges deliveries. Package gate's Stage implements it.
type Gates interface {
	// Judge returns one Judged per delivery, in order. lookup returns a round's definition and the names of the gates
	// that its samples must pass. An error means that the stage itself failed and nothing was judged.
	Judge(ctx context.Context, lookup func(campaign string, round int) (*loop.Definition, []string, error),
		epoch uint64, deliveries []loop.Delivery) ([]loop.Judged, error)
	// Members lists all gates, each with the members (files of a sample) without which it rejects a sample.
	Members() map[string][]string
	// Import rehashes and packs staged samples that Hone did not generate. It leaves out the omitted indices, and numbers
	// the other samples from first.
	Import(ctx context.Context, epoch uint64, d loop.Delivery, omitted map[uint64]bool, first uint64) (loop.Judged, error)
}

// PartWriter writes the objects that must be durable before they are proposed (C17). Package lake implements it.
type PartWriter interface {
	WriteSamples(ctx context.Context, epoch uint64, space *loop.Space, rows []loop.SampleRow) (loop.Object, error)
	WriteVerdicts(ctx context.Context, epoch uint64, space *loop.Space, rows []loop.VerdictRow) (loop.Object, error)
	PutEvidence(ctx context.Context, epoch uint64, lines int64, encoded []byte) (loop.Object, error)
	// WriteManifest writes a manifest and the address object beside it (C26).
	WriteManifest(ctx context.Context, epoch uint64, name string, rows int64, samples iter.Seq2[loop.ManifestRow, loop.Address]) (manifest, addresses loop.Object, err error)
}

// DeltaWriter is an optional extension of [PartWriter]. Package lake implements it.
type DeltaWriter interface {
	// WriteDelta is like WriteManifest, but copies rows from the two objects with the given keys; samples yields only
	// the other rows. It stores nothing if those objects cannot be opened. The manifest has no digest or size.
	WriteDelta(ctx context.Context, epoch uint64, baseManifest, baseAddresses, name string, rows int64, copies []state.Copied, samples iter.Seq2[loop.ManifestRow, loop.Address]) (manifest, addresses loop.Object, stored bool, err error)
	// HashManifest returns the manifest with its digest and size, unless it or the address object is damaged.
	HashManifest(ctx context.Context, manifest loop.Object, addresses string) (_ loop.Object, isIntact bool, _ error)
}

// Staging holds the bytes that workers upload for the gates (C19). Package lake implements it.
type Staging interface {
	OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error)
	Sweep(ctx context.Context, worker, unitID string) error
	StagedUnits(ctx context.Context, worker string) ([]loop.Unit, error)
}

// View answers queries over state and lake. Package analytics implements it.
type View interface {
	// Evidence waits for q.AtLeast, and returns the evidence and the sequence at which it was read.
	Evidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, uint64, error)
	// Committed yields samples in the order of (round, component, index).
	// If indices are given, it may omit the samples with other indices.
	Committed(ctx context.Context, s loop.Selection, indices ...uint64) iter.Seq2[loop.CommittedSample, error]
	// Fingerprints yields the fingerprints of committed samples, in the order that the query defines.
	Fingerprints(ctx context.Context, q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error]
	// SamplesByName finds the rows of a campaign's committed samples.
	SamplesByName(ctx context.Context, space, campaign string, names []loop.Name, atLeast uint64) (map[loop.Name]loop.KeptSample, error)
}

// Outcomes queries the outcomes posted for a model version. All methods wait until the view has reached atLeast.
// Package analytics implements it.
type Outcomes interface {
	// CountPosted counts the outcomes and finds duplicates.
	CountPosted(
		ctx context.Context, line, version string, atLeast uint64, mayHave func(space string, kind loop.PartKind) bool,
	) (loop.Posted, error)
	// Matches compares each row of a post with the current result of its example.
	Matches(ctx context.Context, space *loop.Space, post *loop.PostRows, atLeast uint64) ([]correction.Match, error)
	// CountUnscored counts the samples in a post of scores that are new to its version.
	CountUnscored(ctx context.Context, post *loop.PostRows, atLeast uint64) (int, error)
	// Results describes each evaluation set of some versions of a line.
	Results(ctx context.Context, space, line string, versions []string, atLeast uint64) ([]evalset.Results, error)
	// Superseded finds the late results of a post's version, task and evaluation set whose examples were posted again.
	Superseded(ctx context.Context, post *loop.PostRows, seal, atLeast uint64) ([]loop.Void, error)
}

// Observations queries the observations of deployment. Package analytics implements it.
type Observations interface {
	// RecentObservations waits for atLeast, and returns nil if there are none. lastUntil is from an earlier result.
	RecentObservations(ctx context.Context, s *loop.Space, lastUntil int64, atLeast uint64) (*space.RecentObservations, error)
}

// Options configure a coordinator.
type Options struct {
	Node    *replica.Node
	Gates   Gates
	Parts   PartWriter
	Staging Staging
	// Uploads may be nil: then workers upload only through the leader.
	Uploads Uploads
	// Collection is used for garbage collection, and Merger for compaction. Without a Merger, parts are not compacted.
	Collection Collection
	Merger     Merger
	View       View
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
	// GateRows is required if Gates is [PooledGates].
	GateRows GateRows
	// Auditor may be nil: then no version is audited. Packs is required with it.
	Auditor Auditor
	// Inspector may be nil: then a campaign that is tilted by the likeness gate stops after its first round. Packs is
	// required with it.
	Inspector *description.Inspector
	Packs     Packs
	// Outcomes may be nil: then rows count as they were posted.
	Outcomes Outcomes
	// Observations may be nil: then every round has the declared target.
	Observations Observations
	// Assets is needed only for spaces that draw assets.
	Assets AssetSamples
	// ModelFinder may be nil: then a campaign is judged by all versions of its model lines.
	ModelFinder ModelFinder
	Logger      *slog.Logger
	// Build is the program's version, which is recorded in rounds.
	Build string
	// OmitsEndNotices is set if the server ends with the command that started it, so that no scheduled job uses it.
	OmitsEndNotices bool
	// Schedule tunes the scheduler.
	Schedule schedule.Options
	// ReconnectWindow is how long a new leader waits for the previous leader's workers to announce their units before
	// it leases open indices that they may hold (C2). Default 2 s.
	ReconnectWindow time.Duration
	// StagingLimit bounds the bytes of a campaign's staged and leased samples. Default: leader.DefaultStagingLimit.
	StagingLimit int64
	// MergeParts is how many small parts of a kind and space are merged into one.
	// Default 16.
	MergeParts int
	// DigestRows is the largest number of copied rows with which a campaign's version gets the digest of its manifest
	// when it is published, and not on request (C26). Default 131,072.
	DigestRows int64
	// Linger is how long a delivery waits to be batched with others: into a pack before the gates, and into a part and
	// a log entry after them. Default 25 ms.
	Linger time.Duration
}

// Coordinator does the leader's work: it decides rounds, leases units, accepts deliveries and publishes datasets. It
// implements gpuworker's Dispatcher and Receiver.
type Coordinator struct {
	options Options
	node    *replica.Node
	log     *slog.Logger

	// importSlot is a semaphore that allows one import at a time. This bounds memory, and versions are sequential
	// anyway.
	importSlot chan struct{}
	// finishRankSlot is held while a rank's launch is chosen and recorded: see finishRank.
	finishRankSlot chan struct{}
	// snapshotMu is held from the moment a snapshot of the state is taken until it is in the lake (C38).
	snapshotMu sync.Mutex
	// sessionCounter numbers sessions uniquely across terms.
	sessionCounter atomic.Uint64
	// hashing computes the digests of manifests, by key. damagedManifests has the campaigns for which that has failed.
	hashing          singleflight.Group
	damagedManifests sync.Map
	// unrecordedDigests has the manifests that this node has hashed while it could not record that, by state.DatasetName.
	unrecordedDigests sync.Map

	// mu guards term and leaderChanged.
	mu sync.Mutex
	// term is the current one, nil while this node does not lead.
	term *term
	// ready is closed when the node first becomes leader or learns the leader.
	ready     chan struct{}
	readyOnce sync.Once
	// modelsCache caches the result of Models by campaign name.
	modelsCache sync.Map
	// leaderChanged is closed and replaced when the leader changes.
	leaderChanged chan struct{}
}

// New returns a coordinator. Run starts it, and its node.
func New(o Options) *Coordinator {
	o.ReconnectWindow = cmp.Or(o.ReconnectWindow, 2*time.Second)
	o.MergeParts = cmp.Or(o.MergeParts, 16)
	o.DigestRows = cmp.Or(o.DigestRows, defaultDigestRows)
	o.Linger = cmp.Or(o.Linger, 25*time.Millisecond)
	if o.OnMaintenance == nil {
		o.OnMaintenance = func() {}
	}
	if o.Misses == nil {
		o.Misses = func() uint64 { return 0 }
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}

	return &Coordinator{
		options:        o,
		node:           o.Node,
		log:            o.Logger,
		ready:          make(chan struct{}),
		leaderChanged:  make(chan struct{}),
		importSlot:     make(chan struct{}, 1),
		finishRankSlot: make(chan struct{}, 1),
	}
}

// Run runs the node, and a term whenever it leads, until ctx ends.
func (c *Coordinator) Run(ctx context.Context) error {
	watchCtx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { c.watchLeader(watchCtx) })
	defer watcher.Wait()
	defer cancel()
	return c.node.Run(ctx, c.runTerm)
}

// runTerm runs one term of leadership, until ctx ends.
func (c *Coordinator) runTerm(ctx context.Context) error {
	t := newTerm(ctx, c)
	t.startSequence = c.node.Sequence()
	c.mu.Lock()
	c.term = t
	c.mu.Unlock()

	c.readyOnce.Do(func() { close(c.ready) })
	c.notifyLeaderChanged()

	// A gate may hang, so fail the pending deliveries as soon as the term ends.
	failPending := func() { t.inbox.failAll(fmt.Errorf("deliver: %w: %w", context.Cause(ctx), loop.ErrUnavailable)) }
	defer context.AfterFunc(ctx, failPending)()

	defer func() {
		c.mu.Lock()
		c.term = nil
		c.mu.Unlock()
		failPending()
	}()
	return t.run()
}

// Ready returns a channel that is closed when the node first becomes leader or learns the leader.
func (c *Coordinator) Ready() <-chan struct{} { return c.ready }

// Node returns the coordinator's node.
func (c *Coordinator) Node() *replica.Node { return c.node }

// currentTerm returns the current term. Its error wraps loop.ErrUnavailable.
func (c *Coordinator) currentTerm() (*term, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.term == nil {
		return nil, fmt.Errorf("this node does not lead: %w", loop.ErrUnavailable)
	}
	return c.term, nil
}

// Operations returns the current term's long-running operations. Its error wraps loop.ErrUnavailable.
func (c *Coordinator) Operations() (*operations.Registry, error) {
	t, err := c.currentTerm()
	if err != nil {
		return nil, err
	}
	return t.operations, nil
}
