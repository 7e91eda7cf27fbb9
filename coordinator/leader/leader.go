package leader

import (
	"cmp"
	"time"

	"hone/coordinator/health"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// Options configure a term.
type Options struct {
	// Schedule tunes the scheduler.
	Schedule schedule.Options
	// ReconnectWindow is how long workers have, after a failover or a disconnect, to reconnect and announce their
	// units before these are leased to other workers (C2). Default 2 s.
	ReconnectWindow time.Duration
	// Run is a unique ID of the term, so that its meter readings cannot be confused with another term's.
	Run string
	// Members lists, per gate, the files without which the gate rejects a sample, as patterns of path.Match.
	Members map[string][]string
	// Gates describes the gates' throughput.
	Gates GateLoad
	// StagingLimit bounds the bytes of a campaign's staged and leased samples. Default: DefaultStagingLimit.
	StagingLimit int64
	// Health tunes the detection of faulty workers.
	Health health.Options
	// Patience tunes the circuit breaker and the pausing of failing campaigns.
	Patience Patience
}

// Leader is a node's soft state for one term of leadership. It is not safe for concurrent use. Correctness does not
// depend on it: a new leader rebuilds it from the replicated state and from the workers that connect.
//
// Methods that take a state expect the newest that the node has applied.
type Leader struct {
	o        Options
	schedule *schedule.Schedule

	// sessions are the workers' connections by ID, and workers the same by worker name: each worker has one. slots is
	// their total number of slots.
	sessions map[string]*session
	workers  map[string]*session
	slots    int
	// gpuUsers maps the ID of each GPU to the first session that reported it.
	gpuUsers map[string]*session
	// away lists the workers that disconnected while holding leases, oldest first. absent has the reconnect deadline
	// of those that have not returned.
	away   []absence
	absent map[string]time.Time
	// idle are the sessions with unfilled capacity, longest waiting first.
	idle []*session

	campaignInfos map[string]*campaignInfo // by campaign
	places        map[schedule.Place]*place
	// window is when inherited reservations may be leased to any worker; zero after that.
	window time.Time
	// wanting are the generators of workers that got fewer leases than they requested since the last reservation.
	wanting map[string]bool

	// stagingFull holds the campaigns that have reached the staging limit.
	stagingFull map[string]bool
	delivered   Delivered

	// overBudget lists the campaigns that are about to be paused, because they do not fit their budgets.
	overBudget []string

	meters   meters
	breakers map[string]*breaker // by campaign
	// failures holds the last failed unit of each campaign.
	failures map[string]failure
	// steps has the campaigns whose step is in progress or has failed.
	steps map[string]stepStatus
	// kept counts each campaign's kept rejected samples, including those whose commit is in flight.
	kept map[string]state.Kept
	// outputs counts sessions by generator and declared output files. unfits holds, by campaign, why its generator
	// cannot serve it.
	outputs map[string]map[string]int
	unfits  map[string]string

	// machines distinguishes faulty workers from hard samples.
	machines *health.Machines
	// heard is a ring buffer of GPU readings that starts at index oldest.
	heard  []loop.Reading
	oldest int
	// holdsRestored means that the worker holds in state have been loaded into machines.
	holdsRestored bool

	// outlook is the cached forecast; nil if invalidated.
	outlook *outlook
	// warned is the last logged status of each endangered deadline.
	warned map[string]Keeping

	wants Wants
}

// failure is a unit that could not be made, and why.
type failure struct {
	unit    loop.Unit
	problem string
}

// New returns an empty Leader for a new term; Begin loads the state into it.
func New(o Options) *Leader {
	o.ReconnectWindow = cmp.Or(o.ReconnectWindow, 2*time.Second)
	o.StagingLimit = cmp.Or(o.StagingLimit, DefaultStagingLimit)
	o.Patience = o.Patience.OrDefault()
	return &Leader{
		o: o, schedule: schedule.New(o.Schedule),
		sessions: make(map[string]*session), workers: make(map[string]*session), gpuUsers: make(map[string]*session), absent: make(map[string]time.Time),
		campaignInfos: make(map[string]*campaignInfo), places: make(map[schedule.Place]*place), wanting: make(map[string]bool),
		stagingFull: make(map[string]bool), meters: newMeters(), breakers: make(map[string]*breaker), failures: make(map[string]failure), steps: make(map[string]stepStatus),
		kept:    make(map[string]state.Kept),
		outputs: make(map[string]map[string]int), unfits: make(map[string]string), machines: health.New(o.Health),
	}
}

// Wants are the actions that the caller should perform as soon as possible.
type Wants struct {
	// Hand: a waiting worker may get a lease now; see [Leader.Hand].
	Hand bool
	// Reserve: more may have to be reserved; see [Leader.Extensions].
	Reserve bool
	// Hold: changes to worker holds must be replicated; see [Leader.Holds].
	Hold bool
	// Plan, if not nil, is a problem to solve, which takes some milliseconds, and to pass to [Leader.Adopt].
	Plan *schedule.Problem
	// Notes are lines to log.
	Notes []Note
}

// Note is a structured log line.
type Note struct {
	Text string
	// Attributes are alternating keys and values.
	Attributes []any
}

// Wants returns and clears the pending actions. The caller calls it after each other method, or after a series.
func (l *Leader) Wants() Wants {
	for campaign := range l.stagingFull { // any event that ends a lease may have freed space
		l.limitStaging(campaign)
	}
	w := l.wants
	l.wants = Wants{}
	return w
}

func (l *Leader) note(text string, attributes ...any) {
	l.wants.Notes = append(l.wants.Notes, Note{text, attributes})
}

// Due returns when [Leader.Tick] must be called next; ok is false if no timer is pending.
func (l *Leader) Due() (due time.Time, ok bool) {
	due, ok = l.schedule.Due()
	earlier := func(at time.Time) {
		if !ok || at.Before(due) {
			due, ok = at, true
		}
	}
	if !l.window.IsZero() {
		earlier(l.window)
	}
	if len(l.away) > 0 {
		earlier(l.away[0].until)
	}
	if trial := l.machines.Due(); !trial.IsZero() {
		earlier(trial)
	}
	return due, ok
}

// Tick fires the due timers: it revokes expired leases and requeues the units of workers that did not reconnect. It
// returns the expired leases.
func (l *Leader) Tick(s *state.State, now time.Time) []schedule.Grant {
	expired := l.schedule.Expire(now)
	for _, g := range expired {
		l.note("lease expired", "worker", g.Worker, "unit", g.Lease.Unit.ID())
		if from := l.workers[g.Worker]; from != nil {
			l.chargeTime(s, from, g.Lease.Unit, now)
			delete(from.making, g.Lease.Unit)
			delete(from.judging, g.Lease.Unit) // no result will arrive
		}
	}
	for len(l.away) > 0 && !l.away[0].until.After(now) {
		if gone := l.away[0]; l.absent[gone.worker].Equal(gone.until) { // it has not reconnected since
			delete(l.absent, gone.worker)
			l.schedule.Leave(gone.worker, now)
		}
		l.away = l.away[1:]
	}
	if !l.window.IsZero() && !l.window.After(now) {
		l.window = time.Time{}
		l.release(s, now)
	}
	l.changed(l.machines.Tick(now))
	if p := l.schedule.Problem(now); p != nil {
		l.wants.Plan = p
	}
	l.wants.Hand = true
	return expired
}

// Adopt puts a plan into effect.
func (l *Leader) Adopt(p schedule.Plan, now time.Time) {
	l.schedule.Adopt(p, now)
	l.wants.Hand = true
}
