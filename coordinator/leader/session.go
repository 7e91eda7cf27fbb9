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
	"hone/loop"
)

// session is one connection of a worker.
type session struct {
	id     string
	worker loop.Worker
	since  time.Time
	// free is the number of further units that the worker has requested, and most its request when it held none. waits
	// means that the session is in Leader.idle.
	free, most int
	waits      bool
	// making maps the worker's leased units to their lease times.
	making map[loop.Unit]time.Time
	// kept are the units that could not be judged, and since when; nil while there are none.
	kept map[loop.Unit]time.Time
	// committed and rejected count the samples of its deliveries.
	committed, rejected uint64
	throughput          throughput
	// doubts are the generators for which the worker is suspect; last describes its latest rejection.
	doubts []health.Change
	last   string
	// cards is the worker's latest GPU telemetry, and read is when a reading was last stored.
	cards []loop.Card
	read  time.Time
	// steered is an operator's decision about the worker.
	steered state.SteeredWorker
	// judging are its units at the gates; known means that at least one has been through them.
	judging map[loop.Unit]bool
	known   bool
	// loading is how many milliseconds its generators have taken to load.
	loading int64
}

// absence is a disconnected worker and the time until which it keeps its leases.
type absence struct {
	worker string
	until  time.Time
}

// Handout is a set of new leases for a worker.
type Handout struct {
	Worker string
	Leases []loop.Lease
}

// Join registers a session, replacing the worker's previous one. The units that the worker announces are leased to it,
// except those settled in state: the worker learns of these when it delivers them.
func (l *Leader) Join(s *state.State, id string, w loop.Worker, now time.Time) {
	w.Holds = slices.DeleteFunc(slices.Clone(w.Holds), func(u loop.Unit) bool { return s.JudgeUnit(u).Fresh == 0 })
	l.countOutputs(s, &w, 1) // before ending the old session, which declared the same outputs
	if old := l.workers[w.Name]; old != nil {
		l.end(s, old, now)
	}
	joined := &session{id: id, worker: w, since: now, making: make(map[loop.Unit]time.Time), judging: make(map[loop.Unit]bool)}
	l.sessions[id], l.workers[w.Name] = joined, joined
	l.slots += w.Slots
	delete(l.absent, w.Name)
	l.review(s, &w)
	l.schedule.Join(w, now)
	l.restoreStatus(joined)
	joined.steered = s.SteeredWorker(w.Name)
	l.wants.Hand = true
}

// Leave ends a session and returns its worker's name; ok is false if it had already ended. The worker's units are
// requeued after the reconnect window.
func (l *Leader) Leave(s *state.State, id string, now time.Time) (worker string, ok bool) {
	from := l.sessions[id]
	if from == nil {
		return "", false
	}
	l.end(s, from, now)
	if l.schedule.Makes(from.worker.Name) {
		gone := absence{from.worker.Name, now.Add(l.o.ReconnectWindow)}
		l.away, l.absent[gone.worker] = append(l.away, gone), gone.until
	} else {
		l.schedule.Leave(from.worker.Name, now)
		l.wants.Hand = true
	}
	return from.worker.Name, true
}

// end removes a session and charges for the units that its worker may have started: one per slot.
func (l *Leader) end(s *state.State, from *session, now time.Time) {
	units := slices.SortedFunc(maps.Keys(from.making), func(a, b loop.Unit) int {
		return cmp.Or(from.making[a].Compare(from.making[b]), cmp.Compare(a.ID(), b.ID()))
	})
	for _, u := range units[:min(len(units), from.worker.Slots)] {
		l.chargeTime(s, from, u, now)
	}
	l.machines.Left(from.worker.Name)
	delete(l.sessions, from.id)
	delete(l.workers, from.worker.Name)
	l.releaseGPUs(from, nil)
	l.slots -= from.worker.Slots
	l.countOutputs(s, &from.worker, -1)
	l.review(s, &from.worker)
}

// Ask records a worker's request for free more units; 0 cancels its outstanding requests. It returns the leases
// granted immediately; ok is false if the session has ended.
func (l *Leader) Ask(id string, free int, now time.Time) (out Handout, ok bool) {
	from := l.sessions[id]
	if from == nil {
		return Handout{}, false
	}
	out.Worker = from.worker.Name
	if from.free += free; free == 0 {
		from.free = 0
	} else {
		if len(from.making)+len(from.judging) == 0 {
			from.most = from.free
		}
		out.Leases = l.serve(from, now)
	}
	return out, true
}

// serve grants a session the leases available now, and adds it to the idle list if it has capacity left.
func (l *Leader) serve(to *session, now time.Time) []loop.Lease {
	room := l.leaseLimit(to)
	if l.schedule.Plans(now) {
		room = 0
	}
	if room < to.free { // this limit can change without the schedule's knowledge
		l.schedule.Unasked()
	}
	leases := l.schedule.Next(to.worker.Name, room, now)
	to.free -= len(leases)
	low := room > len(leases)
	if low {
		for _, g := range to.worker.Generators {
			l.wanting[g.Name] = true
		}
	}
	var at schedule.Place
	for _, lease := range leases {
		to.making[lease.Unit] = now
		if late := l.Overtakes(lease.Unit, to.worker.Name); late != "" {
			l.note("speculative execution: a straggler's unit was leased to a second worker", "unit", lease.Unit.ID(), "worker", to.worker.Name, "late", late)
		}
		delete(l.meters.charged, workerUnit{to.worker.Name, lease.Unit}) // regenerating it is charged anew
		if next := schedule.PlaceOf(lease.Unit); next != at {
			at = next
			low = low || l.extends(at) > 0
			l.limitStaging(at.Campaign)
		}
	}
	l.wants.Reserve = l.wants.Reserve || low
	if to.free > 0 && !to.waits {
		to.waits = true
		// Hand does not prune the idle list while there is nothing to lease, so drop ended sessions here.
		if len(l.idle) > 2*len(l.sessions) {
			l.idle = slices.DeleteFunc(l.idle, func(s *session) bool { return l.sessions[s.id] != s })
		}
		l.idle = append(l.idle, to)
	}
	return leases
}

// Hand leases the available work to the waiting workers.
func (l *Leader) Hand(now time.Time) (out []Handout) {
	waiting, limited := l.idle, false
	l.idle = nil
	for i, to := range waiting {
		if !l.schedule.Ready() || l.schedule.Plans(now) {
			l.idle = append(l.idle, waiting[i:]...)
			return out
		}
		if to.waits = false; l.sessions[to.id] != to || to.free == 0 {
			continue
		}
		limited = limited || l.leaseLimit(to) < to.free
		if leases := l.serve(to, now); len(leases) > 0 {
			out = append(out, Handout{to.worker.Name, leases})
		}
	}
	if !limited {
		l.schedule.Asked()
	}
	return out
}

// Overtakes returns the straggler whose unit the worker is executing speculatively, or "" for a normal lease.
func (l *Leader) Overtakes(u loop.Unit, worker string) string {
	return l.schedule.Overtakes(u, worker)
}

// Brings records that a worker is uploading finished work, which extends its leases.
func (l *Leader) Brings(worker string, now time.Time) { l.schedule.Brings(worker, now) }

// Worker is the status of a connected worker.
type Worker struct {
	loop.Worker
	Since time.Time
	// Making is the number of its leased units, some of which may be finished.
	Making int
	// Committed and Rejected count the samples of its deliveries, and Loading the
	// milliseconds that its generators took to load.
	Committed, Rejected uint64
	Loading             int64
	// Cards are its GPUs, if any, and Lacks the generators for which it has too little memory.
	Cards []loop.Card
	Lacks []string
	// Standing is its worst health status over all generators, empty if it is healthy, and Why the evidence for it.
	// StandsSince is when it got that status, and Until when an automatically held worker is put on probation.
	Standing, Why      string
	StandsSince, Until time.Time

	throughput throughput
}

// Workers returns the connected workers, sorted by name.
func (l *Leader) Workers() []Worker {
	out := make([]Worker, 0, len(l.workers))
	for w := range l.EachWorker() {
		out = append(out, *w)
	}
	slices.SortFunc(out, func(a, b Worker) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// EachWorker yields the connected workers in no particular order. Each is valid only until the next is yielded.
func (l *Leader) EachWorker() iter.Seq[*Worker] {
	return func(yield func(*Worker) bool) {
		var w Worker
		for _, s := range l.workers {
			if s.describe(&w); !yield(&w) {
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

func (s *session) describe(w *Worker) {
	*w = Worker{Worker: s.worker, Since: s.since, Making: len(s.making), Committed: s.committed, Rejected: s.rejected, Loading: s.loading, Cards: s.cards,
		throughput: s.throughput}
	for _, g := range s.worker.Generators {
		if s.lacks(g.Name) {
			w.Lacks = append(w.Lacks, g.Name)
		}
	}
	worst := health.Sound
	for _, d := range s.doubts {
		if d.Standing > worst {
			worst = d.Standing
			w.Standing, w.Why, w.StandsSince, w.Until = d.Standing.String(), d.Why, d.At, d.Until
			if d.Why != "" && s.last != "" {
				w.Why += ", " + s.last
			}
		}
	}
	if by := &s.steered; by.Bars(s.worker.Process) {
		w.Standing, w.Why = by.To.String(), strings.Trim(by.Author+": "+by.Reason, ": ")
		w.StandsSince, w.Until = time.UnixMicro(by.At), time.Time{}
	}
}

// has reports whether a worker that is connected, and not held, has the generator.
func (l *Leader) has(generator string) bool {
	if len(l.outputs[generator]) == 0 { // no session has it
		return false
	}
	for _, s := range l.sessions {
		if !s.steered.Bars(s.worker.Process) && l.schedule.Serves(s.worker.Name, generator) && slices.ContainsFunc(s.worker.Generators, func(g loop.Generator) bool { return g.Name == generator }) {
			return true
		}
	}
	return false
}
