package schedule

import (
	"time"

	"hone/loop"
)

// index identifies a sample across attempts.
type index struct {
	place Place
	at    uint64
}

// poisoned is the set of samples given up as poison samples since a point in time.
type poisoned struct {
	since   time.Time
	samples map[index]bool
}

const (
	// poisonFails is the number of consecutive failures, the last as a single-sample unit, before a sample is given
	// up.
	poisonFails = 3
	// maxPoison limits the samples given up between two deliveries of a generator: if nothing succeeds, the samples
	// are not the cause. The limit also resets after Options.PoisonResetAfter, because at the end of a campaign only poison
	// samples remain and no delivery comes.
	maxPoison = 3
	// fewLeft is the remaining work below which small pieces do not crowd out other units.
	fewLeft = 64
)

// IsPoison reports whether a failing unit is a poison sample: a single sample that has exhausted its retries although
// its generator produces others. The caller rejects it, as a gate would.
func (s *Schedule) IsPoison(u loop.Unit, name string) bool {
	if u.Count != 1 {
		return false
	}
	var l *lease
	for _, with := range s.with(u, name) {
		if with.track.inFlightBy(u.First>>6, with.granted)>>(u.First&63)&1 != 0 { // not running elsewhere
			l = with
		}
	}
	if l == nil || l.fails+1 < poisonFails {
		return false
	}
	given, this := l.track.by.poisoned, index{l.track.place, u.First}
	if given == nil || s.now.Sub(given.since) >= s.o.PoisonResetAfter {
		given = &poisoned{since: s.now, samples: make(map[index]bool)}
		l.track.by.poisoned = given
	}
	if !given.samples[this] && len(given.samples) >= maxPoison {
		return false
	}
	given.samples[this] = true
	return true
}

// shouldBisect reports whether a small failing unit is worth bisecting to find the poison sample: other units have
// succeeded since it was leased, or few are left. Only one unit per generator is bisected at a time, so that the
// pieces do not crowd out healthy work.
func (s *Schedule) shouldBisect(l *lease) bool {
	g := l.track.by
	if f := g.bisecting; f.Count > 0 && s.waits(f) {
		return PlaceOf(f) == l.track.place && l.unit.First >= f.First && l.end() <= f.First+uint64(f.Count)
	}
	g.bisecting = loop.Unit{}
	if g.made > l.made || s.nearlyDone(g) {
		g.bisecting = l.unit
		return true
	}
	return false
}

// endBisection allows the next bisection once the poison sample is isolated, even if the caller does not give it up.
func (s *Schedule) endBisection(l *lease) {
	if l.unit.Count == 1 && l.fails+1 >= poisonFails && l.track.by != nil {
		l.track.by.bisecting = loop.Unit{}
	}
}

// waits reports whether any index of a unit is unfinished, at any attempt.
func (s *Schedule) waits(u loop.Unit) (is bool) {
	for _, t := range s.places[PlaceOf(u)] {
		eachRun(u.First, u.First+uint64(u.Count), t.known, func(_, _ uint64) { is = true })
	}
	return is
}

// nearlyDone reports whether at most fewLeft samples remain for a generator.
func (s *Schedule) nearlyDone(g *generator) bool {
	left := uint64(0)
	for _, tracks := range s.places { // a sum does not depend on the order
		for _, t := range tracks {
			if t.by == g {
				left += t.pending.n + t.paused.n + t.flying.n
			}
		}
		if left > fewLeft {
			return false
		}
	}
	return true
}
