package space

import (
	"slices"
	"strconv"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/internal/display"
)

// runMark separates the first and last level of a run, an inclusive range of adjacent levels.
const runMark = ".."

// unorderedRemedy is the remedy for a range of levels of a categorical factor.
const unorderedRemedy = "name one level; or make the factor ordinal, if its levels are in order"

// Spell formats a predicate's levels: the name of a single level, "first..last" for a run of levels, or the
// interval "[low,high)" for a run of numeric bins.
func (f *Factor) Spell(p Predicate) string {
	first := &f.Levels[p.Level]
	last := &f.Levels[p.Last()]
	switch {
	case p.Run == 0:
		return first.Name
	case f.Kind == Numeric:
		low, _ := first.edges()
		_, high := last.edges()
		return "[" + low + "," + high + ")"
	}
	return first.Name + runMark + last.Name
}

// edges formats a bin's edges, keeping the spelling in its name if the name is "[low,high)".
func (l *Level) edges() (low, high string) {
	bin, isBin := strings.CutPrefix(l.Name, "[")
	low, high, hasComma := strings.Cut(strings.TrimSuffix(bin, ")"), ",")
	spells := func(text string, edge float64) bool {
		v, err := strconv.ParseFloat(text, 64)
		return err == nil && v == edge
	}
	if isBin && hasComma && spells(low, l.Low) && spells(high, l.High) {
		return low, high
	}
	return strconv.FormatFloat(l.Low, 'g', -1, 64), strconv.FormatFloat(l.High, 'g', -1, 64)
}

// Predicate parses the output of Spell. A run of numeric bins may also be written "first..last" with bin
// names or, as in earlier releases, with edges. On failure it returns an *Error for field.
func (s *Space) Predicate(field string, factor int, text string) (Predicate, error) {
	f := &s.Factors[factor]
	p := Predicate{Factor: factor, Level: f.Level(text)}
	if p.Level >= 0 {
		return p, nil
	}

	unknown := func(name string) error {
		return invalid.Errorf(field, "factor %q has no level %q", f.Name, name).
			WithRemedy("its levels are %s", display.List(len(f.Levels), func(i int) string { return f.Levels[i].Name }))
	}

	// A run of numeric bins, written as the interval "[low,high)".
	inner, ok := strings.CutPrefix(text, "[")
	isInterval := ok && strings.HasSuffix(text, ")") && strings.Count(text, ",") == 1
	if isInterval && f.Kind == Numeric {
		first, last, _ := strings.Cut(strings.TrimSuffix(inner, ")"), ",")
		low := f.binWithEdge(strings.TrimSpace(first), lowEdge)
		high := f.binWithEdge(strings.TrimSpace(last), highEdge)
		if low < 0 || high < low {
			return p, unknown(text)
		}
		return Predicate{Factor: factor, Level: low, Run: high - low}, nil
	}

	// An integer factor's "first..last" includes both numbers, and one number is such a run too.
	first, last, isRun := strings.Cut(text, runMark)
	if !isRun {
		last = first
	}
	if end, err := strconv.Atoi(strings.TrimSpace(last)); err == nil && f.Integer {
		return s.Predicate(field, factor, "["+first+","+strconv.Itoa(end+1)+")")
	}

	// A run written as "first..last". missing is what the error names if nothing matches: the end that is unknown, if
	// the other is known, or else the whole text.
	missing := text
	for at := range text {
		if !strings.HasPrefix(text[at:], runMark) {
			continue
		}

		// Level names may contain runMark, so try each occurrence as the separator.
		first := strings.TrimSpace(text[:at])
		last := strings.TrimSpace(text[at+len(runMark):])
		low := f.endLevel(first, lowEdge)
		high := f.endLevel(last, highEdge)
		switch {
		case low >= 0 && high >= 0 && f.Kind == Categorical:
			return p, invalid.Errorf(field,
				"the levels of factor %q have no order, so that none lie between %q and %q", f.Name, first, last).
				WithRemedy(unorderedRemedy)
		case low > high && high >= 0:
			return p, invalid.Errorf(field, "%q is not below %q in factor %q", first, last, f.Name).
				WithRemedy("write the lower end first")
		case low >= 0 && high >= 0:
			return Predicate{Factor: factor, Level: low, Run: high - low}, nil
		case missing == text && low >= 0:
			missing = last
		case missing == text && high >= 0:
			missing = first
		}
	}

	return p, unknown(missing)
}

// endLevel resolves one end of a run, given as a level name or a bin edge, to a level index, or -1.
func (f *Factor) endLevel(text string, edge func(*Level) float64) int {
	if l := f.Level(text); l >= 0 || f.Kind != Numeric {
		return l
	}
	return f.binWithEdge(text, edge)
}

func lowEdge(l *Level) float64  { return l.Low }
func highEdge(l *Level) float64 { return l.High }

// binWithEdge returns the index of the bin whose edge equals the number in text, or -1.
func (f *Factor) binWithEdge(text string, edge func(*Level) float64) int {
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return -1
	}
	for l := range f.Levels {
		if edge(&f.Levels[l]) == v {
			return l
		}
	}
	return -1
}

// AllowsRuns reports whether the factor's levels are ordered and numerous enough for a run of more than one
// level but fewer than all.
func AllowsRuns(f *Factor) bool { return f.Kind != Categorical && len(f.Levels) > 2 }

// validateRun checks that the predicate is a valid run of the factor. Its first level must already be
// validated.
func (f *Factor) validateRun(field string, p Predicate) error {
	switch {
	case p.Run < 0 || p.Run >= len(f.Levels)-p.Level:
		return invalid.Errorf(field, "factor %q does not have %d levels starting at level %d", f.Name, p.Run+1, p.Level)
	case f.Kind == Categorical:
		return invalid.Errorf(field, "the levels of factor %q have no order, so they cannot form a range", f.Name).
			WithRemedy(unorderedRemedy)
	case p.Run == len(f.Levels)-1:
		return invalid.Errorf(field, "%s is every level of factor %q", f.Spell(p), f.Name).
			WithRemedy("leave the factor out")
	}

	// A level may have the same name as a run of others, so check that the run's text parses back to the same run.
	oneFactor := Space{Factors: []Factor{*f}}
	q, err := oneFactor.Predicate(field, 0, f.Spell(p))
	if err != nil || q.Level != p.Level || q.Run != p.Run {
		return invalid.Errorf(field, "%q matches more than one range of levels of factor %q", f.Spell(p), f.Name).
			WithRemedy("give its levels names without %q", runMark)
	}
	return nil
}

// intersects reports whether the set contains any of the predicate's levels.
func (s *LevelSet) intersects(p Predicate) bool {
	return slices.ContainsFunc(s.Levels, func(l int) bool { return p.Holds(Code(l)) })
}

// set returns the predicate's levels as a LevelSet.
func (p Predicate) set() *LevelSet {
	return &LevelSet{Factor: p.Factor, Levels: lists.Tabulate(p.Run+1, func(i int) int { return p.Level + i })}
}

// Overlaps reports whether two slices of the same factors may have a scenario in common,
// judging by their levels.
func Overlaps(s Slice, t Slice) bool {
	return len(s) == len(t) && !slices.ContainsFunc(s, func(p Predicate) bool {
		q := t.Of(p.Factor)
		return q == nil || p.Level > q.Last() || q.Level > p.Last()
	})
}
