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
	// Timeouts tunes the circuit breaker and the pausing of failing campaigns.
	Timeouts Timeouts
}

// Leader is a node's soft state for one term of leadership. It is not safe for concurrent use. Correctness does not
// depend on it: a new leader rebuilds it from the replicated state and from the workers that connect.
//
// Methods that take a state expect the newest that the node has applied.
type Leader struct {
	options  Options
	schedule *schedule.Schedule

	// sessions are the workers' connections by ID, and workers the same by worker name: each worker has one. slots is
	// their total number of slots.
	sessions map[string]*session
	workers  map[string]*session
	slots    int
	// gpuUsers maps the ID of each GPU to the first session that reported it.
	gpuUsers map[string]*session
	// disconnected lists the workers that disconnected unexpectedly or with leases, oldest first. reconnectBy has the
	// deadline of those that have not returned.
	disconnected []absence
	reconnectBy  map[string]time.Time
	// lost are those that did not return in time, oldest first.
	lost []LostWorker
	// idle are the sessions with unfilled capacity, longest waiting first.
	idle []*session

	campaignInfos map[string]*campaignInfo // by campaign
	places        map[schedule.Place]*place
	// Indices that an earlier leader reserved are inherited: its workers may still hold them. inheritUntil is when
	// those that no worker has announced may be leased to any worker; zero after that.
	inheritUntil time.Time
	// starvedGenerators are the generators of workers that got fewer leases than they requested since the last
	// reservation.
	starvedGenerators map[string]bool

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
	// keptRejections counts each campaign's kept rejected samples, including those whose commit is in flight.
	keptRejections map[string]state.Kept
	// sessionsByOutputs counts sessions by generator and declared output files. unfitReasons holds, by campaign, why
	// its generator cannot serve it.
	sessionsByOutputs map[string]map[string]int
	unfitReasons      map[string]string

	// health distinguishes faulty workers from hard samples.
	health *health.Tracker
	// gpuReadings is a ring buffer of the workers' GPU telemetry, which starts at index oldestReading.
	gpuReadings   []loop.Reading
	oldestReading int
	// holdsRestored means that the worker holds in state have been loaded into health.
	holdsRestored bool

	// outlook is the cached forecast; nil if invalidated.
	outlook *outlook
	// loggedDeadlines is the last logged status of each endangered deadline.
	loggedDeadlines map[string]DeadlineState

	// wants collects the actions that TakeActions returns next.
	wants PendingActions
}

// failure is a unit that could not be made, and why.
type failure struct {
	unit    loop.Unit
	problem string
	// loading means that the unit has not failed, but waits for a gate to load its references.
	loading bool
}

// New returns an empty Leader for a new term; Begin loads the state into it.
func New(o Options) *Leader {
	o.ReconnectWindow = cmp.Or(o.ReconnectWindow, 2*time.Second)
	o.StagingLimit = cmp.Or(o.StagingLimit, DefaultStagingLimit)
	o.Timeouts = o.Timeouts.OrDefault()
	return &Leader{
		options:           o,
		schedule:          schedule.New(o.Schedule),
		sessions:          make(map[string]*session),
		workers:           make(map[string]*session),
		gpuUsers:          make(map[string]*session),
		reconnectBy:       make(map[string]time.Time),
		campaignInfos:     make(map[string]*campaignInfo),
		places:            make(map[schedule.Place]*place),
		starvedGenerators: make(map[string]bool),
		stagingFull:       make(map[string]bool),
		meters:            newMeters(),
		breakers:          make(map[string]*breaker),
		failures:          make(map[string]failure),
		steps:             make(map[string]stepStatus),
		keptRejections:    make(map[string]state.Kept),
		sessionsByOutputs: make(map[string]map[string]int),
		unfitReasons:      make(map[string]string),
		loggedDeadlines:   make(map[string]DeadlineState),
		health:            health.New(o.Health),
	}
}

// isStopped reports whether a campaign is paused or closed.
func isStopped(s *state.State, campaign string) bool {
	steered, _ := s.Steered(campaign)
	return steered.To == state.Paused || steered.To == state.Closed
}

// PendingActions are the actions that the caller should perform as soon as possible.
type PendingActions struct {
	// Dispatch: a waiting worker may get a lease now; see [Leader.Dispatch].
	Dispatch bool
	// Reserve: more may have to be reserved; see [Leader.Extensions].
	Reserve bool
	// ReplicateHolds: changes to worker holds must be replicated; see [Leader.HoldCommands].
	ReplicateHolds bool
	// Plan, if not nil, is a problem to solve, which takes some milliseconds, and to pass to [Leader.ApplyPlan].
	Plan *schedule.Problem
	// LogLines are lines to log.
	LogLines []LogLine
}

// LogLine is a structured log line.
type LogLine struct {
	Text string
	// Attributes are alternating keys and values.
	Attributes []any
}

// TakeActions returns and clears the pending actions. The caller calls it after each other method, or after a series.
func (l *Leader) TakeActions() PendingActions {
	for campaign := range l.stagingFull { // any event that ends a lease may have freed space
		l.limitStaging(campaign)
	}
	actions := l.wants
	l.wants = PendingActions{}
	return actions
}

func (l *Leader) logLine(text string, attributes ...any) {
	l.wants.LogLines = append(l.wants.LogLines, LogLine{text, attributes})
}

// NextTick returns when [Leader.Tick] must be called next; ok is false if no timer is pending.
func (l *Leader) NextTick() (due time.Time, ok bool) {
	due, ok = l.schedule.NextEvent()
	consider := func(at time.Time) {
		if !ok || at.Before(due) {
			due = at
			ok = true
		}
	}
	if !l.inheritUntil.IsZero() {
		consider(l.inheritUntil)
	}
	if len(l.disconnected) > 0 {
		consider(l.disconnected[0].until)
	}
	if probation := l.health.NextTick(); !probation.IsZero() {
		consider(probation)
	}
	return due, ok
}

// Tick fires the due timers: it revokes expired leases and requeues the units of workers that did not reconnect. It
// returns the expired leases.
func (l *Leader) Tick(s *state.State, now time.Time) []schedule.Grant {
	expired := l.schedule.Expire(now)
	for _, g := range expired {
		l.logLine("lease expired", "worker", g.Worker, "unit", g.Lease.Unit.ID())
		if sess := l.workers[g.Worker]; sess != nil {
			l.chargeUndelivered(s, sess, g.Lease.Unit, now)
			delete(sess.leased, g.Lease.Unit)
			delete(sess.judging, g.Lease.Unit) // no result will arrive
		}
	}

	// Give up on the workers whose reconnect window has ended. An entry is outdated if its worker has reconnected
	// since: reconnectBy then has no deadline for it, or a later one.
	for len(l.disconnected) > 0 && !l.disconnected[0].until.After(now) {
		if entry := l.disconnected[0]; l.reconnectBy[entry.worker].Equal(entry.until) {
			delete(l.reconnectBy, entry.worker)
			l.schedule.Leave(entry.worker, now)
			l.recordLoss(entry, now)
		}
		l.disconnected = l.disconnected[1:]
	}

	if !l.inheritUntil.IsZero() && !l.inheritUntil.After(now) {
		l.inheritUntil = time.Time{}
		l.offerInherited(s, now)
	}

	l.applyHealthChanges(l.health.Tick(now))
	if p := l.schedule.Problem(now); p != nil {
		l.wants.Plan = p
	}
	l.wants.Dispatch = true
	return expired
}

// ApplyPlan puts a plan into effect.
func (l *Leader) ApplyPlan(p schedule.Plan, now time.Time) {
	l.schedule.ApplyPlan(p, now)
	l.wants.Dispatch = true
}
