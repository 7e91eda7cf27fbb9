package history

import (
	"math"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
)

// Series has a line's results for one task on related evaluation sets.
type Series struct {
	Task string
	// Pattern is that of its first set, and so identifies it. Name is the sets' name, with * for what differs.
	Pattern, Name string
	Nights        []Night

	patterns map[string]bool
}

// Night is one evaluation.
type Night struct {
	monitoring.Night
	// Version is an index into the line's versions.
	Version int
	// At is when the version was sealed. For late results, it is when they were posted, or else when the next version
	// was sealed, if that was earlier.
	At       int64
	EvalSets []string
	// Slices has the outcomes in each slice that the reader was asked for.
	Slices []monitoring.Count
}

// InSlice returns the night's outcomes in one of its slices.
func (n *Night) InSlice(i int) monitoring.Night {
	return monitoring.Night{Count: n.Slices[i], DesignEffect: n.DesignEffect}
}

// Counts returns the nights as the rules read them.
func (s *Series) Counts() []monitoring.Night {
	return lists.Map(s.Nights, func(n Night) monitoring.Night { return n.Night })
}

// Has reports whether a name is that of the series, or of a set that would belong to it.
func (s *Series) Has(evalSet string) bool { return evalSet == s.Name || s.patterns[patternOf(evalSet)] }

// evaluation has a version's outcomes for one task on one set: all before its sealing, or the late ones of one day.
type evaluation struct {
	task, evalSet string
	isLate        bool
	firstPost     int64
	night         monitoring.Night
	slices        []monitoring.Count
}

// seriesOf arranges the evaluations of a line's versions. The series with the most outcomes in the latest versions is
// first.
func seriesOf(l *Line, evaluations [][]evaluation) []Series {
	lastOnSet := map[[2]string]int{}
	for v := range evaluations {
		for _, e := range evaluations[v] {
			if !e.isLate {
				lastOnSet[[2]string{e.task, e.evalSet}] = v
			}
		}
	}

	// An older version that is evaluated on a newer one's examples serves only to compare the two.
	counted := lists.Tabulate(len(evaluations), func(v int) []evaluation {
		return lists.Filter(evaluations[v], func(e evaluation) bool {
			return !e.isLate || lastOnSet[[2]string{e.task, e.evalSet}] <= v
		})
	})

	byKey := map[string]*use{}
	var uses []*use
	for v := range counted {
		for _, e := range counted[v] {
			u := &use{e.task, patternOf(e.evalSet), map[int]bool{}}
			if byKey[u.key()] == nil {
				byKey[u.key()] = u
				uses = append(uses, u)
			}
			byKey[u.key()].versions[v] = true
		}
	}

	first := firstPatterns(uses)
	series := map[string]*Series{}
	for v := range counted {
		for _, e := range counted[v] {
			pattern := first[e.task+"/"+patternOf(e.evalSet)]
			key := e.task + "/" + pattern
			if series[key] == nil {
				series[key] = &Series{
					Task:     e.task,
					Pattern:  pattern,
					Name:     nameOf(e.evalSet),
					patterns: map[string]bool{},
				}
			}
			series[key].add(l, v, &e)
		}
	}

	all := lists.Map(lists.SortedValues(series), func(s *Series) Series { return *s })
	lists.SortByDescending(all, func(s Series) float64 { return s.recentRows(len(l.Versions)) })
	return all
}

// add appends an evaluation. Those of one version arrive with the late ones last.
func (s *Series) add(l *Line, version int, e *evaluation) {
	pattern := patternOf(e.evalSet)
	s.patterns[pattern] = true
	switch {
	case firstWord(pattern) != firstWord(s.Pattern):
		s.Name = "*"
	case len(s.patterns) > 1 && s.Name != "*":
		s.Name = firstWord(pattern) + "*"
	case len(s.patterns) == 1 && nameOf(e.evalSet) != s.Name:
		s.Name = pattern
	}

	if e.isLate || len(s.Nights) == 0 || s.Nights[len(s.Nights)-1].Version != version {
		at := max(l.Versions[version].At, e.firstPost)
		if version+1 < len(l.Versions) {
			at = min(at, l.Versions[version+1].At)
		}
		s.Nights = append(s.Nights, Night{Version: version, At: at, Slices: make([]monitoring.Count, len(e.slices))})
	}

	n := &s.Nights[len(s.Nights)-1]
	n.Add(&e.night)
	ofSet := monitoring.LevelCount{Level: monitoring.Level{Factor: monitoring.SetFactor, Name: nameOf(e.evalSet)}}
	ofSet.Count = e.night.Count
	n.Add(&monitoring.Night{Levels: []monitoring.LevelCount{ofSet}})
	n.EvalSets = append(n.EvalSets, e.evalSet)
	for i, count := range e.slices {
		n.Slices[i] = n.Slices[i].Plus(count)
	}
}

// RecentVersions is the number of versions after which a series without a further night has ended.
const RecentVersions = 14

// recentRows counts the outcomes, of which those of each older version count less.
func (s *Series) recentRows(versions int) float64 {
	const decay = .7
	return lists.SumOf(s.Nights, func(n Night) float64 { return n.Rows * math.Pow(decay, float64(versions-n.Version)) })
}

// Title names the series' examples in a sentence.
func (s *Series) Title() string {
	title := "real examples"
	if s.Name != loop.NoEvalSet && s.Name != "*" {
		title += " in the set " + s.Name
	}
	return title + humanize.Optional(" (task %s)", s.Task)
}

// ReplacedSet returns the names of two sets, if the second takes the place of a lasting one on that night.
func (s *Series) ReplacedSet(night int) (from, to string) {
	name := func(night int) string { return nameOf(s.Nights[night].EvalSets[0]) }
	if night < 2 || name(night-2) != name(night-1) || name(night-1) == name(night) {
		return "", ""
	}
	return name(night - 1), name(night)
}
