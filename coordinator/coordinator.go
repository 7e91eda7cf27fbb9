package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"hone/coordinator/operations"
	"hone/coordinator/publishing"
	"hone/coordinator/replica"
	"hone/coordinator/schedule"
	"hone/coordinator/upkeep"
	"hone/dataset/media/description"
	"hone/internal/evalset"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/correction"
	"hone/loop/space"
)

// Gates judges deliveries. Package gate's Stage implements it.
type Gates interface {
	publishing.Packer
	// Judge returns one Judged per delivery, in order. lookup returns a round's definition and the names of the gates
	// that its samples must pass. An error means that the stage itself failed and nothing was judged.
	Judge(ctx context.Context, lookup func(campaign string, round int) (*loop.Definition, []string, error),
		epoch uint64, deliveries []loop.Delivery) ([]loop.Judged, error)
	// Members lists all gates, each with the members (files of a sample) without which it rejects a sample.
	Members() map[string][]string
}

// PartWriter writes the objects that must be durable before they are proposed (C17). Package lake implements it.
type PartWriter interface {
	publishing.Writer
	WriteVerdicts(ctx context.Context, epoch uint64, space *loop.Space, rows []loop.VerdictRow) (loop.Object, error)
	WriteOutcomes(ctx context.Context, epoch uint64, space *loop.Space, posts []loop.PostRows) (loop.Object, error)
	PutEvidence(ctx context.Context, epoch uint64, lines int64, encoded []byte) (loop.Object, error)
}

// View answers queries over state and lake. Package analytics implements it.
type View interface {
	publishing.View
	// Evidence waits for q.AtLeast, and returns the evidence and the sequence at which it was read.
	Evidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, uint64, error)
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
	// FinalEpochs finds the epochs in some spaces that become the version's outcomes. best may be nil for the latest.
	FinalEpochs(ctx context.Context, line, version string, spaces []string, best *float64, atLeast uint64) (loop.FinalEpochs, error)
	// FinalOutcomes passes those outcomes of one set to write, in chunks.
	FinalOutcomes(
		ctx context.Context, line, version string, set *loop.FinalSet, write func(*loop.Space, loop.PostRows) error,
	) error
	// CompareTrials compares two versions of an entry's line by the entry's metric.
	CompareTrials(ctx context.Context, space string, from *loop.LearnFrom, versions [2]string, atLeast uint64) (loop.Comparison, error)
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
	upkeep.Options

	Node  *replica.Node
	Gates Gates
	Parts PartWriter
	View  View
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
	// Generators may be nil: then the versions of a generator are not compared. Packs is required with it.
	Generators GeneratorSamples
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
	// DigestRows is [publishing.Options].DigestRows.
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

	keeper    *upkeep.Keeper
	publisher *publishing.Publisher

	// sealSlots serialise the seals of each model line: see lockLine.
	sealSlots []chan struct{}
	// sessionCounter numbers sessions uniquely across terms.
	sessionCounter atomic.Uint64

	// mu guards term and leaderChanged.
	mu sync.Mutex
	// term is the current one, nil while this node does not lead.
	term *term
	// ready is closed when the node first becomes leader or learns the leader.
	ready     chan struct{}
	readyOnce sync.Once
	// modelsCache caches the result of Models by campaign name.
	modelsCache sync.Map
	// releaseFindings caches the results of comparePairs.
	releaseFindings sync.Map
	// leaderChanged is closed and replaced when the leader changes.
	leaderChanged chan struct{}
}

// New returns a coordinator. Run starts it, and its node.
func New(o Options) *Coordinator {
	o.ReconnectWindow = cmp.Or(o.ReconnectWindow, 2*time.Second)
	o.Linger = cmp.Or(o.Linger, 25*time.Millisecond)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}

	view, _ := o.View.(upkeep.PurgedView)
	c := &Coordinator{
		options:       o,
		node:          o.Node,
		log:           o.Logger,
		keeper:        upkeep.New(o.Node, view, o.Logger, o.Options),
		ready:         make(chan struct{}),
		leaderChanged: make(chan struct{}),
		sealSlots:     lists.Tabulate(sealSlots, func(int) chan struct{} { return make(chan struct{}, 1) }),
	}
	c.publisher = publishing.New(publishing.Options{
		Node:        o.Node,
		Parts:       o.Parts,
		Staging:     o.Staging,
		Packer:      o.Gates,
		View:        o.View,
		Logger:      o.Logger,
		DigestRows:  o.DigestRows,
		TermContext: c.termContext,
	})
	return c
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
	t.beginUpkeep()
	defer t.upkeep.End()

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

// Upkeep returns the keeper of the lake.
func (c *Coordinator) Upkeep() *upkeep.Keeper { return c.keeper }

// Publisher returns the builder of dataset versions.
func (c *Coordinator) Publisher() *publishing.Publisher { return c.publisher }

// termContext returns a context that ends with the current term. Its error wraps loop.ErrUnavailable.
func (c *Coordinator) termContext() (context.Context, error) {
	t, err := c.currentTerm()
	if err != nil {
		return nil, err
	}
	return t.ctx, nil
}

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
