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
	// The failure rate of its factor weighs as much as newLevelRows in the usual rate of a new level.
	newLevelRows = 100
)

// Rise is an episode in which a model fails more often than it used to.
type Rise struct {
	Episode
	// Excess has the episode's last nights.
	Excess
	// Worst is the level that has risen most, in an episode of all examples, if one stands out.
	Worst *Excess
	// These describe the episode's level, or else Worst. IsNew is set if the usual nights lack it. WasRepaired is set
	// if it stood out on an earlier night, and has recovered since.
	IsNew, WasRepaired bool

	// from and to are the first and the last night of Excess.
	from, to int
}

// Rises returns the episodes of a series of nights, in the order in which they were found.
//
// One event gives one open episode: a level has none of its own while all examples have one, or shortly after another
// level.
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
	return lists.Map(w.found, func(r *Rise) Rise { return r.described(nights) })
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
	var present, risen []*track
	for i, level := range w.inPool[t] {
		k := w.tracks[level]
		if k.level.Factor == SetFactor {
			continue
		}

		present = append(present, k)
		if ofFactor := m.ofFactor[k.factor]; len(k.usual) == 0 && t >= recentNights && ofFactor.Rows >= MinRows {
			assumed := Count{newLevelRows, newLevelRows * ofFactor.Rate()}
			k.usual = []judged{{Excess: Excess{Count: assumed}, pool: t - 1}}
			k.isNew = true
		}
		if w.advance(k, m, t, w.pools[t].Levels[i].Count) {
			risen = append(risen, k)
		}
	}
	hasRisen := w.advance(w.overall, m, t, w.pools[t].Count)
	w.endAbsent(t)

	// A level may be the first to show a rise of all examples.
	lists.SortByDescending(risen, func(k *track) float64 { return w.open[k].Surprise() })
	if len(risen) > 0 && w.open[w.overall] == nil && w.overall.rise.nights > 0 {
		level := w.open[risen[0]]
		if level.Ratio() < standsOutRatio*w.overall.since(risen[0].high[0].pool).Ratio() {
			w.overall.begin()
			w.begin(w.overall, t)
			hasRisen = true
		}
	}

	isAnyOpen := slices.ContainsFunc(w.found, (*Rise).IsOpen)
	switch {
	case hasRisen:
		w.replaceLevels(t)
		w.report(w.overall, t)
	case w.open[w.overall] != nil, isAnyOpen && t-w.lastFound < relatedNights:
	case len(risen) > 0:
		w.report(risen[0], t)
	case !isAnyOpen:
		w.reportOutlasting(present, t)
	}
	if r := w.open[w.overall]; r != nil {
		w.findWorst(r, present)
	}
}

func (w *riseWatch) report(k *track, t int) {
	w.open[k].Found = w.pools[t].last
	w.found = append(w.found, w.open[k])
	w.lastFound = t
}

// replaceLevels ends the reported episodes of levels. Their tracks stay high.
func (w *riseWatch) replaceLevels(t int) {
	for k, r := range w.open {
		if k != w.overall {
			w.open[k] = new(*r)
			r.End = w.pools[t].last
		}
	}
}

// reportOutlasting reports the worst level that is still high, once the episode that covered it has ended.
func (w *riseWatch) reportOutlasting(present []*track, t int) {
	high := lists.Filter(present, func(k *track) bool {
		if w.open[k] == nil {
			return false
		}
		last := k.high[len(k.high)-1]
		return last.Failures > k.ratio*last.Expected && last.Surprise() > clearSurprise
	})
	if len(high) > 0 {
		lists.SortByDescending(high, func(k *track) float64 { return w.open[k].Surprise() })
		w.report(high[0], t)
	}
}

// advance adds a pool's outcomes to a track, and reports whether an episode begins with them.
func (w *riseWatch) advance(k *track, m *mixture, t int, count Count) bool {
	night := k.judge(m, t, count)
	if w.open[k] == nil {
		if !k.addUsual(night, &w.pools[t]) {
			return false
		}
		k.begin()
		w.begin(k, t)
		return true
	}

	k.high = append(k.high, night)
	switch recovered := k.recoveredNights(); {
	case recovered > 0:
		k.restartFrom(append(k.usual, lastOf(k.high, recovered)...))
		w.end(k, t)
	case len(k.high) > maxEpisode:
		w.accept(k, t)
	case k.hasWorsened():
		w.end(k, t)
		k.high = []judged{night}
		w.begin(k, t)
		return true
	default:
		w.update(k)
	}
	return false
}

func (w *riseWatch) begin(k *track, t int) {
	w.open[k] = &Rise{
		Episode: Episode{Onset: w.pools[k.high[0].pool].first, Found: w.pools[t].last},
		IsNew:   k.isNew && len(k.usual) == 1,
	}
	w.update(k)
}

// update gives an open episode the figures of its last nights.
func (w *riseWatch) update(k *track) {
	latest := lastOf(k.high, recentNights)
	r := w.open[k]
	r.Excess = total(latest)
	r.from = w.pools[latest[0].pool].first
	r.to = w.pools[latest[len(latest)-1].pool].last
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
	k.isNew = false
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
