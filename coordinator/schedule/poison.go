package schedule

import (
	"time"

	"hone/loop"
)

// A poison sample makes every unit that contains it fail, on any worker. Failed halves such a unit repeatedly (bisects
// it) until the sample is alone. This file decides when bisecting is worthwhile, and when to give the sample up.

// sampleID identifies a sample across attempts.
type sampleID struct {
	place Place
	index uint64
}

// poisoned is the set of samples given up as poison samples since a point in time.
type poisoned struct {
	since   time.Time
	samples map[sampleID]bool
}

const (
	// poisonFails is the number of consecutive failures, the last as a single-sample unit, before a sample is given
	// up.
	poisonFails = 3
	// maxPoison limits the samples given up between two deliveries of a generator: if nothing succeeds, the samples
	// are not the cause. The limit also resets after Options.PoisonResetAfter, because at the end of a campaign only
	// poison samples remain and no delivery comes.
	maxPoison = 3
	// fewRemaining is the remaining work below which small pieces do not crowd out other units.
	fewRemaining = 64
)

// IsPoison reports whether a failing unit is a poison sample: a single sample that has exhausted its retries although
// its generator produces others. The caller rejects it, as a gate would. name is the worker on which it has just
// failed. A true result counts against maxPoison.
func (s *Schedule) IsPoison(u loop.Unit, name string) bool {
	if u.Count != 1 {
		return false
	}

	var l *lease
	for _, candidate := range s.leasesOf(u, name) {
		if candidate.holds(u.First) { // not running elsewhere
			l = candidate
		}
	}

	if l == nil || l.fails+1 < poisonFails { // l.fails does not include this failure
		return false
	}

	// Give the sample up, unless too many have been given up recently (see maxPoison).
	set := l.track.gen.poisoned
	sample := sampleID{l.track.place, u.First}
	if set == nil || s.now.Sub(set.since) >= s.options.PoisonResetAfter {
		set = &poisoned{since: s.now, samples: make(map[sampleID]bool)}
		l.track.gen.poisoned = set
	}
	if !set.samples[sample] && len(set.samples) >= maxPoison {
		return false
	}

	set.samples[sample] = true
	return true
}

// shouldBisect reports whether a small failing unit is worth bisecting to find the poison sample: other units have
// succeeded since it was leased, or few are left. Only one unit per generator is bisected at a time, so that the
// pieces do not crowd out healthy work.
func (s *Schedule) shouldBisect(l *lease) bool {
	g := l.track.gen

	// While a bisection is under way, only the pieces of that unit are bisected further.
	if u := g.bisecting; u.Count > 0 && s.isUnfinished(u) {
		return PlaceOf(u) == l.track.place && l.unit.First >= u.First && l.end() <= u.First+uint64(u.Count)
	}

	g.bisecting = loop.Unit{}
	if g.delivered > l.deliveredAtGrant || s.nearlyDone(g) {
		g.bisecting = l.unit
		return true
	}
	return false
}

// endBisection allows the next bisection once the poison sample is isolated, even if the caller does not give it up.
func (s *Schedule) endBisection(l *lease) {
	if l.unit.Count == 1 && l.fails+1 >= poisonFails && l.track.isOffered() {
		l.track.gen.bisecting = loop.Unit{}
	}
}

// isUnfinished reports whether any index of a unit is unfinished, at any attempt.
func (s *Schedule) isUnfinished(u loop.Unit) (found bool) {
	for _, t := range s.tracks[PlaceOf(u)] {
		eachRun(u.First, u.First+uint64(u.Count), t.knownWord, func(_, _ uint64) { found = true })
	}
	return found
}

// nearlyDone reports whether at most fewRemaining samples remain for a generator.
func (s *Schedule) nearlyDone(g *generator) bool {
	remaining := uint64(0)
	for _, tracks := range s.tracks { // a sum does not depend on the order
		for _, t := range tracks {
			if t.gen == g {
				remaining += t.pending.n + t.paused.n + t.inFlight.n
			}
		}
		if remaining > fewRemaining {
			return false
		}
	}
	return true
}
