package simulation

import (
	"slices"
	"strconv"
	"time"

	"hone/coordinator/gate/gatepool/audit"
	"hone/coordinator/health"
	"hone/coordinator/leader"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// Timings of a leader, shorter than in production so that more happens.
const (
	reconnectWindow     = 2 * time.Second // for workers to reconnect and announce their units (C2)
	maxStepDelay        = 5 * time.Millisecond
	retryDelay          = time.Second // retry delay for a campaign's failed step
	heartbeatTimeout    = 25 * time.Second
	usageReportInterval = 5 * time.Second
	solveTime           = 10 * time.Millisecond // time to solve a plan
)

var leaderOptions = leader.Options{
	ReconnectWindow: reconnectWindow,
	Health: health.Options{
		SuspectThreshold: 2,
		HoldThreshold:    5,
		MinHold:          10 * time.Second,
		MaxHold:          20 * time.Second,
		Window:           20 * time.Second,
	},
	Timeouts: leader.Timeouts{
		MinBackoff:    2 * time.Second,
		MaxBackoff:    20 * time.Second,
		ProbeInterval: time.Second,
		KeepTimeout:   30 * time.Second,
	},
	Schedule: schedule.Options{
		MinLease:         20 * time.Second,
		FirstLease:       30 * time.Second,
		StagedLease:      time.Minute,
		AvoidFor:         5 * time.Second,
		MinDelay:         time.Second / 2,
		MaxDelay:         5 * time.Second,
		PoisonResetAfter: 20 * time.Second,
	},
}

// term drives package leader on a node that believes it is the leader, as the coordinator does: it manages worker
// sessions, proposes commands, runs the gates and reads evidence.
type term struct {
	w      *world
	n      *node
	number int
	// barrier is the number of entries to apply before the term begins; until then leader is nil.
	barrier int
	leader  *leader.Leader
	// sessions are the worker connections.
	sessions []*session
	// timerAt is the time of the earliest timer that is set for the leader, or 0.
	timerAt time.Duration
	// reserving is set while a reservation is being proposed.
	reserving bool
	inbox     []*delivery       // waiting for the gates
	judged    []*delivery       // waiting for the commit
	drivers   []*campaignDriver // each takes the steps of one campaign
	model     *leaseModel       // the simulation's own record of the leases, against which the leader's are checked
	// awaitingBudget are the campaigns whose replacements wait for the budget.
	awaitingBudget map[string]bool
	// auditor audits the gate machines, pendingHolds has those whose hold is being proposed, and capacity is what the
	// leader knows of them.
	auditor      *audit.Auditor
	pendingHolds map[string]bool
	capacity     loop.GateCapacity
}

// session is one connection of a worker.
type session struct {
	id     string
	worker string
	// send sends leases to the worker.
	send func([]loop.Lease)
	// lastHeartbeat is the time of the worker's last message.
	lastHeartbeat time.Duration
	// leased holds the time of each lease that the worker has not answered.
	leased map[loop.Unit]time.Duration
}

func newTerm(n *node, number int) *term {
	return &term{
		w:              n.w,
		n:              n,
		number:         number,
		barrier:        len(n.w.log.entries),
		awaitingBudget: make(map[string]bool),
	}
}

// leads reports whether a node's term has begun.
func (n *node) leads() bool { return n.term != nil && n.term.leader != nil }

// isCurrent reports whether the term has not ended: it is still the term of its node.
func (t *term) isCurrent() bool { return t.n.term == t }

// after schedules an action that is cancelled if the term ends. what describes it in the trace.
func (t *term) after(d time.Duration, what string, do func()) {
	t.w.after(d, &t.n.actor, what, func() {
		if t.isCurrent() {
			do()
		}
	})
}

func (t *term) now() time.Time { return startTime.Add(t.w.now) }

// begin creates the leader and initialises it from state.
func (t *term) begin() {
	o := leaderOptions
	o.Run = strconv.Itoa(t.number)
	if len(t.w.pool.machines) > 0 {
		t.auditor = audit.New(t.w.random.Uint64())
		t.pendingHolds = make(map[string]bool)
		o.Gates.Capacity = func([]string, string) loop.GateCapacity { return t.capacity }
		t.after(0, "watches the gate machines", t.watchMachines)
		t.after(0, "withdraws what held gate machines passed", t.withdrawMisjudged)
	}

	t.leader = leader.New(o)
	t.model = newLeaseModel(t)
	t.w.note("term %d of %s begins", t.number, t.n.name)
	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Begin(s, now) })
	for _, c := range t.n.state.Campaigns() {
		t.wakeDriver(c.Campaign.Name)
	}

	t.after(time.Second, "checks heartbeats", t.checkHeartbeats)
	t.after(usageReportInterval, "accounts", t.reportUsage)
	t.after(0, "marks the lake", t.markLake)
	t.reserve()
}

// end ends the term when its node learns of a new leader.
func (t *term) end() {
	if !t.isCurrent() {
		return
	}

	t.n.term = nil
	t.w.cover("a deposed leader steps down", true)
	t.w.note("term %d of %s ends", t.number, t.n.name)
	for _, s := range t.sessions {
		t.w.closeSession(s)
	}
	for _, p := range t.n.posts {
		p.reply(nil, errUnknown)
	}
	t.n.posts = nil
}

// callLeader calls the leader and then executes the effects that it requests.
func (t *term) callLeader(do func(l *leader.Leader, s *state.State, now time.Time)) {
	do(t.leader, t.n.state, t.now())

	// Dispatching may request further effects, so repeat until the leader requests no dispatch.
	for {
		actions := t.leader.TakeActions()
		for _, line := range actions.LogLines {
			t.w.note("the leader notes: %s %v", line.Text, line.Attributes)
		}

		if actions.Reserve {
			t.reserve()
		}

		if actions.ReplicateHolds {
			for _, h := range t.leader.HoldCommands(t.n.state, t.now()) {
				t.n.propose(state.Command{HoldWorker: h}, func(event state.Event, _ error) {
					_, ok := event.(state.WorkerHeldBack)
					t.w.cover("a worker hold is committed", ok)
				})
			}
		}

		if actions.Plan != nil {
			t.after(solveTime, "has solved a plan", func() {
				t.callLeader(func(l *leader.Leader, _ *state.State, now time.Time) {
					l.ApplyPlan(actions.Plan.Solve(), now)
				})
				t.w.cover("workers are planned for", true)
			})
		}

		if !actions.Dispatch {
			break
		}
		for _, leases := range t.leader.Dispatch(t.now()) {
			t.sendLeases(leases)
		}
	}
	t.setTimer()
}

// sendLeases sends leases to a worker.
func (t *term) sendLeases(out leader.Assignment) {
	for _, l := range out.Leases {
		t.w.note("%s leases %s to %s", t.n.name, lazyUnitID(l.Unit), out.Worker)
		t.model.leased(l.Unit, out.Worker)
		if t.awaitingBudget[l.Unit.Campaign] && t.leader.Queued(l.Unit.Campaign) == 0 {
			violation("C36: %s is leased, but the budget is spent", l.Unit.ID())
		}
		if s := t.sessionOfWorker(out.Worker); s != nil {
			s.leased[l.Unit] = t.w.now
		}
	}

	if s := t.sessionOfWorker(out.Worker); s != nil && len(out.Leases) > 0 {
		s.send(out.Leases)
	}
}

// setTimer sets a timer for the leader's next deadline.
func (t *term) setTimer() {
	due, waits := t.leader.NextTick()
	if !waits {
		return
	}

	at := max(t.w.now+time.Millisecond, due.Sub(startTime))
	if t.timerAt > t.w.now && t.timerAt <= at { // a pending timer fires in time
		return
	}

	t.timerAt = at
	t.after(at-t.w.now, "looks at what is due", func() {
		if t.timerAt == at {
			t.timerAt = 0
		}

		t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			for _, g := range l.Tick(s, now) { // the leases that have expired
				if from := t.sessionOfWorker(g.Worker); from != nil {
					t.recordUnanswered(from, g.Lease.Unit)
				}
				t.model.expired(g.Lease.Unit, g.Worker)
				t.w.cover("a lease expires", true)
			}
		})
	})
}

// onEntry notifies the leader of the campaigns that an entry changed.
func (t *term) onEntry(e *state.Entry, events []state.Event) {
	var touched leader.Touched
	touched.Record(e, events)

	// Tell the lease model which indices have a new attempt.
	for i, event := range events {
		if _, ok := event.(state.Deduplicated); ok {
			for _, x := range e.Commands[i].Deduplicate.Samples {
				t.model.reopened(x.Campaign, x.Name)
			}
		}

		var reopened []state.RevokedSample
		switch event := event.(type) {
		case state.Revoked:
			reopened = event.Reopened
		case state.Deleted:
			if !event.Duplicate {
				reopened = t.w.ledger.erasures[event.ID]
			}
		case state.Configured, state.CampaignSteered: // the simulated operator resumes without admission
			clear(t.awaitingBudget)
		}

		for _, x := range reopened {
			t.model.reopened(x.Campaign, x.Name)
			t.recordReplacement(x.Campaign)
		}
	}

	for _, c := range t.w.campaigns {
		reopened, isTouched := touched.Campaigns[c.Name]
		if isTouched {
			t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Rescan(s, c.Name, reopened, now) })
			if steered, _ := t.n.state.Steered(c.Name); steered.To == state.Closed {
				t.model.closed(c.Name)
			}
		}
		if isTouched || touched.All {
			t.wakeDriver(c.Name)
		}
	}
	t.reserve()
}

// reserve extends the reservations that are running low (C2).
func (t *term) reserve() {
	if t.reserving {
		return
	}

	extensions := t.leader.Extensions()
	if len(extensions) == 0 {
		return
	}

	t.reserving = true
	t.w.cover("more is reserved", true)
	t.n.propose(state.Command{Commit: &state.Commit{Extensions: extensions}}, func(_ state.Event, err error) {
		if !t.isCurrent() {
			return
		}
		t.reserving = false
		if err != nil {
			t.after(retryDelay, "tries to reserve again", t.reserve)
			return
		}
		t.reserve()
	})
}

// reportUsage periodically proposes the worker usage that no commit has carried (C14), and pauses campaigns that exceed
// the budget (C36).
func (t *term) reportUsage() {
	var readings []state.Meter
	var pauses []*state.SteerCampaign
	t.callLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		readings = l.PendingMeters(s, now)
		pauses = l.OverBudget(s, now)
	})
	for _, pause := range pauses {
		t.w.cover("a budget pauses a campaign", true)
		t.n.propose(state.Command{SteerCampaign: pause}, func(state.Event, error) {})
	}

	if len(readings) > 0 {
		t.n.propose(state.Command{Account: &state.Account{Meters: readings}}, func(_ state.Event, err error) {
			if err == nil && t.isCurrent() {
				t.callLeader(func(l *leader.Leader, s *state.State, _ time.Time) { l.Accounted(s, readings) })
			}
		})
	}
	t.after(usageReportInterval, "accounts", t.reportUsage)
}

// join creates a session and replaces any earlier session of the same worker (C9).
func (t *term) join(k loop.Worker, lease func([]loop.Lease)) *session {
	t.recordSessionEnd(t.sessionOfWorker(k.Name))
	t.sessions = slices.DeleteFunc(t.sessions, func(s *session) bool { return s.worker == k.Name })
	t.w.sessionCount++
	s := &session{
		id:            strconv.Itoa(t.w.sessionCount),
		worker:        k.Name,
		send:          lease,
		lastHeartbeat: t.w.now,
		leased:        make(map[loop.Unit]time.Duration),
	}
	t.sessions = append(t.sessions, s)
	t.model.joined(&k)
	t.callLeader(func(l *leader.Leader, current *state.State, now time.Time) { l.Join(current, s.id, k, now) })
	return s
}

// recordMeters passes on the readings of a worker's meters.
func (t *term) recordMeters(readings []*loop.Meter) {
	for _, r := range readings {
		t.callLeader(func(l *leader.Leader, s *state.State, _ time.Time) { l.RecordMeter(s, r) })
	}
}

func (t *term) leave(s *session) {
	t.recordSessionEnd(s)
	t.sessions = slices.DeleteFunc(t.sessions, func(x *session) bool { return x == s })
	t.model.left(s.worker)
	t.callLeader(func(l *leader.Leader, current *state.State, now time.Time) { l.Leave(current, s.id, now) })
}

// session finds a session by ID and records a heartbeat for it.
func (t *term) session(id string) *session {
	for _, s := range t.sessions {
		if s.id == id {
			s.lastHeartbeat = t.w.now
			return s
		}
	}
	return nil
}

// sessionOfWorker returns a worker's session, or nil.
func (t *term) sessionOfWorker(worker string) *session {
	for _, s := range t.sessions {
		if s.worker == worker {
			return s
		}
	}
	return nil
}

// checkHeartbeats closes the sessions whose heartbeat has timed out.
func (t *term) checkHeartbeats() {
	for _, s := range slices.Clone(t.sessions) {
		if t.w.now-s.lastHeartbeat > heartbeatTimeout {
			t.leave(s)
		}
	}
	t.after(5*time.Second, "checks heartbeats", t.checkHeartbeats)
}

// lazyUnitID formats a unit's ID lazily, when the trace is printed.
type lazyUnitID loop.Unit

func (u lazyUnitID) String() string { return loop.Unit(u).ID() }
