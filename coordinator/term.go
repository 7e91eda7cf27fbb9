package coordinator

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/coordinator/leader"
	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
	"hone/internal/wait"
	"hone/loop"
)

// term is one term of leadership. It calls package leader under a lock and executes its decisions: it proposes
// commands, sends leases, runs deliveries through the gates, and reads evidence.
type term struct {
	// node, log and options are the coordinator's.
	node    *replica.Node
	log     *slog.Logger
	options *Options

	coordinator *Coordinator
	ctx         context.Context
	// startSequence and startTime are the state's sequence and the time when the term began.
	startSequence uint64
	startTime     time.Time
	// inbox receives deliveries, and judged carries the gates' results, in batches of one space version.
	// lanes has separate queues for the deliveries that wait for slotted gates or gate machines.
	inbox  *inbox
	lanes  *lanes
	judged chan []*delivery
	// reserveNeeded is signalled when more indices may have to be reserved, workAvailable when a waiting worker may get
	// a lease, and timerChanged when the leader's next timer has moved earlier.
	reserveNeeded, workAvailable, timerChanged chan struct{}
	// holdsChanged is signalled when changes to worker holds must be replicated.
	holdsChanged chan struct{}
	// stagingFull is signalled when an upload has found no room.
	stagingFull chan struct{}
	// withdrawalNeeded is signalled when samples that a held gate machine passed may have to be withdrawn, and
	// withdrawalSlot is a semaphore that allows one withdrawal at a time.
	withdrawalNeeded, withdrawalSlot chan struct{}
	// plans holds the newest unsolved planning problem: how to divide the workers among the campaigns.
	plans chan *schedule.Problem
	// upkeep is the term's maintenance of the lake.
	upkeep *upkeep.Term
	// operations are the term's long-running operations.
	operations *operations.Registry
	// publishing maps each campaign that is publishing a round to a channel that is closed afterwards.
	publishing sync.Map
	// batchesAtGates maps each batch that is being judged, a *[]*delivery, to a func() that interrupts it and waits.
	batchesAtGates sync.Map

	// mu guards the fields below. Lock order: take mu before reading the state, or a deadlock is possible.
	mu     sync.Mutex
	leader *leader.Leader
	// senders holds the function that sends leases to each connected worker.
	senders map[string]func([]loop.Lease)
	// nextTick is when Tick must be called next; zero if no timer is pending.
	nextTick time.Time
}

// newTerm returns a term that ends with ctx. It starts nothing; run does.
func newTerm(ctx context.Context, c *Coordinator) *term {
	var members map[string][]string // the files that each gate requires of a sample
	if c.options.Gates != nil {
		members = c.options.Gates.Members()
	}

	lanes := newLanes(c.options.Gates)
	// Tell the leader what is known about the gates' throughput, for backpressure and ETAs.
	load := leader.GateLoad{}
	if lanes.slotted != nil {
		load = leader.GateLoad{Slots: lanes.slotsByGate, Interval: lanes.slotted.Interval}
	}
	if lanes.pool != nil {
		load.Capacity = lanes.pool.Capacity
	}

	return &term{
		node:    c.node,
		log:     c.log,
		options: &c.options,

		coordinator:      c,
		ctx:              ctx,
		startTime:        time.Now(),
		inbox:            newInbox(),
		lanes:            lanes,
		judged:           make(chan []*delivery),
		reserveNeeded:    make(chan struct{}, 1),
		timerChanged:     make(chan struct{}, 1),
		workAvailable:    make(chan struct{}, 1),
		holdsChanged:     make(chan struct{}, 1),
		plans:            make(chan *schedule.Problem, 1),
		operations:       operations.New(ctx),
		withdrawalNeeded: make(chan struct{}, 1),
		withdrawalSlot:   make(chan struct{}, 1),
		stagingFull:      make(chan struct{}, 1),
		leader: leader.New(leader.Options{
			Schedule:        c.options.Schedule,
			ReconnectWindow: c.options.ReconnectWindow,
			StagingLimit:    c.options.StagingLimit,
			Run:             rand.Text()[:13], // a unique ID of the term: 65 random bits
			Members:         members,
			Gates:           load,
		}),
		senders: make(map[string]func([]loop.Lease)),
	}
}

// beginUpkeep begins the term's upkeep of the lake.
func (t *term) beginUpkeep() {
	t.upkeep = t.coordinator.keeper.Begin(t.ctx, upkeep.Leader{
		Operations:      t.operations,
		PauseImports:    t.coordinator.publisher.PauseImports,
		InterruptErased: t.interruptErased,
		RecountKept: func(campaign string) {
			t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.RecountKept(campaign) })
		},
		DropWithdrawn: func(ctx context.Context, campaign string) error {
			return t.runIndex(ctx, campaign, &leader.MemoryRuns{}).DropWithdrawn()
		},
	})
}

// run runs the term's goroutines until the term ends or one of them fails.
func (t *term) run() error {
	defer t.operations.Shutdown()
	group, ctx := errgroup.WithContext(t.ctx)
	start := func(job func(context.Context) error) {
		group.Go(func() error { return job(ctx) })
	}

	start(t.feedLeader)
	start(t.dispatch)
	start(t.tick)
	start(t.judgeLoop)
	start(t.judgeLanes)
	start(t.commitLoop)
	start(t.runCampaigns)
	start(t.reportMeters)
	start(t.replicateHolds)
	start(t.solvePlans)
	for _, job := range t.upkeep.Jobs() {
		start(job)
	}

	// The other jobs depend on optional components.
	if t.options.Collection != nil {
		start(t.sweepWhenFull)
	}
	if t.lanes.pool != nil {
		start(t.withdrawMisjudged)
	}
	if t.options.Assets != nil {
		start(t.finishWithdrawals)
	}
	return group.Wait()
}

// withLeader calls do with the leader and the state locked, and then triggers the actions that the leader wants.
func (t *term) withLeader(do func(l *leader.Leader, s *state.State, now time.Time)) {
	t.mu.Lock()
	t.node.View(func(s *state.State) { do(t.leader, s, time.Now()) })
	t.unlock()
}

// ifLeading is [term.withLeader] for the current term. On a follower it does nothing.
func (c *Coordinator) ifLeading(do func(*leader.Leader, *state.State, time.Time)) {
	if t, err := c.currentTerm(); err == nil {
		t.withLeader(do)
	}
}

// unlock releases mu and triggers the actions that the leader wants.
func (t *term) unlock() {
	wants := t.leader.TakeActions()
	due, pending := t.leader.NextTick()
	if pending && (t.nextTick.IsZero() || due.Before(t.nextTick)) {
		t.nextTick = due
		wait.Signal(t.timerChanged)
	}
	t.mu.Unlock()

	if wants.Dispatch {
		wait.Signal(t.workAvailable)
	}
	if wants.Reserve {
		wait.Signal(t.reserveNeeded)
	}
	if wants.ReplicateHolds {
		wait.Signal(t.holdsChanged)
	}

	if wants.Plan != nil {
		select {
		case <-t.plans: // drop an older problem
		default:
		}
		select {
		case t.plans <- wants.Plan:
		default: // a newer one got there first
		}
	}

	for _, line := range wants.LogLines {
		t.log.Warn(line.Text, line.Attributes...)
	}
}

// tick calls Leader.Tick when a timer is due.
func (t *term) tick(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()

	for {
		select {
		case <-timer.C:
		case <-t.timerChanged:
		case <-ctx.Done():
			return context.Cause(ctx)
		}

		t.mu.Lock()
		now := time.Now()

		// Check t.nextTick rather than Leader.NextTick: another call may already have fired a timer that waiting
		// workers still depend on.
		if !t.nextTick.IsZero() && !t.nextTick.After(now) {
			t.node.View(func(s *state.State) { t.leader.Tick(s, now) })
		}

		due, pending := t.leader.NextTick()
		t.nextTick = due
		if !pending {
			t.nextTick = time.Time{}
		}

		t.unlock()
		timer.Stop()
		if pending {
			timer.Reset(max(time.Millisecond, due.Sub(now)))
		}
	}
}

// feedLeader tells the leader which campaigns log entries have changed, and proposes new reservations when they run
// low.
func (t *term) feedLeader(ctx context.Context) error {
	watch, stopWatch := startWatch(t.node)
	defer stopWatch()

	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Begin(s, now) })
	for {
		for name, reopened := range watch.take().Campaigns {
			t.rescan(name, reopened)
		}

		t.mu.Lock()
		extensions := t.leader.Extensions() // each raises the number of reserved indices of one component
		t.unlock()

		var retry <-chan time.Time
		if len(extensions) > 0 {
			_, err := t.node.Propose(ctx, state.Command{Commit: &state.Commit{Extensions: extensions}})
			if err != nil && ctx.Err() == nil {
				t.log.Warn("cannot reserve more indices", "error", err)
				retry = time.After(retryAfter)
			}
		}

		select {
		case <-watch.wake:
		case <-t.reserveNeeded:
		case <-retry:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// rescan makes the leader rescan a campaign. reopened means that settled indices have become open again.
func (t *term) rescan(name string, reopened bool) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Rescan(s, name, reopened, now) })
}

// replicateHolds replicates changes to worker holds.
func (t *term) replicateHolds(ctx context.Context) error {
	for {
		var retry <-chan time.Time
		var holds []*state.HoldWorker
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { holds = l.HoldCommands(s, now) })

		for _, h := range holds {
			if _, err := t.node.Propose(ctx, state.Command{HoldWorker: h}); err != nil && ctx.Err() == nil {
				t.log.Warn("cannot replicate a worker hold; retrying", "worker", h.Worker, "error", err)
				retry = time.After(retryAfter)
			}
		}

		select {
		case <-t.holdsChanged:
		case <-retry:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// solvePlans solves the leader's planning problems in the background. Leasing waits only for the first plan.
func (t *term) solvePlans(ctx context.Context) error {
	for {
		select {
		case p := <-t.plans:
			plan := p.Solve()
			t.mu.Lock()
			t.leader.ApplyPlan(plan, time.Now())
			t.unlock()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// reportEvery is how often meter readings that no commit has carried are replicated.
const reportEvery = 5 * time.Second

// reportMeters replicates the meter readings that no commit carries: failed units and wasted work (C14). It also pauses
// campaigns whose generator keeps failing, or that would exceed a budget, and resumes those that fit again (C36).
func (t *term) reportMeters(ctx context.Context) error {
	ticker := time.NewTicker(reportEvery)
	defer ticker.Stop()

	for wait.For(ctx, ticker.C) {
		var readings []state.Meter
		var pauses, overBudget []*state.SteerCampaign
		var withinBudget *state.SteerCampaign
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			readings = l.PendingMeters(s, now)
			pauses = l.PauseCommands(s, now)
			overBudget = l.OverBudget(s, now)
			withinBudget = l.WithinBudgetAgain(s, now)
		})

		if withinBudget != nil {
			t.resume(ctx, withinBudget)
		}

		for _, pause := range overBudget {
			t.pause(ctx, pause, "pausing a campaign that would exceed a budget")
		}

		for _, pause := range pauses {
			t.pause(ctx, pause, "pausing a campaign that keeps failing",
				"remedy", "remove the cause, then: hone campaign resume "+pause.Campaign)
		}

		if len(readings) == 0 {
			continue
		}

		if _, err := t.node.Propose(ctx, state.Command{Account: &state.Account{Meters: readings}}); err != nil {
			if ctx.Err() == nil {
				t.log.Warn("cannot replicate meter readings; retrying", "error", err)
			}
			continue
		}
		t.withLeader(func(l *leader.Leader, s *state.State, _ time.Time) { l.Accounted(s, readings) })
	}
	return context.Cause(ctx)
}

// pause proposes a campaign's pause, and logs it with any further attributes.
func (t *term) pause(ctx context.Context, command *state.SteerCampaign, message string, attributes ...any) {
	if _, err := t.node.Propose(ctx, state.Command{SteerCampaign: command}); err != nil {
		attributes = append(attributes, "error", err)
	}
	t.log.With("campaign", command.Campaign, "why", command.Reason).Warn(message, attributes...)
}

// resume resumes a campaign. If that fails, the next tick computes the command again.
func (t *term) resume(ctx context.Context, command *state.SteerCampaign) {
	if _, err := t.node.Propose(ctx, state.Command{SteerCampaign: command}); err == nil {
		t.log.Info("resumed a campaign", "campaign", command.Campaign, "why", command.Reason)
		t.coordinator.CampaignSteered(command.Campaign)
	}
}
