package monitoring

import (
	"slices"

	"hone/internal/lists"
)

const (
	// MinRows is the number of rows up to which [Rises] pools successive nights.
	MinRows = 100
	// A level that begins to rise within this many nights of another one probably shares its examples.
	relatedNights = 7
)

// Rise is an episode in which a model fails more often than it used to.
type Rise struct {
	Episode
	// Excess has the episode's last nights.
	Excess
	// Worst is the level that has risen most, in an episode of all examples, if one stands out.
	Worst *Excess
	// WasRepaired is set if the failure rate had fallen before.
	WasRepaired bool
}

// Rises returns the episodes of a series of nights, in the order in which they were found.
//
// One event gives one episode: a level has none of its own while all examples have one, or shortly after another level.
func Rises(nights []Night) []Rise {
	numbered := numberLevels(pooled(nights, MinRows))
	w := &riseWatch{
		numberedLevels: numbered,
		overall:        &track{thresholds: overallThresholds, factor: -1},
		open:           map[*track]*Rise{},
	}
	for i, level := range numbered.levels {
		w.tracks = append(w.tracks, &track{thresholds: levelThresholds, level: level, factor: numbered.factor[i]})
	}

	for t := range numbered.pools {
		w.add(t)
	}
	return lists.Map(w.found, func(r *Rise) Rise { return *r })
}

// riseWatch is the state of [Rises].
type riseWatch struct {
	*numberedLevels
	overall *track
	tracks  []*track // by level
	// open has the episode of each track that is high. Only those in found are reported.
	open  map[*track]*Rise
	found []*Rise
	// lastFound is the pool in which the last episode was found.
	lastFound int
}

// add judges one pool.
func (w *riseWatch) add(t int) {
	m := w.before(t)
	p := &w.pools[t]
	var risen []*Rise
	var excesses []Excess
	for i, level := range w.inPool[t] {
		k := w.tracks[level]
		if r := w.advance(k, m, t, p.Levels[i].Count); r != nil {
			risen = append(risen, r)
		}
		excesses = append(excesses, k.latest())
	}

	overall := w.advance(w.overall, m, t, p.Count)
	if r := w.open[w.overall]; r != nil {
		r.Worst = standsOut(excesses, w.overall.latest())
	}
	w.endAbsent(t)

	lists.SortByDescending(risen, func(r *Rise) float64 { return r.Surprise() })
	followsAnother := t-w.lastFound < relatedNights && slices.ContainsFunc(w.found, (*Rise).IsOpen)
	switch {
	case overall != nil:
		w.found = append(w.found, overall)
		w.lastFound = t
	case len(risen) > 0 && w.open[w.overall] == nil && !followsAnother:
		w.found = append(w.found, risen[0])
		w.lastFound = t
	case w.open[w.overall] == nil && !followsAnother:
		w.reportOutlasting(t)
	}
}

// reportOutlasting reports the worst level that is still high, once the episode that covered it has ended.
func (w *riseWatch) reportOutlasting(t int) {
	if slices.ContainsFunc(w.found, (*Rise).IsOpen) {
		return
	}

	var worst *Rise
	for _, k := range w.tracks {
		r := w.open[k]
		if r == nil {
			continue
		}
		last := k.high[len(k.high)-1]
		isStillHigh := last.pool == t && last.Failures > k.ratio*last.Expected && last.Surprise() > clearSurprise
		if isStillHigh && (worst == nil || r.Surprise() > worst.Surprise()) {
			worst = r
		}
	}

	if worst != nil {
		worst.Found = w.pools[t].last
		w.found = append(w.found, worst)
		w.lastFound = t
	}
}

// advance adds a pool's outcomes to a track, and returns the episode that begins with them, if any.
func (w *riseWatch) advance(k *track, m *mixture, t int, count Count) *Rise {
	night := k.judge(m, t, count)
	r := w.open[k]
	if r == nil {
		if !k.addUsual(night, &w.pools[t]) {
			return nil
		}
		k.begin()
		return w.begin(k, t)
	}

	k.high = append(k.high, night)
	switch recovered := k.recoveredNights(); {
	case recovered > 0:
		k.restartFrom(append(k.usual, lastOf(k.high, recovered)...))
		k.hasImproved = true
		w.end(k, t)
	case len(k.high) > maxEpisode:
		w.accept(k, t)
	case k.hasWorsened():
		w.end(k, t)
		k.high = []judged{night}
		return w.begin(k, t)
	default:
		r.Excess = k.latest()
	}
	return nil
}

func (w *riseWatch) begin(k *track, t int) *Rise {
	// An ordinary swing just before a rise is part of its sum, but not its onset.
	strongest := slices.Max(lists.Map(k.high, judged.Surprise))
	onset, _ := lists.First(k.high, func(n judged) bool { return n.Surprise() >= strongest/2 })
	w.open[k] = &Rise{
		Episode:     Episode{Onset: w.pools[onset.pool].first, Found: w.pools[t].last},
		Excess:      k.latest(),
		WasRepaired: k.hasImproved,
	}
	return w.open[k]
}

func (w *riseWatch) end(k *track, t int) {
	w.open[k].End = w.pools[t].last
	delete(w.open, k)
	k.high = nil
}

// accept ends an episode whose failure rate has become the usual one. That of all examples includes their levels.
func (w *riseWatch) accept(k *track, t int) {
	if k == w.overall {
		for other := range w.open {
			if other != k {
				w.accept(other, t)
			}
		}
	}
	k.restartFrom(k.high)
	k.hasImproved = false
	w.end(k, t)
}

// endAbsent ends the episodes of levels that no longer occur.
func (w *riseWatch) endAbsent(t int) {
	for k := range w.open {
		if t-k.high[len(k.high)-1].pool >= relatedNights {
			w.end(k, t)
		}
	}
}

// latest returns the track's last nights: those of its episode, or else of its present rise, or else the last one.
func (k *track) latest() Excess {
	if len(k.high) > 0 {
		return total(lastOf(k.high, recentNights))
	}
	return total(lastOf(k.usual, min(max(1, k.rise.nights), recentNights)))
}

// standsOut returns the level whose failures exceed their expectation most clearly, beyond the rise of all examples.
// It must also fail more often than they do.
func standsOut(levels []Excess, overall Excess) (worst *Excess) {
	best := float64(clearSurprise)
	for _, l := range levels {
		if s := surprise(l.Failures, l.Expected*overall.Failures/overall.Expected); s > best && l.Rate() > overall.Rate() {
			worst = &l
			best = s
		}
	}
	return worst
}
