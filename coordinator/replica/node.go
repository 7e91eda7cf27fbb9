package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"hone/coordinator/state"
	"hone/internal/cleanup"
	"hone/internal/fault"
	"hone/internal/filelock"
	"hone/internal/fsync"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
)

// Options configure a node.
type Options struct {
	// Dir holds the log, the snapshots and the cluster's id. Required.
	Dir string
	// Name identifies the node in its cluster, and must be stable across restarts. Default "n1".
	Name string
	// Cluster is the ID of the cluster that a node with a new Dir joins. A Dir of another cluster is rejected. If
	// Cluster is empty, a new Dir bootstraps a single-node cluster.
	Cluster string
	// Join lists URLs to send join requests to, in addition to the nodes already known.
	Join []string
	// RestartsOften makes the node take a snapshot after it has replayed many entries. It may never run for long enough
	// to take a regular one.
	RestartsOften bool
	// TrustsClock accepts every step of the clock, for a node that has no operator to confirm it (C24).
	TrustsClock bool
	// Peers configures the Raft transport; nil for a standalone node.
	Peers *Peers
	// URL is the base of this node's HTTP API. Clients are redirected there while it is the leader.
	URL string
	// Build is the program's version, for display.
	Build string
	// DeadAfter is how long a node may be unreachable before it is removed, provided that a majority of the voters, and
	// at least three, remain. 0 means never.
	DeadAfter time.Duration
	// HangAfter is how long the log may stall with entries in flight before this node gives up leadership; it stops
	// after twice that. Default 5 s.
	HangAfter time.Duration
	// ProposeTimeout is how long a proposal may take before its outcome is
	// unknown. Default 10 s.
	ProposeTimeout time.Duration
	// MaxVersion is the latest encoding version that the node supports; lower it to emulate the previous release. Default
	// state.LatestVersion.
	MaxVersion int
	// Logger receives the node's log; default discards it.
	Logger *slog.Logger

	// Hooks are for tests, except that a secure node sets PeerAPI.
	Hooks Hooks
}

// Hooks holds the dependencies that tests can replace. A nil field selects the real implementation.
type Hooks struct {
	// Transport replaces Peers.
	Transport Transport
	// PeerAPI is the client of the other nodes' HTTP APIs.
	PeerAPI PeerAPI
	// Now is the wall clock.
	Now func() time.Time
	// BeforeWrite is called before entries are written to the log, to simulate a hung disk.
	BeforeWrite func()
	// WrapProposal wraps each proposal, to simulate the loss of a command or its result.
	WrapProposal func(propose func() (state.Event, error)) (state.Event, error)
}

// clustered reports whether the node can have peers.
func (o *Options) clustered() bool { return o.Peers != nil || o.Hooks.Transport != nil }

// Node is one Raft replica: it owns the log and the state, and accepts proposals.
type Node struct {
	o       Options
	machine *machine
	clock   *clock
	raft    *raft.Raft
	log     *nodeLog
	lock    *os.File

	// instance distinguishes this node from others with the same name.
	instance string
	// joined is set if the node joined a cluster rather than bootstrapping one.
	joined bool
	// fresh is set if the node had no log or snapshot when New was called.
	fresh bool

	discovered sync.Map // node name → discoveredAddress
	addresses  sync.Map // node name → its registered peer address, as last read from the state
	pilot      *pilot
	proposals  chan proposal
	// serving is the Raft term in which this node is the leader and has applied all earlier entries, or 0.
	serving atomic.Uint64
	// leaderChanged is signalled when the leader changes, is lost, goes silent or is heard again.
	leaderChanged chan struct{}
	// leaderSilent and lostLeader are set by detectSilence.
	leaderSilent atomic.Bool
	lostLeader   atomic.Pointer[lostLeader]
	// verifications numbers the calls of Verify. confirmed maps each peer's raft.ServerID to the latest call that it
	// has confirmed.
	verifications atomic.Uint64
	confirmed     sync.Map
	// removeMu serialises removals, because each checks that the remaining voters have a quorum.
	removeMu sync.Mutex
	// scrub is the progress of [Node.Scrub].
	scrub scrubProgress
	// inFlight counts the proposed entries whose futures have not resolved.
	inFlight atomic.Int64
	// fatal receives the fatal error that stops the node.
	fatal chan error
	// started is closed once raft is running, and stopped once Run has returned.
	started, stopped chan struct{}

	// publishingResumes holds a <-chan struct{} that is closed when the latest PausePublishing ends.
	publishingResumes atomic.Value
}

// New prepares a node in o.Dir, creating the directory and the node's identity on first use. Run opens the log and
// starts the node.
func New(o Options) (*Node, error) {
	o.ProposeTimeout = cmp.Or(o.ProposeTimeout, 10*time.Second)
	o.Name = cmp.Or(o.Name, "n1")
	o.HangAfter = cmp.Or(o.HangAfter, 5*time.Second)
	o.MaxVersion = cmp.Or(o.MaxVersion, state.LatestVersion)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Hooks.Now == nil {
		o.Hooks.Now = func() time.Time { return fault.Time(time.Now()) }
	}
	if o.Hooks.PeerAPI == nil {
		o.Hooks.PeerAPI = httpPeerAPI{}
	}
	if !sample.ValidName(o.Name) {
		return nil, invalid.Errorf("node", "%q is not a node's name", o.Name).
			WithRemedy(invalid.NameRule)
	}

	n := &Node{
		o:             o,
		clock:         newClock(o.Hooks.Now),
		proposals:     make(chan proposal),
		leaderChanged: make(chan struct{}, 1),
		fatal:         make(chan error, 1),
		started:       make(chan struct{}),
		stopped:       make(chan struct{}),
	}
	n.clock.isTrusted = o.TrustsClock

	// Create the directories durably, and then read or create the node's identity.
	logDir := filepath.Join(o.Dir, "log")
	err := os.MkdirAll(logDir, 0o755)
	if err == nil {
		err = errors.Join(fsync.Dir(o.Dir), fsync.Dir(filepath.Dir(o.Dir)))
	}
	if err != nil {
		return nil, openError(err)
	}

	n.instance, err = instance(o.Dir, o.Name)
	if err != nil {
		return nil, openError(err)
	}
	id, joined, err := membership(o.Dir, o.Cluster)
	if err != nil {
		return nil, err
	}
	n.joined = joined

	// Find out whether the node has ever had any Raft state.
	logFiles, err := os.ReadDir(logDir)
	if err != nil {
		return nil, openError(err)
	}

	snapshots, err := os.ReadDir(filepath.Join(o.Dir, "snapshots")) // a restored node has only a snapshot
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, openError(err)
	}

	_, err = os.Stat(createdMarkerPath(logDir)) // the marker survives a lost log
	n.fresh = len(logFiles)+len(snapshots) == 0 && errors.Is(err, fs.ErrNotExist)

	n.pilot = newPilot(n)
	n.machine = newMachine(id, o.MaxVersion, n.clock, n.stop)
	return n, nil
}

// stop makes Run return err. The first error wins.
func (n *Node) stop(err error) {
	select {
	case n.fatal <- err:
	default:
	}
}

// start opens the stores, and starts raft once the node is a member of its cluster.
func (n *Node) start(ctx context.Context) (err error) {
	// The log's own lock would make a second node block forever without an error.
	n.lock, err = os.OpenFile(filepath.Join(n.o.Dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return openError(err)
	}

	defer func() {
		if err != nil {
			_ = filelock.Close(n.lock) // nothing was written to it
		}
	}()

	if err := filelock.TryLock(n.lock); errors.Is(err, filelock.ErrLocked) {
		return fmt.Errorf("open node: another one runs in %s: %w", n.o.Dir, err)
	} else if err != nil {
		return fmt.Errorf("open node: the file system of %s does not lock, choose another: %w", n.o.Dir, err)
	}

	// Open and verify the snapshots and the log.
	logger := newRaftLogger(n.o.Logger)
	snapshots, err := openSnapshots(n.o.Dir, keptSnapshots, logger)
	if err != nil {
		return openError(err)
	}

	n.log, err = openLog(filepath.Join(n.o.Dir, "log"), snapshots, n.stop, logger)
	if err != nil {
		return openError(err)
	}

	defer func() {
		if err != nil {
			err = errors.Join(err, n.log.Close())
		}
	}()

	n.log.beforeWrite = n.o.Hooks.BeforeWrite
	if err := n.log.checkOwner(n.Cluster(), n.instance); err != nil {
		return openError(err)
	}
	if err := snapshots.removePartial(); err != nil {
		return openError(err)
	}

	if !n.joined {
		if err := n.log.resetPartialBootstrap(); err != nil {
			return fmt.Errorf("open log: %w", err)
		}
	}

	// A node without Raft state either joins a cluster, and must be admitted first, or bootstraps a new one as its
	// only voter.
	exists, err := raft.HasExistingState(n.log, n.log, snapshots)
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}

	if !exists && n.joined {
		if err := n.awaitAdmission(ctx); err != nil {
			return err
		}
	}

	transport, err := n.newTransport(logger)
	if err != nil {
		return err
	}

	config := n.config(logger)
	if !exists && !n.joined {
		voters := raft.Configuration{Servers: []raft.Server{{ID: config.LocalID, Address: transport.LocalAddr()}}}
		if err := raft.BootstrapCluster(config, n.log, n.log, snapshots, transport, voters); err != nil {
			return fmt.Errorf("bootstrap: %w", err)
		}
	}

	// The state machine must be able to tell the entries that it replays at startup from new ones.
	n.machine.replayed, err = n.log.LastIndex()
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}

	// One wrapper times the pre-votes (election.go), and the other records the peers' confirmations for Verify.
	wrapped := electionTransport{confirmingTransport{transport, n}, n}
	n.raft, err = raft.NewRaft(config, n.machine, n.log, n.log, snapshots, wrapped)
	if err != nil {
		if fatalErr := n.machine.fatalError(); fatalErr != nil {
			return fatalErr // raft's own error says only that no snapshot could be restored
		}
		return fmt.Errorf("start raft: %w", err)
	}

	n.log.raftRunning.Store(true)

	// The observer has no channel: its filter does the work, and returns false so that nothing is sent.
	n.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.LeaderObservation); ok {
			n.notifyLeaderChanged()
		}
		return false
	}))

	// A member of a larger cluster that was started without peers could never be elected.
	members := n.raft.GetConfiguration()
	if !n.o.clustered() && members.Error() == nil && len(members.Configuration().Servers) > 1 {
		n.raft.Shutdown()
		return loop.Conflict("peer-listen",
			"node %s belongs to a cluster of %d, and has no quorum alone: start it with --node, and with --peer-listen if it uses a separate peer port",
			n.o.Name, len(members.Configuration().Servers))
	}
	return nil
}

// config returns the raft configuration.
func (n *Node) config(logger hclog.Logger) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(n.o.Name)
	config.Logger = logger

	// Without these two settings, concurrent entries are written to disk one at a time.
	config.BatchApplyCh = true
	config.MaxAppendEntries = 512

	config.ShutdownOnRemove = false // the node stops itself, with a reason

	// fault.Number returns its second argument, unless a test overrides it.
	config.TrailingLogs = fault.Number("trailing-logs", 4096)
	config.SnapshotThreshold = fault.Number("snapshot-threshold", config.SnapshotThreshold)
	config.SnapshotInterval = time.Duration(
		fault.Number("snapshot-seconds", uint64(config.SnapshotInterval/time.Second))) * time.Second

	// A follower notices a lost leader after leaderLease (detectSilence); these timeouts set the intervals of
	// heartbeats and repeated elections. Heartbeats queue behind log writes, so a shorter lease would mistake a slow
	// disk for a dead node.
	config.LeaderLeaseTimeout = leaderLease
	config.HeartbeatTimeout = 750 * time.Millisecond
	config.ElectionTimeout = 750 * time.Millisecond
	if !n.o.clustered() {
		// A single node has no peers to wait for.
		config.HeartbeatTimeout = 100 * time.Millisecond
		config.ElectionTimeout = 100 * time.Millisecond
		config.LeaderLeaseTimeout = 100 * time.Millisecond
		config.CommitTimeout = 5 * time.Millisecond
	}
	return config
}

// Run runs the replica until ctx ends or a fatal error occurs. Whenever the node becomes the leader, Run calls lead
// with a context that is cancelled, with a cause, when leadership ends; lead must then return.
func (n *Node) Run(ctx context.Context, lead func(ctx context.Context) error) (err error) {
	defer close(n.stopped)

	if err := n.start(ctx); err != nil {
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	}

	close(n.started)
	n.notifyLeaderChanged()
	defer cleanup.Join(&err, n.shutdown)

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		select {
		case err := <-n.fatal:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})

	group.Go(func() error { return n.batchProposals(ctx) })
	group.Go(func() error { return n.leadershipLoop(ctx, lead) })
	group.Go(func() error { return n.announce(ctx) })
	group.Go(func() error { return n.watchdog(ctx) })
	group.Go(func() error { return n.transferOnClockSkew(ctx) })
	group.Go(func() error { return n.detectSilence(ctx) })
	if n.o.RestartsOften {
		group.Go(func() error { return n.snapshotAfterReplay(ctx) })
	}

	err = group.Wait()
	if fatalErr := n.machine.fatalError(); fatalErr != nil {
		return fatalErr
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// shutdown stops raft and closes the log. A hung disk would block both forever, so shutdown gives up after
// ProposeTimeout.
func (n *Node) shutdown() error {
	done := make(chan error, 1)
	go func() {
		var err error
		if e := n.raft.Shutdown().Error(); e != nil {
			err = fmt.Errorf("stop raft: %w", e)
		}
		if e := n.log.Close(); e != nil {
			err = errors.Join(err, fmt.Errorf("close log: %w", e))
		}
		_ = filelock.Close(n.lock) // nothing was written to it
		done <- err
	}()

	select {
	case err := <-done:
		return err
	case <-time.After(n.o.ProposeTimeout):
		return fmt.Errorf("stop raft: the log is not closed after %v: the disk hangs", n.o.ProposeTimeout)
	}
}

// Name returns the node's name.
func (n *Node) Name() string { return n.o.Name }

// Bootstrapping reports whether the node is bootstrapping a new, empty cluster.
func (n *Node) Bootstrapping() bool { return n.fresh && !n.joined }

// NeverJoined reports whether the node has never been a cluster member: its directory holds only its intended identity.
func (n *Node) NeverJoined() bool { return !wait.Closed(n.started) && n.fresh }

// Cluster returns the ID of the node's cluster.
func (n *Node) Cluster() (id string) {
	n.View(func(s *state.State) { id = s.Cluster() })
	return id
}

// Sequence returns the sequence of the last catalogue change that the node has applied.
func (n *Node) Sequence() (sequence uint64) {
	n.View(func(s *state.State) { sequence = s.Sequence() })
	return sequence
}

// View calls read with the state under a read lock; read must not retain or modify the state. read must not take any
// lock, even indirectly: a waiting writer blocks all new readers, including one that holds that lock, which would
// deadlock.
func (n *Node) View(read func(*state.State)) {
	n.machine.mu.RLock()
	defer n.machine.mu.RUnlock()
	read(n.machine.state)
}

// Changed returns a channel that is closed when the next entry is applied.
func (n *Node) Changed() <-chan struct{} {
	n.machine.mu.RLock()
	defer n.machine.mu.RUnlock()
	return n.machine.changed
}

// Changes returns up to max catalogue changes after a sequence. To a change that opens a round it adds Learn, the model
// lines that the campaign learns from. It blocks until there is a change or ctx ends.
func (n *Node) Changes(ctx context.Context, after uint64, max int) ([]loop.Change, error) {
	for {
		changed := n.Changed() // before reading the state, so that no entry is missed in between
		var changes []loop.Change
		n.View(func(s *state.State) {
			changes = s.Changes(after, max)
			for i := range changes {
				if r := changes[i].Round; r != nil {
					learn := s.LearnFrom(r.Round.Campaign)
					changes[i].Learn = &learn
				}
			}
		})

		if len(changes) > 0 {
			return changes, nil
		}
		if !wait.For(ctx, changed) {
			return nil, context.Cause(ctx)
		}
	}
}

// LeaderChanged returns a channel that is signalled when this node sees the leader change or disappear, and when
// [Node.LeaderSilent] changes. It supports a single reader.
func (n *Node) LeaderChanged() <-chan struct{} { return n.leaderChanged }

func (n *Node) notifyLeaderChanged() {
	wait.Signal(n.leaderChanged)
}

// Leading reports whether the node believes that it is the leader.
func (n *Node) Leading() bool {
	return !wait.Closed(n.stopped) && wait.Closed(n.started) && n.raft.State() == raft.Leader
}

// openError wraps an error that prevents a node from opening.
func openError(err error) error { return fmt.Errorf("open node: %w", err) }
