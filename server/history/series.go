package history

import (
	"cmp"
	"regexp"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
)

// Series has a line's results for one task on related evaluation sets.
type Series struct {
	Task string
	// Pattern is the [PatternOf] the sets. Name is their common name without a version, or else the pattern.
	Pattern, Name string
	Nights        []Night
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

var number = regexp.MustCompile(`[0-9]+`)

// PatternOf returns the name of an evaluation set without its version, and with * for each number.
func PatternOf(evalSet string) string {
	return number.ReplaceAllString(nameOf(evalSet), "*")
}

func nameOf(evalSet string) string { return cmp.Or(humanize.Unversioned(evalSet), loop.NoEvalSet) }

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
	// An older version that is evaluated on a newer one's examples serves only to compare the two.
	lastOnSet := map[[2]string]int{}
	for v := range evaluations {
		for _, e := range evaluations[v] {
			if !e.isLate {
				lastOnSet[[2]string{e.task, e.evalSet}] = v
			}
		}
	}

	byKey := map[string]*Series{}
	for v := range evaluations {
		for _, e := range evaluations[v] {
			if e.isLate && lastOnSet[[2]string{e.task, e.evalSet}] > v {
				continue
			}

			pattern := PatternOf(e.evalSet)
			key := e.task + "/" + pattern
			if byKey[key] == nil {
				byKey[key] = &Series{Task: e.task, Pattern: pattern, Name: nameOf(e.evalSet)}
			}
			byKey[key].add(l, v, &e)
		}
	}

	all := lists.Map(lists.SortedValues(byKey), func(s *Series) Series { return *s })
	lists.SortByDescending(all, func(s Series) float64 { return s.recentRows(len(l.Versions)) })
	return all
}

// add appends an evaluation. Those of one version arrive with the late ones last.
func (s *Series) add(l *Line, version int, e *evaluation) {
	if nameOf(e.evalSet) != s.Name {
		s.Name = s.Pattern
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
	n.EvalSets = append(n.EvalSets, e.evalSet)
	for i, count := range e.slices {
		n.Slices[i] = n.Slices[i].Plus(count)
	}
}

// RecentVersions is the number of versions after which a series without a further night has ended.
const RecentVersions = 14

func (s *Series) recentRows(versions int) (rows float64) {
	for _, n := range slices.Backward(s.Nights) {
		if n.Version < versions-RecentVersions {
			break
		}
		rows += n.Rows
	}
	return rows
}

// Title names the series' examples in a sentence.
func (s *Series) Title() string {
	title := "real examples"
	if s.Name != loop.NoEvalSet {
		title += " in the set " + s.Name
	}
	return title + humanize.Optional(" (task %s)", s.Task)
}
