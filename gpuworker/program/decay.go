package program

import (
	"math"
	"slices"
	"sync"
	"time"
)

// This file replaces a process that has decayed: it keeps answering, but the gates reject all its samples, although
// they accepted its earlier ones. A model whose state has become NaN does that.
//
// A run of scenarios that always fail looks the same, and a new process does not help there. So these restarts have a
// budget of time, until the retries in a young process show that they help.

const (
	// minDecayed is the least number of consecutive rejections that counts as decay.
	minDecayed = 8
	// maxDecayChance is the highest probability of so many rejections, at the process's earlier rate.
	maxDecayChance = 1e-6
	// The budget is the greater of freeRestartTime and freeRestarts, plus restartShare of the generator's age.
	freeRestartTime = time.Minute
	freeRestarts    = 3
	restartShare    = 0.05
	// maxAwaited is how many units are remembered until their verdicts arrive.
	maxAwaited = 1024
)

// decayWatch follows the verdicts on the samples of a generator's processes.
type decayWatch struct {
	openedAt time.Time

	mu sync.Mutex
	// awaited has the last request of each recent unit.
	awaited []madeRequest
	// restarts counts the processes that were replaced within the budget.
	restarts int
	// lifetime is how many samples the last decayed process made before it decayed. The next owed retries are made by
	// younger processes, so that the samples do not use up their attempts.
	lifetime, owed int
	// trial is one of those retries, with trialSamples samples. Its verdicts set restartsHelp.
	trial        string
	trialSamples int
	restartsHelp bool
}

// madeRequest is a request that a process has answered.
type madeRequest struct {
	unit    string
	process *process
	samples int
}

// verdictCounts are the verdicts on one process's samples. The decayWatch's lock guards them.
type verdictCounts struct {
	judged, rejected int
	// streak is the number of rejections since the last accepted sample.
	streak     int
	hasDecayed bool
}

// isImprobable reports whether the streak is too long for chance.
func (v *verdictCounts) isImprobable() bool {
	earlierRate := float64(v.rejected-v.streak+1) / float64(v.judged-v.streak+2)
	isLong := v.streak >= minDecayed && math.Pow(earlierRate, float64(v.streak)) < maxDecayChance
	return isLong && v.judged > v.rejected
}

// await remembers which process has made the last samples of a unit.
func (w *decayWatch) await(r madeRequest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.awaited = slices.DeleteFunc(w.awaited, func(earlier madeRequest) bool { return earlier.unit == r.unit })
	w.awaited = append(w.awaited[max(0, len(w.awaited)-maxAwaited):], r)
}

// Judged tells the generator how many of a unit's samples were rejected or have failed, and how many of those come
// after the last accepted one.
func (g *Generator) Judged(unit string, rejected, rejectedAtEnd int) {
	w := &g.decay
	w.mu.Lock()
	defer w.mu.Unlock()

	if unit == w.trial {
		w.trial = ""
		w.restartsHelp = 2*rejected < w.trialSamples
		if !w.restartsHelp {
			w.owed = 0
		}
	}

	i := slices.IndexFunc(w.awaited, func(r madeRequest) bool { return r.unit == unit })
	if i < 0 {
		return
	}
	r := w.awaited[i]
	w.awaited = slices.Delete(w.awaited, i, i+1)

	v := &r.process.verdicts
	rejectedAtEnd = min(rejectedAtEnd, r.samples)
	v.judged += r.samples
	v.rejected += min(rejected, r.samples)
	if rejectedAtEnd < r.samples {
		v.streak = 0
	}
	v.streak += rejectedAtEnd

	switch {
	case v.hasDecayed:
		w.owed += rejectedAtEnd
	case !v.isImprobable():
	case g.spendRestart():
		v.hasDecayed = true
		if lifetime := v.judged - v.streak; w.lifetime == 0 || !w.restartsHelp || lifetime < w.lifetime {
			w.lifetime = lifetime
		}
		w.owed += v.streak
		g.pool.retire(r.process)
		g.pool.o.Logger.Warn("a new process replaces one whose latest samples were all rejected",
			"pid", r.process.program.ID, "rejected", v.streak, "after", v.judged-v.streak)
	case v.streak == rejectedAtEnd: // once for each streak
		g.pool.o.Logger.Warn("a process's latest samples were all rejected, but it is kept: restarts have not helped",
			"pid", r.process.program.ID, "rejected", v.streak)
	}
}

// spendRestart takes one restart from the budget, and reports false if none is left. The caller holds the watch's lock.
func (g *Generator) spendRestart() bool {
	if g.decay.restartsHelp {
		return true
	}

	g.pool.mu.Lock()
	loadTime := g.pool.loadTime
	g.pool.mu.Unlock()

	w := &g.decay
	budget := max(freeRestartTime, freeRestarts*loadTime) + time.Duration(restartShare*float64(time.Since(w.openedAt)))
	if time.Duration(w.restarts+1)*loadTime > budget {
		return false
	}
	w.restarts++
	return true
}

// lifetimeFor returns the most samples that a process may have made at the end of a unit's next request; 0 for any.
func (g *Generator) lifetimeFor(u *Unit, samples int) int {
	declared := g.pool.description.RestartAfter
	w := &g.decay
	w.mu.Lock()
	defer w.mu.Unlock()

	isShorter := declared == 0 || w.lifetime < declared
	if !u.IsRetry || w.owed <= 0 || !isShorter || !g.spendRestart() {
		return declared
	}
	if len(u.Samples) >= minDecayed && !slices.ContainsFunc(w.awaited, func(r madeRequest) bool { return r.unit == w.trial }) {
		w.trial = u.ID
		w.trialSamples = len(u.Samples)
	}
	w.owed = max(0, w.owed-min(samples, w.lifetime))
	return w.lifetime
}
