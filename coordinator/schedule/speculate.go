package schedule

import (
	"math"
	"slices"
	"time"

	"hone/internal/fault"
	"hone/loop"
)

// speculate implements speculative execution. It leases w samples that a straggler is late with or has not started,
// from a campaign with no pending samples, split evenly over the idle workers. The first delivery wins, because state
// accepts each sample name once (C10). A sample is leased to at most two workers, and the original lease is not
// revoked. If than is not nil, w has other work of that campaign, and only overdue units of campaigns ordered before
// it qualify.
func (s *Schedule) speculate(w *worker, than *claim) *lease {
	if fault.Planted("wait for ever for who is slow") {
		return nil
	}
	c := s.viewFleet()
	if than != nil {
		for _, i := range c.rushing {
			if of := &c.lagging[i]; w.can.has(of.by) && (!of.loads || w.ready(of.by)) {
				if l := s.speculateOn(w, of, than); l != nil {
					return l
				}
			}
		}
		return nil
	}
	for i := range c.lagging {
		of := &c.lagging[i]
		if !w.can.has(of.by) || of.loads && !w.ready(of.by) && len(c.makers[of.making])+c.waits(of.by).ready > 0 {
			continue
		}
		if l := s.speculateOn(w, of, nil); l != nil {
			return l
		}
	}
	return nil
}

// speculateOn is speculate for one generator and its settings.
func (s *Schedule) speculateOn(w *worker, of *lagging, than *claim) *lease {
	all := &of.late
	if than != nil {
		all = &of.overdue
	}
	for len(*all) > 0 && ((*all)[0].over() || (*all)[0].lease.overtaken || (*all)[0].lease.straggler != "") {
		*all = (*all)[1:] // no worker can use this entry
	}
	each, ok := s.each(w, of.making)
	if !ok || len(*all) == 0 {
		return nil
	}
	c := &s.fleetView
	helpers := max(1, c.waits(of.by).slots)
	least := max(uint64(math.Ceil(leastPiece/each)), w.least(of.by))
	if than != nil { // the helpers have other work too
		helpers = max(1, len(c.makers[of.making]))
		least = max(least, uint64(math.Ceil(leastHelp/each)))
	}
	begins := s.busy(w) + time.Duration(s.loading(w, of.by)*float64(time.Millisecond))
	ends := func(samples uint64) time.Duration {
		mine := begins + time.Duration(each*float64(samples)*float64(time.Millisecond))
		return mine + max(mine/4, worthwhile)
	}
	tries := 0
	for _, late := range (*all)[:min(len(*all), 64)] {
		l, left := late.lease, late.left-s.now.Sub(c.at)
		if ends(least) >= left || tries == 8 {
			break // later entries finish even sooner
		}
		t := l.track
		if late.over() || l.worker == w || l.worker.uploadingUntil.After(s.now) || l.overtaken || l.kept || l.straggler != "" || t.claim.waiting > 0 ||
			!w.has(t) || t.claim.suspended() || than != nil && !t.claim.before(than) {
			continue
		}
		tries++
		open, first := uint64(0), uint64(0)
		eachRun(l.unit.First, l.end(), func(i uint64) uint64 { return t.inFlightBy(i, l.granted) }, func(from, to uint64) {
			if open == 0 {
				first = from
			}
			open += to - from
		})
		l.overtaken = open == 0
		if open == 0 || slices.ContainsFunc(w.leases, func(own *lease) bool { return own.track == t && own.unit.First < l.end() && l.unit.First < own.end() }) {
			continue // nothing is left, or w holds an overlapping lease
		}
		piece := min(open, max(least, (open+uint64(helpers)-1)/uint64(helpers)))
		if ends(piece) >= left {
			continue
		}
		_, end, _ := t.flying.next(first, l.end(), piece)
		for i := first; i < end; i++ {
			if t.inFlightBy(i>>6, l.granted)>>(i&63)&1 == 0 {
				end = i
			}
		}
		backup := s.grant(w, t, first, end, l.fails)
		backup.straggler = l.name
		return backup
	}
	return nil
}

// maybeSpeculate grants w a speculative lease if that is better than serving q, which is nil if there is no other
// work. It also schedules the next poll of idle workers.
func (s *Schedule) maybeSpeculate(w *worker, q *queue) *lease {
	if s.o.Unhurried {
		return nil
	}
	if q != nil {
		if len(s.claims) == 1 || !s.ending || len(s.viewFleet().rushing) == 0 {
			return nil
		}
		return s.speculate(w, q.track.claim)
	}
	l := s.speculate(w, nil)
	if l == nil && s.fleetView.busy {
		s.wakeAt(s.now.Add(max(pollAfter, time.Duration(len(s.joined))*pollPerWorker)))
	}
	return l
}

// busy estimates how long a worker needs to finish its leases.
func (s *Schedule) busy(w *worker) (left time.Duration) {
	for _, l := range w.leases {
		if each, ok := s.each(w, l.track.making); ok {
			takes := time.Duration(each * float64(l.unit.Count) * float64(time.Millisecond))
			if !l.begun.IsZero() {
				takes = max(0, takes-s.now.Sub(l.begun))
			}
			left += takes
		}
	}
	return left / time.Duration(w.slots)
}

const (
	// leastHelp is the minimum duration of a speculative unit, in milliseconds, for a worker that has other work.
	leastHelp = 5000
	// worthwhile is the minimum time that speculative execution must save.
	worthwhile = time.Second / 2
	// pollAfter is the minimum interval between polls of idle workers while others are busy. The interval grows by
	// pollPerWorker for each worker, because a poll visits all of them.
	pollAfter     = 250 * time.Millisecond
	pollPerWorker = 200 * time.Microsecond
)

// Overtakes returns the straggler whose unit the worker is executing speculatively, or "" for a normal lease.
func (s *Schedule) Overtakes(u loop.Unit, worker string) string {
	for _, l := range s.with(u, worker) {
		return l.straggler
	}
	return ""
}
