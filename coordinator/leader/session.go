package leader

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"hone/coordinator/health"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// Dispatch is pull-based. A worker requests units (RequestUnits), and gets at once what the schedule has for it. If
// part of the request is unfilled, its session waits in Leader.idle until Dispatch finds more work.
//
// Dispatch polls the waiting workers only while the schedule is Ready. After a poll in which each could take all that
// it requested, MarkPolled tells the schedule that polling is pointless until something changes or time passes.
// MarkSkipped undoes that when leaseLimit holds a worker back, because the schedule is not told when a limit rises.

// session is one connection of a worker.
type session struct {
	id     string
	worker loop.Worker
	since  time.Time
	// requested is the number of further units that the worker has requested, and initialRequest its request when it
	// held none, which caps a new worker until its first verdict. idle means that the session is in Leader.idle.
	requested, initialRequest int
	idle                      bool
	// isStopping means that the worker has cancelled its requests, as it does when it shuts down in order.
	isStopping bool
	// leased maps the worker's leased units to their lease times.
	leased map[loop.Unit]time.Time
	// kept are the units that could not be judged, which the worker keeps for redelivery, and since when; nil while
	// there are none.
	kept map[loop.Unit]time.Time
	// committed and rejected count the samples of its deliveries.
	committed, rejected uint64
	throughput          throughput
	// suspicions has the worker's status for each generator for which it is not healthy. lastRejection describes its
	// latest rejected sample.
	suspicions    []health.Change
	lastRejection string
	// gpus is the worker's latest GPU telemetry, and lastReading is when a reading was last stored.
	gpus        []loop.Card
	lastReading time.Time
	// steered is an operator's decision about the worker.
	steered state.SteeredWorker
	// judging are its units at the gates; hasVerdict means that at least one has been through them.
	judging    map[loop.Unit]bool
	hasVerdict bool
	// loading is how many milliseconds its generators have taken to load.
	loading  int64
	disk     diskWait
	slotTime loop.SlotTime
}

// absence is a disconnected worker and the time until which it keeps its leases, and does not count as lost.
type absence struct {
	worker string
	until  time.Time
	// preemptible means that its pool expects preemptions.
	preemptible bool
}

// Assignment is a set of new leases for a worker.
type Assignment struct {
	Worker string
	Leases []loop.Lease
}

// Join registers a session, replacing the worker's previous one. The units that the worker announces are leased to it,
// except those settled in state: the worker learns of these when it delivers them.
func (l *Leader) Join(s *state.State, id string, w loop.Worker, now time.Time) {
	isSettled := func(u loop.Unit) bool { return s.ClassifyUnit(u).Fresh == 0 }
	w.Holds = slices.DeleteFunc(slices.Clone(w.Holds), isSettled)
	l.countOutputs(s, &w, 1) // before ending the old session, which declared the same outputs
	if old := l.workers[w.Name]; old != nil {
		l.endSession(s, old, now)
	}

	joined := &session{
		id:      id,
		worker:  w,
		since:   now,
		leased:  make(map[loop.Unit]time.Time),
		judging: make(map[loop.Unit]bool),
	}
	l.sessions[id] = joined
	l.workers[w.Name] = joined
	l.slots += w.Slots
	delete(l.reconnectBy, w.Name)
	l.forgetLoss(w.Name)
	l.recheckCampaigns(s, &w)
	l.schedule.Join(w, now)
	l.restoreStatus(joined)
	joined.steered = s.SteeredWorker(w.Name)
	l.wants.Dispatch = true
}

// Leave ends a session and returns its worker's name; ok is false if it had already ended. The worker's units are
// requeued after the reconnect window. It then counts as lost, unless it left in order.
func (l *Leader) Leave(s *state.State, id string, now time.Time) (worker string, ok bool) {
	sess := l.sessions[id]
	if sess == nil {
		return "", false
	}

	l.endSession(s, sess, now)
	hasUnits := l.schedule.HasUndelivered(sess.worker.Name)
	if !hasUnits {
		l.schedule.Leave(sess.worker.Name, now)
		l.wants.Dispatch = true
	}

	wasExpected := sess.isStopping || sess.steered.Blocks(sess.worker.Process) // a user has held or drained it
	if hasUnits || !wasExpected {
		entry := absence{sess.worker.Name, now.Add(l.options.ReconnectWindow), sess.worker.Pool.Preemptions > 0}
		l.disconnected = append(l.disconnected, entry)
		l.reconnectBy[entry.worker] = entry.until
	}
	return sess.worker.Name, true
}

// endSession removes a session and charges for the units that its worker may have started: one per slot.
func (l *Leader) endSession(s *state.State, sess *session, now time.Time) {
	oldestFirst := slices.SortedFunc(maps.Keys(sess.leased), func(a, b loop.Unit) int {
		return cmp.Or(sess.leased[a].Compare(sess.leased[b]), cmp.Compare(a.ID(), b.ID()))
	})
	for _, u := range lists.Head(oldestFirst, sess.worker.Slots) {
		l.chargeUndelivered(s, sess, u, now)
	}

	l.health.Leave(sess.worker.Name)
	delete(l.sessions, sess.id)
	delete(l.workers, sess.worker.Name)
	l.releaseGPUs(sess, nil /* kept */)
	l.slots -= sess.worker.Slots
	l.countOutputs(s, &sess.worker, -1)
	l.recheckCampaigns(s, &sess.worker)
}

// RequestUnits records a worker's request for free more units; 0 cancels its outstanding requests. It returns the
// leases granted immediately; ok is false if the session has ended.
func (l *Leader) RequestUnits(id string, free int, now time.Time) (out Assignment, ok bool) {
	sess := l.sessions[id]
	if sess == nil {
		return Assignment{}, false
	}

	out.Worker = sess.worker.Name
	sess.isStopping = free == 0
	if sess.isStopping {
		sess.requested = 0
		return out, true
	}

	sess.requested += free
	if len(sess.leased)+len(sess.judging) == 0 {
		sess.initialRequest = sess.requested
	}
	out.Leases = l.grantLeases(sess, now)
	return out, true
}

// grantLeases grants a session the leases available now, and adds it to the idle list if it has capacity left.
func (l *Leader) grantLeases(sess *session, now time.Time) []loop.Lease {
	limit := l.leaseLimit(sess)
	// The plan divides the workers among the generators. Lease nothing while it is pending: the worker might load one
	// model, and have to switch at once.
	if l.schedule.PlanPending(now) {
		limit = 0
	}

	if limit < sess.requested {
		l.schedule.MarkSkipped()
	}

	leases := l.schedule.Next(sess.worker.Name, limit, now)
	sess.requested -= len(leases)

	// A worker that got fewer leases than it may have is starved: more indices may have to be reserved.
	if limit > len(leases) {
		l.wants.Reserve = true
		for _, g := range sess.worker.Generators {
			l.starvedGenerators[g.Name] = true
		}
	}

	l.recordLeases(sess, leases, now)
	if sess.requested > 0 && !sess.idle {
		sess.idle = true
		// Dispatch does not prune the idle list while there is nothing to lease, so drop ended sessions here.
		if len(l.idle) > 2*len(l.sessions) {
			l.idle = slices.DeleteFunc(l.idle, func(s *session) bool { return l.sessions[s.id] != s })
		}
		l.idle = append(l.idle, sess)
	}
	return leases
}

// recordLeases adds new leases to a session, and updates the reservations and staging limits that they draw on.
func (l *Leader) recordLeases(sess *session, leases []loop.Lease, now time.Time) {
	var lastPlace schedule.Place
	for _, lease := range leases {
		sess.leased[lease.Unit] = now
		if straggler := l.Straggler(lease.Unit, sess.worker.Name); straggler != "" {
			l.logLine("speculative execution: a straggler's unit was leased to a second worker",
				"unit", lease.Unit.ID(), "worker", sess.worker.Name, "late", straggler)
		}

		// Consecutive leases usually share a place, which is then checked once.
		if next := schedule.PlaceOf(lease.Unit); next != lastPlace {
			lastPlace = next
			l.wants.Reserve = l.wants.Reserve || l.nextReservation(lastPlace) > 0
			l.limitStaging(lastPlace.Campaign)
		}
	}
}

// Dispatch leases the available work to the waiting workers.
func (l *Leader) Dispatch(now time.Time) (out []Assignment) {
	// grantLeases puts the sessions that are still unfilled back on the idle list.
	waiting := l.idle
	l.idle = nil

	limited := false // some worker may not take all that it has requested: see leaseLimit
	for i, sess := range waiting {
		if !l.schedule.Ready() || l.schedule.PlanPending(now) {
			l.idle = append(l.idle, waiting[i:]...)
			return out
		}

		sess.idle = false
		if l.sessions[sess.id] != sess || sess.requested == 0 {
			continue
		}
		limited = limited || l.leaseLimit(sess) < sess.requested
		if leases := l.grantLeases(sess, now); len(leases) > 0 {
			out = append(out, Assignment{sess.worker.Name, leases})
		}
	}

	// If every waiting worker could take all that it asked for, polling again is pointless until something changes.
	if !limited {
		l.schedule.MarkPolled()
	}
	return out
}

// Straggler returns the straggler whose unit the worker is executing speculatively, or "" for a normal lease.
func (l *Leader) Straggler(u loop.Unit, worker string) string {
	return l.schedule.Straggler(u, worker)
}

// Uploading records that a worker is uploading finished work, which extends its leases.
func (l *Leader) Uploading(worker string, now time.Time) { l.schedule.Uploading(worker, now) }

// Worker is the status of a connected worker.
type Worker struct {
	loop.Worker
	Since time.Time
	// LeasedUnits is the number of its leased units, some of which may be finished.
	LeasedUnits int
	// Committed and Rejected count the samples of its deliveries, and Loading the
	// milliseconds that its generators took to load.
	Committed, Rejected uint64
	Loading             int64
	// GPUs may be empty. LacksMemoryFor lists the generators for which it has too little memory.
	GPUs           []loop.Card
	LacksMemoryFor []string
	SlotTime       loop.SlotTime
	// FullDisk names the full disk for which it waits, if any.
	FullDisk string
	// Health is its worst status over all generators, empty if it is healthy, and HealthReason the evidence for it.
	// HealthSince is when it got that status, and Until when an automatically held worker is put on probation.
	Health, HealthReason string
	HealthSince, Until   time.Time

	throughput throughput
}

// Workers returns the connected workers, sorted by name.
func (l *Leader) Workers() []Worker {
	out := make([]Worker, 0, len(l.workers))
	for w := range l.EachWorker() {
		out = append(out, *w)
	}
	lists.SortBy(out, func(w Worker) string { return w.Name })
	return out
}

// EachWorker yields the connected workers in no particular order. Each is valid only until the next is yielded.
func (l *Leader) EachWorker() iter.Seq[*Worker] {
	return func(yield func(*Worker) bool) {
		var w Worker
		for _, s := range l.workers {
			s.describe(&w)
			if !yield(&w) {
				return
			}
		}
	}
}

// Worker returns a worker, and whether it is connected.
func (l *Leader) Worker(name string) (w Worker, connected bool) {
	s := l.workers[name]
	if s != nil {
		s.describe(&w)
	}
	return w, s != nil
}

// LoadedGenerators returns the generators that a worker is planned to have in memory, most recently used first.
func (l *Leader) LoadedGenerators(worker string) []loop.Generator {
	return l.schedule.LoadedGenerators(worker)
}

// describe fills w with the session's status. An operator's decision overrides the detected health.
func (s *session) describe(w *Worker) {
	*w = Worker{
		Worker:      s.worker,
		Since:       s.since,
		LeasedUnits: len(s.leased),
		Committed:   s.committed,
		Rejected:    s.rejected,
		Loading:     s.loading,
		GPUs:        s.gpus,
		SlotTime:    s.slotTime,
		FullDisk:    s.fullDisk(),
		throughput:  s.throughput,
	}

	for _, g := range s.worker.Generators {
		if s.lacksMemory(g.Name) {
			w.LacksMemoryFor = append(w.LacksMemoryFor, g.Name)
		}
	}

	worst := health.Healthy
	for _, suspicion := range s.suspicions {
		if suspicion.Status > worst {
			worst = suspicion.Status
			w.Health = suspicion.Status.String()
			w.HealthReason = suspicion.Reason
			w.HealthSince = suspicion.At
			w.Until = suspicion.Until
			if suspicion.Reason != "" && s.lastRejection != "" {
				w.HealthReason += ", " + s.lastRejection
			}
		}
	}

	if steered := &s.steered; steered.Blocks(s.worker.Process) {
		w.Health = steered.To.String()
		w.HealthReason = strings.Trim(steered.Author+": "+steered.Reason, ": ")
		w.HealthSince = time.UnixMicro(steered.At)
		w.Until = time.Time{}
	}
}

// hasWorkerFor reports whether a worker that is connected, and not held, has the generator.
func (l *Leader) hasWorkerFor(generator string) bool {
	if len(l.sessionsByOutputs[generator]) == 0 { // no session has it
		return false
	}
	for _, s := range l.sessions {
		if !s.steered.Blocks(s.worker.Process) && l.schedule.Eligible(s.worker.Name, generator) &&
			hasGenerator(&s.worker, generator) {
			return true
		}
	}
	return false
}

// hasGenerator reports whether a worker has any version of a generator.
func hasGenerator(w *loop.Worker, name string) bool {
	return slices.ContainsFunc(w.Generators, func(g loop.Generator) bool { return g.Name == name })
}

// RecordSlotTime records a worker's account of its time.
func (l *Leader) RecordSlotTime(session string, total loop.SlotTime) {
	if sess := l.sessions[session]; sess != nil {
		sess.slotTime = total
	}
}
