package simulation

import (
	"slices"
	"strconv"
	"time"

	"hone/coordinator/health"
	"hone/coordinator/leader"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/gate/gatepool/audit"
	"hone/loop"
)

// Timings of a leader, shorter than in production so that more happens.
const (
	window  = 2 * time.Second // for workers to reconnect and announce their units (C2)
	linger  = 5 * time.Millisecond
	again   = time.Second // retry delay for a campaign's failed step
	silence = 25 * time.Second
	reports = 5 * time.Second
	solving = 10 * time.Millisecond // time to solve a plan
)

var options = leader.Options{
	ReconnectWindow: window,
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
	armed    time.Duration
	// reserving is set while a reservation is being proposed.
	reserving  bool
	inbox      []*delivery
	judged     []*delivery
	conductors []*conductor
	model      *leaseModel
	// barred are the campaigns whose replacements wait for the budget.
	barred map[string]bool
	// auditor audits the gate machines, holding has those whose hold is being proposed, and capacity is what the leader
	// knows of them.
	auditor  *audit.Auditor
	holding  map[string]bool
	capacity loop.GateCapacity
}

// session is one connection of a worker.
type session struct {
	id     string
	worker string
	// lease sends leases to the worker.
	lease func([]loop.Lease)
	// heard is the time of the worker's last message.
	heard time.Duration
	// leased holds the time of each lease that the worker has not answered.
	leased map[loop.Unit]time.Duration
}

func newTerm(n *node, number int) *term {
	return &term{
		w:       n.w,
		n:       n,
		number:  number,
		barrier: len(n.w.log.entries),
		barred:  make(map[string]bool),
	}
}

// leads reports whether a node's term has begun.
func (n *node) leads() bool { return n.term != nil && n.term.leader != nil }

// after schedules an action that is cancelled if the term ends.
func (t *term) after(d time.Duration, what string, do func()) {
	t.w.after(d, &t.n.party, what, func() {
		if t.n.term == t {
			do()
		}
	})
}

func (t *term) now() time.Time { return begun.Add(t.w.now) }

// begin creates the leader and initialises it from state.
func (t *term) begin() {
	o := options
	o.Run = strconv.Itoa(t.number)
	if len(t.w.pool.machines) > 0 {
		t.auditor = audit.New(t.w.random.Uint64())
		t.holding = make(map[string]bool)
		o.Gates.Capacity = func([]string, string) loop.GateCapacity { return t.capacity }
		t.after(0, "watches the gate machines", t.watchMachines)
		t.after(0, "withdraws what held gate machines passed", t.withdrawMisjudged)
	}

	t.leader = leader.New(o)
	t.model = newLeaseModel(t)
	t.w.note("term %d of %s begins", t.number, t.n.name)
	t.ask(func(l *leader.Leader, s *state.State, now time.Time) { l.Begin(s, now) })
	for _, c := range t.n.state.Campaigns() {
		t.conduct(c.Campaign.Name)
	}

	t.after(time.Second, "checks heartbeats", t.listen)
	t.after(reports, "accounts", t.report)
	t.after(0, "marks the lake", t.keepMark)
	t.reserve()
}

// end ends the term when its node learns of a new leader.
func (t *term) end() {
	if t.n.term != t {
		return
	}

	t.n.term = nil
	t.w.meet("a deposed leader steps down", true)
	t.w.note("term %d of %s ends", t.number, t.n.name)
	for _, s := range t.sessions {
		t.w.hangUp(s)
	}
	for _, p := range t.n.posts {
		p.reply(nil, errUnknown)
	}
	t.n.posts = nil
}

// ask calls the leader and then executes the effects that it requests.
func (t *term) ask(do func(l *leader.Leader, s *state.State, now time.Time)) {
	do(t.leader, t.n.state, t.now())
	for wants := t.leader.TakeActions(); ; wants = t.leader.TakeActions() {
		for _, n := range wants.LogLines {
			t.w.note("the leader notes: %s %v", n.Text, n.Attributes)
		}

		if wants.Reserve {
			t.reserve()
		}

		if wants.ReplicateHolds {
			for _, h := range t.leader.HoldCommands(t.n.state, t.now()) {
				t.n.propose(state.Command{HoldWorker: h}, func(event state.Event, _ error) {
					_, ok := event.(state.WorkerHeldBack)
					t.w.meet("a worker hold is committed", ok)
				})
			}
		}

		if wants.Plan != nil {
			t.after(solving, "has solved a plan", func() {
				t.ask(func(l *leader.Leader, _ *state.State, now time.Time) { l.ApplyPlan(wants.Plan.Solve(), now) })
				t.w.meet("workers are planned for", true)
			})
		}

		if !wants.Dispatch {
			break
		}
		for _, out := range t.leader.Dispatch(t.now()) {
			t.hand(out)
		}
	}
	t.arm()
}

// hand sends leases to a worker.
func (t *term) hand(out leader.Assignment) {
	for _, l := range out.Leases {
		t.w.note("%s leases %s to %s", t.n.name, idOf(l.Unit), out.Worker)
		t.model.leased(l.Unit, out.Worker)
		if t.barred[l.Unit.Campaign] && t.leader.Queued(l.Unit.Campaign) == 0 {
			violation("C36: %s is leased, but the budget is spent", l.Unit.ID())
		}
		if s := t.of(out.Worker); s != nil {
			s.leased[l.Unit] = t.w.now
		}
	}

	if s := t.of(out.Worker); s != nil && len(out.Leases) > 0 {
		s.lease(out.Leases)
	}
}

// arm sets a timer for the leader's next deadline.
func (t *term) arm() {
	due, waits := t.leader.NextTick()
	if !waits {
		return
	}

	at := max(t.w.now+time.Millisecond, due.Sub(begun))
	if t.armed > t.w.now && t.armed <= at {
		return
	}

	t.armed = at
	t.after(at-t.w.now, "looks at what is due", func() {
		if t.armed == at {
			t.armed = 0
		}

		t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
			for _, g := range l.Tick(s, now) {
				if from := t.of(g.Worker); from != nil {
					t.abandons(from, g.Lease.Unit)
				}
				t.model.expired(g.Lease.Unit, g.Worker)
				t.w.meet("a lease expires", true)
			}
		})
	})
}

// watch notifies the leader of the campaigns that an entry changed.
func (t *term) watch(e *state.Entry, events []state.Event) {
	var touched leader.Touched
	touched.Record(e, events)
	for i, event := range events {
		if _, ok := event.(state.Deduplicated); ok {
			for _, x := range e.Commands[i].Deduplicate.Samples {
				t.model.opened(x.Campaign, x.Name)
			}
		}

		var reopened []state.RevokedSample
		switch event := event.(type) {
		case state.Revoked:
			reopened = event.Reopened
		case state.Deleted:
			reopened = slices.DeleteFunc(slices.Clone(t.w.ledger.erasures[event.ID]), func(x state.RevokedSample) bool {
				return event.Duplicate
			})
		case state.Configured, state.CampaignSteered: // the simulated operator resumes without admission
			clear(t.barred)
		}

		for _, x := range reopened {
			t.model.opened(x.Campaign, x.Name)
			t.reopened(x.Campaign)
		}
	}

	for _, c := range t.w.campaigns {
		reopened, is := touched.Campaigns[c.Name]
		if is {
			t.ask(func(l *leader.Leader, s *state.State, now time.Time) { l.Rescan(s, c.Name, reopened, now) })
			if steered, _ := t.n.state.Steered(c.Name); steered.To == state.Closed {
				t.model.closed(c.Name)
			}
		}
		if is || touched.All {
			t.conduct(c.Name)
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
	t.w.meet("more is reserved", true)
	t.n.propose(state.Command{Commit: &state.Commit{Extensions: extensions}}, func(_ state.Event, err error) {
		if t.n.term != t {
			return
		}
		t.reserving = false
		if err != nil {
			t.after(again, "tries to reserve again", t.reserve)
			return
		}
		t.reserve()
	})
}

// report periodically proposes the worker usage that no commit has carried (C14), and pauses campaigns that exceed
// the budget (C36).
func (t *term) report() {
	var readings []state.Meter
	var pauses []*state.SteerCampaign
	t.ask(func(l *leader.Leader, s *state.State, now time.Time) {
		readings = l.PendingMeters(s, now)
		pauses = l.OverBudget(s, now)
	})
	for _, pause := range pauses {
		t.w.meet("a budget pauses a campaign", true)
		t.n.propose(state.Command{SteerCampaign: pause}, func(state.Event, error) {})
	}

	if len(readings) > 0 {
		t.n.propose(state.Command{Account: &state.Account{Meters: readings}}, func(_ state.Event, err error) {
			if err == nil && t.n.term == t {
				t.ask(func(l *leader.Leader, s *state.State, _ time.Time) { l.Accounted(s, readings) })
			}
		})
	}
	t.after(reports, "accounts", t.report)
}

// join creates a session and replaces any earlier session of the same worker (C9).
func (t *term) join(k loop.Worker, lease func([]loop.Lease)) *session {
	t.ends(t.of(k.Name))
	t.sessions = slices.DeleteFunc(t.sessions, func(s *session) bool { return s.worker == k.Name })
	t.w.joined++
	s := &session{
		id:     strconv.Itoa(t.w.joined),
		worker: k.Name,
		lease:  lease,
		heard:  t.w.now,
		leased: make(map[loop.Unit]time.Duration),
	}
	t.sessions = append(t.sessions, s)
	t.model.joined(&k)
	t.ask(func(l *leader.Leader, s2 *state.State, now time.Time) { l.Join(s2, s.id, k, now) })
	return s
}

// read passes on the readings of a worker's meters.
func (t *term) read(readings []*loop.Meter) {
	for _, r := range readings {
		t.ask(func(l *leader.Leader, s *state.State, _ time.Time) { l.RecordMeter(s, r) })
	}
}

func (t *term) leave(s *session) {
	t.ends(s)
	t.sessions = slices.DeleteFunc(t.sessions, func(x *session) bool { return x == s })
	t.model.left(s.worker)
	t.ask(func(l *leader.Leader, s2 *state.State, now time.Time) { l.Leave(s2, s.id, now) })
}

// session finds a session by ID and records a heartbeat for it.
func (t *term) session(id string) *session {
	for _, s := range t.sessions {
		if s.id == id {
			s.heard = t.w.now
			return s
		}
	}
	return nil
}

// of returns a worker's session, or nil.
func (t *term) of(worker string) *session {
	for _, s := range t.sessions {
		if s.worker == worker {
			return s
		}
	}
	return nil
}

// listen closes the sessions whose heartbeat has timed out.
func (t *term) listen() {
	for _, s := range slices.Clone(t.sessions) {
		if t.w.now-s.heard > silence {
			t.leave(s)
		}
	}
	t.after(5*time.Second, "checks heartbeats", t.listen)
}

// idOf formats a unit's ID lazily, when the trace is printed.
type idOf loop.Unit

func (u idOf) String() string { return loop.Unit(u).ID() }
