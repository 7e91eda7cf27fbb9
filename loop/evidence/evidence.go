package evidence

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

// Evidence is the input of a decision: aggregated outcomes in columnar form, like the result of a GROUP BY. A row is
// one outcome. A line is one entry of the columns, and sums the rows that share the key (From, Age, Source, Origin,
// Weight, Group, Codes). In canonical order, the lines are sorted by that key. All columns have Len entries.
type Evidence struct {
	// Learned lists the learning objectives that From indexes. It is empty if there is a single objective
	// without metadata.
	Learned []space.Learned
	// Made holds generation statistics per slice, sorted by slice.
	Made []Made
	// Scores are the sample scores of each model line (a series of model versions) that has any, in their order.
	Scores []SampleScores
	// Labels describes the labels of some training samples, so that a tilt by Scores can protect them. Each entry has
	// the values of one property, which its Model names.
	Labels []SampleScores
	// Classes has an entry for each objective whose newest model version has results by class.
	Classes []ClassResults

	// Codes has one column per factor of the space.
	Codes [][]space.Code
	// From is the index in Learned of the line's objective.
	From []uint8
	// Age is the number of versions of the model line sealed after the evaluated one: 0 is the newest.
	Age []uint8
	// Source is what the line's evaluation set was drawn from: the target, a training mixture or a probed slice.
	Source []space.Source
	Origin []Origin
	// Weight is the importance weight π/q of each row of the line, in micro-units, where q is the
	// distribution that its evaluation set was drawn from. A row drawn from the target has MicroUnits.
	Weight []int64
	// Group identifies the cluster (clip, image or patient) of the line's rows; rows in a cluster are
	// correlated. 0 means that every row is independent.
	Group []uint32
	// Rows and Failures count the line's outcomes. If the metric has a threshold, a row fails when it is
	// beyond the threshold; otherwise it fails when it was not posted as correct. Loss sums the metric's
	// values or, without a metric, the posted losses, in micro-units. Each value is clamped to ±MaxMeasured.
	Rows     []int64
	Failures []int64
	Loss     []int64
	// Severity sums the rows' failure severities, each in [0, 1], and Squares sums their squares. Each row's
	// term is rounded to micro-units before summing. For a metric without a threshold, severity is the
	// value's position between Learned.Best and Learned.Cap. Otherwise, and if both columns are nil, it is 1
	// for a failure and 0 for any other row.
	Severity []int64
	Squares  []int64
}

// Made holds the generation statistics of a slice's training and evaluation samples, over the rounds in the
// evidence window. The empty slice represents all samples drawn without a slice.
type Made struct {
	Slice space.Slice `json:"slice"`
	// Accepted counts accepted samples, Rejected the attempts that a gate rejected, and Abandoned the samples
	// given up after their last attempt.
	Accepted  int64 `json:"accepted"`
	Rejected  int64 `json:"rejected"`
	Abandoned int64 `json:"abandoned"`
	// Millis is the time that generators spent on the accepted samples, in milliseconds. It is 0 unless
	// EvidenceQuery.Timed was set.
	Millis int64 `json:"millis"`
}

// AddMade merges m into e.Made, keeping it sorted by slice.
func (e *Evidence) AddMade(m Made) {
	at, found := slices.BinarySearchFunc(e.Made, m.Slice, func(a Made, s space.Slice) int {
		return space.CompareSlices(a.Slice, s)
	})
	if !found {
		e.Made = slices.Insert(e.Made, at, m)
		return
	}

	sum := &e.Made[at]
	sum.Accepted += m.Accepted
	sum.Rejected += m.Rejected
	sum.Abandoned += m.Abandoned
	sum.Millis += m.Millis
}

// Len is the number of lines.
func (e *Evidence) Len() int { return len(e.Rows) }

// Line is one line of evidence, as passed to Append. A Weight of 0 means MicroUnits.
type Line struct {
	Codes    []space.Code
	From     uint8
	Age      uint8
	Source   space.Source
	Origin   Origin
	Weight   int64
	Group    uint32
	Rows     int64
	Failures int64
	Loss     int64
	// Severity and Squares are ignored unless the evidence is graded.
	Severity int64
	Squares  int64
}

// Append adds a line; Sort puts lines into canonical order.
func (e *Evidence) Append(l Line) {
	if e.Codes == nil {
		e.Codes = make([][]space.Code, len(l.Codes))
	}

	for f := range e.Codes {
		e.Codes[f] = append(e.Codes[f], l.Codes[f])
	}

	if e.Graded() {
		e.Severity = append(e.Severity, l.Severity)
		e.Squares = append(e.Squares, l.Squares)
	}
	if l.Weight == 0 {
		l.Weight = MicroUnits
	}

	e.From = append(e.From, l.From)
	e.Age = append(e.Age, l.Age)
	e.Source = append(e.Source, l.Source)
	e.Origin = append(e.Origin, l.Origin)
	e.Weight = append(e.Weight, l.Weight)
	e.Group = append(e.Group, l.Group)
	e.Rows = append(e.Rows, l.Rows)
	e.Failures = append(e.Failures, l.Failures)
	e.Loss = append(e.Loss, l.Loss)
}

// Graded reports whether the evidence has continuous severities instead of binary failures.
func (e *Evidence) Graded() bool { return e.Severity != nil }

// compare orders lines i and j by (from, age, source, origin, weight, group, codes).
func (e *Evidence) compare(i, j int) int {
	switch {
	case e.From[i] != e.From[j]:
		return cmp.Compare(e.From[i], e.From[j])
	case e.Age[i] != e.Age[j]:
		return cmp.Compare(e.Age[i], e.Age[j])
	case e.Source[i] != e.Source[j]:
		return cmp.Compare(e.Source[i], e.Source[j])
	case e.Origin[i] != e.Origin[j]:
		return cmp.Compare(e.Origin[i], e.Origin[j])
	case e.Weight[i] != e.Weight[j]:
		return cmp.Compare(e.Weight[i], e.Weight[j])
	case e.Group[i] != e.Group[j]:
		return cmp.Compare(e.Group[i], e.Group[j])
	}

	for _, column := range e.Codes {
		if column[i] != column[j] {
			return cmp.Compare(column[i], column[j])
		}
	}
	return 0
}

// LineAt returns line i of the evidence.
func LineAt(e *Evidence, i int) Line {
	codes := lists.Map(e.Codes, func(column []space.Code) space.Code { return column[i] })
	l := Line{
		Codes:    codes,
		From:     e.From[i],
		Age:      e.Age[i],
		Source:   e.Source[i],
		Origin:   e.Origin[i],
		Weight:   e.Weight[i],
		Group:    e.Group[i],
		Rows:     e.Rows[i],
		Failures: e.Failures[i],
		Loss:     e.Loss[i],
	}

	if e.Graded() {
		l.Severity = e.Severity[i]
		l.Squares = e.Squares[i]
	}
	return l
}

// Limits of evidence. MaxTotalRows limits the total over all lines, so that no sum of rows or losses can
// overflow.
const (
	MaxTotalRows  = 1 << 40
	MaxLineWeight = 1e6 * MicroUnits
	MaxLearned    = 64      // entries of Evidence.Learned
	maxMade       = 1 << 16 // entries of Evidence.Made
	// MaxMeasured bounds a measured value, so that 9 million of them sum without
	// overflow.
	MaxMeasured = 1e6
)

// Validate rejects evidence that is inconsistent or does not match the space: more failures than rows,
// negative counts, unknown levels, or lines out of canonical order.
func (e *Evidence) Validate(s *space.Space) error {
	n := e.Len()
	if n > 0 && len(e.Codes) != len(s.Factors) {
		return invalid.Errorf("evidence", "%d factors; space %q has %d", len(e.Codes), s.Name, len(s.Factors))
	}

	// All columns must have the same length.
	lengths := []int{
		len(e.From), len(e.Age), len(e.Source), len(e.Origin),
		len(e.Weight), len(e.Group), len(e.Failures), len(e.Loss),
	}
	if e.Graded() || e.Squares != nil {
		lengths = append(lengths, len(e.Severity), len(e.Squares))
	}

	for _, column := range e.Codes {
		lengths = append(lengths, len(column))
	}

	for _, length := range lengths {
		if length != n {
			return invalid.Errorf("evidence", "columns of %d and %d lines", n, length)
		}
	}

	// Every code must be a level of its factor, Absent or Unknown.
	for f, column := range e.Codes {
		for i, code := range column {
			if code.IsLevel() && int(code) >= len(s.Factors[f].Levels) {
				return invalid.Errorf(invalid.Index("evidence", i), "factor %q has no level %d",
					s.Factors[f].Name, code)
			}
		}
	}

	if err := e.validateLearned(); err != nil {
		return err
	}
	if err := e.validateMade(s); err != nil {
		return err
	}
	if err := e.validateClasses(s); err != nil {
		return err
	}
	if err := e.validateScores(s); err != nil {
		return err
	}

	total := int64(0)
	for i := range n {
		if err := e.validateLine(i); err != nil {
			return err
		}
		total += e.Rows[i]
		if total > MaxTotalRows {
			return invalid.Errorf("evidence", "more than %d rows", int64(MaxTotalRows))
		}
	}
	return nil
}

// validateLine checks the values of line i, and that its key comes strictly after that of the previous line.
func (e *Evidence) validateLine(i int) error {
	field := func(name string) string { return invalid.Index("evidence", i) + "." + name }

	switch {
	case int(e.From[i]) >= max(1, len(e.Learned)):
		return invalid.Errorf(field("from"), "objective %d of %d", e.From[i], max(1, len(e.Learned)))
	case e.Rows[i] < 1 || e.Rows[i] > MaxTotalRows:
		return invalid.Errorf(field("rows"), "%d is not a number of rows", e.Rows[i])
	case e.Failures[i] < 0 || e.Failures[i] > e.Rows[i]:
		return invalid.Errorf(field("failures"), "%d failures of %d rows", e.Failures[i], e.Rows[i])
	case e.Weight[i] < 1 || e.Weight[i] > MaxLineWeight:
		return invalid.Errorf(field("weight"), "%d micro-units is not an importance weight", e.Weight[i]).
			WithRemedy("1 to %d", int64(MaxLineWeight))
	case e.Source[i] != space.SourceTarget && e.Source[i] != space.SourceMixture && e.Source[i] != space.SourceProbe:
		return invalid.Errorf(field("source"), "%q is not an evaluation source", e.Source[i]).
			WithRemedy("target, mixture or probe")
	case e.Origin[i] != Real && e.Origin[i] != Synthetic:
		return invalid.Errorf(field("origin"), "%q is not an origin", e.Origin[i]).WithRemedy("real or synthetic")
	case e.Graded() && (e.Severity[i] < 0 || e.Severity[i] > e.Rows[i]*MicroUnits):
		return invalid.Errorf(field("severity"), "%d micro-units of %d rows", e.Severity[i], e.Rows[i])
	case e.Graded() && (e.Squares[i] < 0 || e.Squares[i] > e.Severity[i]+e.Rows[i]):
		// The square of a number from 0 to 1 is at most that number, except for
		// rounding.
		return invalid.Errorf(field("squares"), "%d micro-units, of severities that sum to %d",
			e.Squares[i], e.Severity[i])
	case i > 0 && e.compare(i-1, i) >= 0:
		return invalid.Errorf(invalid.Index("evidence", i), "the lines are not in canonical order").
			WithRemedy("sort them")
	}
	return nil
}

func (e *Evidence) validateMade(s *space.Space) error {
	if len(e.Made) > maxMade {
		return invalid.TooMany("evidence.made", len(e.Made), "slices", maxMade)
	}

	for i := range e.Made {
		m := &e.Made[i]
		field := invalid.Index("evidence.made", i)
		if err := space.ValidatePredicates(s, field+".slice", m.Slice); err != nil {
			return err
		}

		for _, n := range []int64{m.Accepted, m.Rejected, m.Abandoned, m.Millis} {
			if n < 0 || n > MaxTotalRows {
				return invalid.Errorf(field, "%d is not a count", n)
			}
		}
		if i > 0 && space.CompareSlices(e.Made[i-1].Slice, m.Slice) >= 0 {
			return invalid.Errorf(field, "the slices are not in order, each once").WithRemedy("sort them")
		}
	}

	return nil
}

// TotalRows sums the rows of all lines.
func (e *Evidence) TotalRows() int64 {
	return lists.Sum(e.Rows)
}

// Reachable returns the evidence without the lines that contradict a pinned factor. The stored evidence
// object keeps those lines, but they must not influence decisions because no sample can be generated for
// them.
func Reachable(e *Evidence, s *space.Space) *Evidence {
	pins := space.PinnedLevels(s)
	if len(pins) == 0 || e.Len() == 0 {
		return e
	}

	out := e.withoutLines()
	for i := range e.Len() {
		outside := false
		for _, p := range pins {
			code := e.Codes[p.Factor][i]
			outside = outside || (code.IsLevel() && int(code) != p.Level)
		}
		if !outside {
			out.Append(LineAt(e, i))
		}
	}
	return out
}

// MatchesLine reports whether a line of evidence lies in a slice.
func MatchesLine(e *Evidence, slice space.Slice, line int) bool {
	return lineInSlice(e.Codes, slice, line)
}

// validateLearned checks each objective. Best and Cap are the values of its metric at which severity is 0 and 1.
func (e *Evidence) validateLearned() error {
	if len(e.Learned) > MaxLearned {
		return invalid.TooMany("evidence.learned", len(e.Learned), "objectives", MaxLearned)
	}

	for i := range e.Learned {
		l := &e.Learned[i]
		field := invalid.Index("evidence.learned", i)
		if !(l.Importance > 0 && l.Importance <= 1e6) {
			return invalid.Errorf(field+".importance", "%v is not an importance", l.Importance).
				WithRemedy("above 0, at most 1e6")
		}

		for _, v := range []struct {
			field string
			value float64
		}{{".best", l.Best}, {".cap", l.Cap}} {
			if math.IsNaN(v.value) || math.Abs(v.value) > MaxMeasured {
				return invalid.Errorf(field+v.field, "%v is not a value of the metric", v.value).
					WithRemedy("at most %g either way", MaxMeasured)
			}
		}

		capIsBetter := l.Cap < l.Best
		if l.Better == space.Higher {
			capIsBetter = l.Cap > l.Best
		}
		if capIsBetter {
			return invalid.Errorf(field+".cap", "%v is better than %v, the best", l.Cap, l.Best)
		}
		if !slices.Contains(evidenceDirections, l.Better) {
			return invalid.Errorf(field+".better", "%q is not a direction", l.Better)
		}
	}

	return nil
}

// Origin tells whether an evaluated example is real or synthetic.
type Origin string

// The origins.
const (
	Real      Origin = "real"
	Synthetic Origin = "synthetic"
)

// MicroUnits is the fixed-point scale of losses, severities and weights: the integer that stands for 1.
const MicroUnits = 1_000_000

// withoutLines returns evidence that has no lines, but everything else of e.
func (e *Evidence) withoutLines() *Evidence {
	out := &Evidence{Learned: e.Learned, Made: e.Made, Scores: e.Scores, Labels: e.Labels, Classes: e.Classes}
	if e.Graded() {
		// Columns that are empty but not nil keep the result graded.
		out.Severity = []int64{}
		out.Squares = []int64{}
	}
	return out
}
