package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// This file arranges what a line has posted into series and nights.

const (
	// RecentVersions is the number of versions after which an undated series without a further night has ended.
	RecentVersions = 14
	// Examples that share only their names, such as the first of each night, differ in their conditions. If more than
	// maxDiffering of a set's examples do, the names identify nothing.
	maxDiffering = .2
	// versionDecay is the weight of a version's outcomes in the rank of a series, relative to the next version's.
	versionDecay = .7
)

// Evaluation has a version's outcomes in one stream and set: those of one day of capture, or else all before the
// version's seal, or the late results of one day.
type Evaluation struct {
	Stream
	Version Version
	EvalSet string
	// Day is the start of the day of capture, if the stream is dated.
	Day      int64
	IsLate   bool
	PostedAt int64
	// Known has the undated examples whose names the version or its predecessor had earlier, in a set of the same name.
	// Fresh has all others.
	Fresh, Known Results
	Match        Match
}

// Match says whether examples with equal names are the same examples.
type Match struct {
	// Differing is the share of them whose conditions contradict each other.
	Differing float64
	// IsUncertain is set if they are in different versions of a set, and no digest identifies them.
	IsUncertain bool
}

// Comparison pairs two versions' failures on one set.
type Comparison struct {
	Stream
	Older, Newer Version
	EvalSet      string
	Pair         Pair
	Match        Match
}

// Records has a line's results on real examples from one source.
type Records struct {
	// Sealed lists the sealed versions in order.
	Sealed []Version
	// Undated has the evaluations of each sealed version, in the order of their posts, and the late ones last.
	Undated [][]Evaluation
	// Dated has each dated example once.
	Dated []Evaluation
	// Comparisons are in the order of their newer versions.
	Comparisons []Comparison
}

// Series returns the series, in the order of [Rank].
func (r *Records) Series() []Series {
	all := slices.Concat(r.datedSeries(), r.undatedSeries())
	slices.SortStableFunc(all, func(a, b *Series) int { return compareRanks(&a.Outline, &b.Outline) })
	return lists.Map(all, func(s *Series) Series {
		s.addSteps(r.Comparisons)
		return *s
	})
}

func (r *Records) datedSeries() []*Series {
	days := map[Stream]map[int64][]Evaluation{}
	for _, e := range r.Dated {
		if days[e.Stream] == nil {
			days[e.Stream] = map[int64][]Evaluation{}
		}
		days[e.Stream][e.Day] = append(days[e.Stream][e.Day], e)
	}

	series := map[string]*Series{}
	for stream := range days {
		s := &Series{Outline: Outline{Stream: stream, Name: DatedSeries}, pattern: DatedSeries}
		s.Nights = make([]Night, 0, len(days[stream]))
		for _, evaluations := range lists.SortedValues(days[stream]) {
			lists.SortByDescending(evaluations, func(e Evaluation) float64 { return e.Fresh.Rows })
			s.addNight(evaluations[0].Day, evaluations)
		}
		s.weight = float64(s.last().At) + s.last().Rows
		series[stream.key()] = s
	}
	return lists.SortedValues(series)
}

// counted returns the undated evaluations that are nights. An older version that is evaluated on a newer one's examples
// serves only to compare the two.
func (r *Records) counted() [][]Evaluation {
	lastOnSet := map[[3]string]int{}
	for v := range r.Undated {
		for _, e := range r.Undated[v] {
			if !e.IsLate {
				lastOnSet[[3]string{e.Task, e.Source, e.EvalSet}] = v
			}
		}
	}
	return lists.Tabulate(len(r.Undated), func(v int) []Evaluation {
		return lists.Filter(r.Undated[v], func(e Evaluation) bool {
			return !e.IsLate || lastOnSet[[3]string{e.Task, e.Source, e.EvalSet}] <= v
		})
	})
}

func (r *Records) undatedSeries() []*Series {
	counted := r.counted()
	first := firstPatterns(usesOf(counted))
	series := map[string]*Series{}
	seriesOf := func(e *Evaluation) *Series {
		pattern := first[useOf(e).key()]
		key := e.key() + pattern
		if series[key] == nil {
			series[key] = &Series{Outline: Outline{Stream: e.Stream, Name: nameOf(e.EvalSet)}, pattern: pattern}
		}
		return series[key]
	}

	for v := range counted {
		// A version's results at its seal are one night, and each late evaluation is another.
		nights := map[*Series][][]Evaluation{}
		for _, e := range counted[v] {
			s := seriesOf(&e)
			if e.IsLate || len(nights[s]) == 0 {
				nights[s] = append(nights[s], []Evaluation{e})
			} else {
				nights[s][0] = append(nights[s][0], e)
			}
		}

		for s := range nights {
			s.laterVersions = r.Sealed[v+1:]
			for _, evaluations := range nights[s] {
				at := max(r.Sealed[v].At, evaluations[0].PostedAt)
				if len(s.laterVersions) > 0 {
					at = min(at, s.laterVersions[0].At)
				}
				s.addNight(at, evaluations)
				s.weight += s.last().Rows * math.Pow(versionDecay, float64(len(s.laterVersions)))
			}
		}
	}
	return lists.SortedValues(series)
}

// addNight appends the night of some evaluations.
func (s *Series) addNight(at int64, evaluations []Evaluation) {
	n := Night{Version: evaluations[0].Version, At: at, PostedAt: evaluations[0].PostedAt}
	for i := range evaluations {
		s.addSet(evaluations[i].EvalSet)
		n.EvalSets = lists.AppendUnique(n.EvalSets, evaluations[i].EvalSet)
		n.PostedAt = min(n.PostedAt, evaluations[i].PostedAt)
	}

	var repeated Results
	for _, e := range evaluations {
		if len(n.EvalSets) > 1 {
			ofSet := Level{setFactor, nameOf(e.EvalSet)}
			e.Fresh = e.Fresh.withLevel(ofSet)
			e.Known = e.Known.withLevel(ofSet)
		}

		n.Results = n.Plus(e.Fresh)
		if s.repeatsExamples(&e) {
			repeated = repeated.Plus(e.Known)
		} else {
			n.Results = n.Plus(e.Known)
		}
	}

	if repeated.Rows > 0 {
		repeated.Repeated = repeated.Rows
		n.Fresh = n.Results
		n.Results = n.Plus(repeated)
	}
	s.Nights = append(s.Nights, n)
}

// repeatsExamples reports whether an evaluation's known names are those of the same examples. A new version of a set
// with only the old names has new examples, as when each night numbers its files, unless the set has grown before.
func (s *Series) repeatsExamples(e *Evaluation) bool {
	if e.Known.Rows == 0 || e.Match.Differing > maxDiffering || s.IsTotal {
		return false
	}
	s.hasGrown = s.hasGrown || e.Fresh.Rows > 0
	return s.hasGrown || !e.Match.IsUncertain
}

// addSet widens the series' name to cover a set.
func (s *Series) addSet(evalSet string) {
	pattern := patternOf(evalSet)
	s.patterns = lists.AppendUnique(s.patterns, pattern)
	switch {
	case s.IsDated:
	case firstWord(pattern) != firstWord(s.pattern):
		s.Name = "*"
	case len(s.patterns) > 1 && s.Name != "*":
		s.Name = firstWord(pattern) + "*"
	case len(s.patterns) == 1 && nameOf(evalSet) != s.Name:
		s.Name = pattern
	}
}

// addSteps sums the comparisons of each version on the series' sets.
func (s *Series) addSteps(comparisons []Comparison) {
	positions := map[string]int{}
	add := func(v Version, at int64) {
		if _, exists := positions[v.Name]; !exists {
			positions[v.Name] = len(s.steps)
			s.steps = append(s.steps, step{newer: v, at: at})
		}
	}

	hasRepeats := map[string]bool{}
	for i := range s.Nights {
		if n := &s.Nights[i]; !s.IsDated {
			add(n.Version, n.At)
			hasRepeats[n.Version.Name] = hasRepeats[n.Version.Name] || n.Repeated > 0
		}
	}

	for _, c := range comparisons {
		if c.Stream != s.Stream {
			continue
		}
		if s.IsDated {
			add(c.Newer, c.Newer.At)
		}

		i, hasNight := positions[c.Newer.Name]
		hasSameExamples := c.Match.Differing <= maxDiffering && (!c.Match.IsUncertain || hasRepeats[c.Newer.Name])
		if hasNight && hasSameExamples && (s.IsDated || s.hasPatternOf(c.EvalSet)) {
			s.steps[i].older = c.Older
			s.steps[i].Pair = s.steps[i].Plus(c.Pair)
			s.steps[i].evalSets = lists.AppendUnique(s.steps[i].evalSets, c.EvalSet)
		}
	}
}
