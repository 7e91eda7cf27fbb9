package decision

import (
	"fmt"
	"math"
	"slices"

	"hone/bench/measure"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
)

// This file measures whether the search recalls slices that contain a run, which is a range of adjacent levels of an
// ordinal factor. A trial plants slices with a raised failure rate in random tables, whose other rows fail at
// tableRate, and searches them. A null table has no planted slice, so whatever is found there is false.

// The level counts of the factors in tables for runs, and in tables with longer factors.
var (
	orderedLevels = []int{10, 10, 6, 6, 5, 5, 4, 4}
	longLevels    = []int{20, 20, 10, 6, 5, 5, 4, 4}
)

const (
	orderedFactors = 3    // how many factors, from the first, are ordinal
	searchedRun    = 4    // the longest run that the search considers
	plantedZScore  = 7.   // of each planted slice, at 10,000 rows
	minPlantedMass = .002 // the smallest share of the rows in a planted slice
	maxPlantedRate = .9   // the highest failure rate of a planted slice
)

// The kinds of planted slice, which are indices of kindNames.
const (
	kindRun         = iota // a run
	kindRunAndLevel        // a run, and a level of another factor
	kindLevels             // a level of each of two factors
)

// plantedKinds are the kinds of the slices that plantRuns plants, in order.
var plantedKinds = [plantedSlices]int{kindRun, kindRunAndLevel, kindRunAndLevel, kindLevels}

// rangeTrials are tables of ordinal factors. Each is examined once with runs, and once for single levels alone.
func rangeTrials() []trial {
	var all []trial
	for _, variant := range []struct {
		name    string
		longest int
	}{{"ranges considered", searchedRun}, {"ranges not considered", 1}} {
		// add adds a trial in this variant. details complete its name.
		add := func(t trial, details string) {
			t.name = fmt.Sprintf("%s in %s rows, %s, %s", t.name, humanize.Thousands(t.rows), details, variant.name)
			t.ordinal = orderedFactors
			t.longestRange = variant.longest
			all = append(all, t)
		}

		// addNull adds a trial without planted slices.
		addNull := func(t trial, levels []int, details string) {
			t.levels = levels
			t.null = true
			t.maxFalseSlices = .05
			add(t, fmt.Sprintf("%sno planted slice, up to %d ordered levels", details, levels[0]))
		}

		// addPlanted adds a trial with planted runs, and one with planted single levels.
		addPlanted := func(t trial) {
			runs := t
			runs.levels = orderedLevels
			runs.plantRanges = true
			add(runs, "planted ranges")

			t.levels = tableLevels
			add(t, "planted single levels")
		}

		for _, rows := range []int{3000, 10_000, 30_000} {
			findings := trial{name: "findings", rows: rows, find: (*table).survey}
			addPlanted(findings)
			addNull(findings, orderedLevels, "")
			addNull(findings, longLevels, "")
		}

		boosts := trial{name: "boosts", rows: 10_000, find: (*table).decide}
		addPlanted(boosts)
		addNull(boosts, longLevels, "")

		// The rows of these tables come in clips of 40, within which failures are correlated.
		for _, correlation := range []float64{.05, .2} {
			clips := trial{name: "findings", rows: 8000, find: (*table).survey, clip: 40, correlation: correlation}
			addNull(clips, longLevels, fmt.Sprintf("clips with correlation %g, ", correlation))
		}
	}

	return all
}

func (t *trial) factorLevels() []int {
	if t.levels == nil {
		return tableLevels
	}
	return t.levels
}

// plantRuns plants four slices that share no level: a run of 2 to 4 levels of an ordinal factor, two such runs each
// combined with a level of another factor, and a pair of levels. Each slice's failure rate gives it an expected z-score
// of plantedZScore at 10,000 rows, whatever its size. A single level of a run has at most 1/√2 of that score,
// if it has half of the rows or fewer.
func (t *table) plantRuns() {
	for len(t.planted) < plantedSlices {
		kind := plantedKinds[len(t.planted)]
		predicates := 2
		if kind == kindRun {
			predicates = 1
		}

		// Draw a candidate of single levels.
		var slice loop.Slice
		for _, f := range t.random.Perm(len(t.space.Factors))[:predicates] {
			slice = slice.With(space.Predicate{Factor: f, Level: t.random.IntN(len(t.space.Factors[f].Levels))})
		}

		// Replace the last predicate with a run on one of the first two factors.
		if kind != kindLevels {
			f := t.random.IntN(2)
			n := 2 + t.random.IntN(3)
			slice = slice[:len(slice)-1].With(space.Predicate{
				Factor: f,
				Level:  t.random.IntN(len(t.space.Factors[f].Levels) - n + 1),
				Run:    n - 1, // the levels after the first
			})
		}

		mass := t.mass(slice)
		sharesLevel := slices.ContainsFunc(t.planted, func(other loop.Slice) bool {
			return slices.ContainsFunc(slice, func(p space.Predicate) bool {
				q := other.Of(p.Factor)
				return q != nil && p.Level <= q.Last() && q.Level <= p.Last()
			})
		})

		// Draw again if it overlaps, if the run has replaced the other predicate too, or if it has too few rows.
		if !sharesLevel && len(slice) == predicates && mass > minPlantedMass {
			t.planted = append(t.planted, slice)
			t.rates = append(t.rates, tableRate)
		}
	}

	// Each slice's rate depends on the overall rate, which depends on all slices' rates: iterate to the fixed point.
	for range 100 {
		overall := tableRate
		for i, slice := range t.planted {
			overall += t.mass(slice) * (t.rates[i] - tableRate)
		}
		for i, slice := range t.planted {
			t.rates[i] = min(maxPlantedRate,
				overall+plantedZScore*math.Sqrt(overall*(1-overall)/(10_000*t.mass(slice))))
		}
	}
}

// mass returns the fraction of rows in a slice.
func (t *table) mass(slice loop.Slice) float64 {
	mass := 1.0
	for _, p := range slice {
		sum := 0.0
		for l := p.Level; l <= p.Last(); l++ {
			sum += t.space.Factors[p.Factor].Levels[l].Target
		}
		mass *= sum
	}
	return mass
}

// overlap returns the Jaccard index of the rows of two slices.
func (t *table) overlap(a, b loop.Slice) float64 {
	both := slices.Clone(a)
	for _, q := range b {
		if p := a.Of(q.Factor); p != nil {
			first := max(p.Level, q.Level)
			last := min(p.Last(), q.Last())
			if first > last {
				return 0
			}
			q.Level = first
			q.Run = last - first
		}
		both = both.With(q)
	}

	in := t.mass(both)
	return in / (t.mass(a) + t.mass(b) - in)
}

// recalledKinds is the recall per kind of planted slice: for exact matches, and for an overlap of at least .7.
type recalledKinds struct{ exact, near [3][]float64 }

var kindNames = [3]string{"ranges", "ranges with a level", "pairs of levels"}

func kindOf(planted loop.Slice) int {
	switch {
	case !slices.ContainsFunc(planted, func(p space.Predicate) bool { return p.Run > 0 }):
		return kindLevels
	case len(planted) == 1:
		return kindRun
	default:
		return kindRunAndLevel
	}
}

// record notes, as 1 or 0, whether each planted slice of a table with runs is among those found.
func (k *recalledKinds) record(t *table, found []loop.Slice) {
	if !t.plantRanges {
		return
	}

	for _, planted := range t.planted {
		kind := kindOf(planted)
		exact := 0.
		near := 0.
		for _, slice := range found {
			if slice.Equal(planted) {
				exact = 1
			}
			if t.overlap(slice, planted) >= .7 {
				near = 1
			}
		}
		k.exact[kind] = append(k.exact[kind], exact)
		k.near[kind] = append(k.near[kind], near)
	}
}

// measures returns the mean recall of each kind, with its confidence interval.
func (k *recalledKinds) measures(t *trial, seeds []uint64, note string) []measure.Measure {
	var out []measure.Measure
	add := func(name, unit string, values []float64) {
		if len(values) == 0 {
			return
		}

		m, lower, upper := measure.Interval(values)
		out = append(out, measure.Measure{
			Name:  "recall/" + t.name + "/" + unit + " of " + name,
			Value: m,
			Unit:  unit,
			Seeds: seeds,
			Note:  note,
		}.Share(lower, upper))
	}

	for kind, name := range kindNames {
		add(name, "recall", k.exact[kind])
		add(name, "recall at 70 % overlap", k.near[kind])
	}

	return out
}
