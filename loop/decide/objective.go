package decide

import (
	"fmt"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/space"
	"hone/loop/statistics"
)

// learningObjective is one thing that a campaign learns from, such as a model line's errors on a task,
// together with its lines of evidence and the rates computed from them.
type learningObjective struct {
	learned space.Learned
	// shared is set if another objective has the same task, metric and model line.
	shared bool
	// evidence holds the rows drawn from the target and from mixtures. probes holds the rows drawn from
	// suspected slices, which are informative about those slices only.
	evidence, probes *evidence.Evidence
	strata           []uint16
	discount         []float64
	// newest is the row count of the newest model version.
	newest int64
	// correlation is the intraclass correlation of errors within groups.
	correlation float64
	// overall is the failure rate over all versions, with older ones discounted. goal is the same rate over
	// the rows drawn from the target only. loss is the newest version's mean metric value.
	overall, goal, loss float64
}

// objectives splits the evidence by learning objective. The result is cached.
func (d *decision) objectives() []*learningObjective {
	if d.cachedObjectives != nil {
		return d.cachedObjectives
	}
	e := d.evidence
	objectives := make([]*learningObjective, max(1, len(e.Learned)))
	for from := range objectives {
		l := &learningObjective{learned: space.Learned{Importance: 1}}
		if from < len(e.Learned) {
			l.learned = e.Learned[from]
		}
		l.evidence = evidence.Filter(e, func(i int) bool { return int(e.From[i]) == from && e.Source[i] != space.SourceProbe })
		l.probes = evidence.Filter(e, func(i int) bool { return int(e.From[i]) == from && e.Source[i] == space.SourceProbe })
		l.strata, l.discount = evidence.Strata(l.evidence, d.policy.Memory, d.policy.Window)
		for i := range l.evidence.Len() {
			if l.evidence.Age[i] == 0 {
				l.newest += l.evidence.Rows[i]
			}
		}
		l.correlation = evidence.IntraclassCorrelation(l.evidence)
		all := l.count(nil, nil)
		if all.n > 0 {
			l.overall = all.k / all.n
		}
		l.goal = l.overall
		if target := l.count(nil, func(i int) bool { return l.evidence.Source[i] == space.SourceTarget }); target.n > 0 {
			l.goal = target.k / target.n
		}
		l.loss = all.loss
		for _, other := range objectives[:from] {
			if other.plainName() == l.plainName() {
				other.shared, l.shared = true, true
			}
		}
		objectives[from] = l
	}
	d.cachedObjectives = objectives
	return objectives
}

// sliceEvidence summarises an objective's evidence on one slice.
type sliceEvidence struct {
	// For the newest version: the raw counts of rows, groups and failures; the effective sample size in
	// deployment and the failures among it; and the mean metric value.
	rows, groups, failures  int64
	effective, failed, loss float64
	// n and k are the effective rows and failures over all versions, with older ones discounted.
	n, k float64
}

// rate is the newest version's failure rate in deployment.
func (c *sliceEvidence) rate() float64 { return statistics.Ratio(c.failed, c.effective) }

// count counts the lines in a slice for which wanted returns true; nil means all.
func (l *learningObjective) count(slice space.Slice, wanted func(line int) bool) sliceEvidence {
	e := l.evidence
	var c sliceEvidence
	sums, newest, losses := make([]evidence.Stratum, len(l.discount)), make([]evidence.Stratum, len(l.discount)), make([]evidence.Stratum, len(l.discount))
	var members *evidence.GroupValues[float64]
	mates := 0.0
	for i := range e.Len() {
		discount := l.discount[l.strata[i]]
		if discount == 0 && e.Age[i] > 0 || !evidence.MatchesLine(e, slice, i) || wanted != nil && !wanted(i) {
			continue
		}
		weight, fails, squares := evidence.LineSums(e, i)
		sums[l.strata[i]].Add(weight, fails, squares)
		if e.Age[i] > 0 {
			continue
		}
		newest[l.strata[i]].Add(weight, fails, squares)
		losses[l.strata[i]].Add(weight, float64(e.Weight[i])/evidence.MicroUnits*float64(e.Loss[i])/evidence.MicroUnits, squares)
		rows := float64(e.Rows[i])
		c.rows += e.Rows[i]
		c.failures += e.Failures[i]
		if group := e.Group[i]; group == 0 {
			c.groups += e.Rows[i]
			mates += rows
		} else {
			if members == nil {
				members = evidence.NewGroupValues[float64](e.Group)
			}
			of := members.At(group)
			had := *of
			if had == 0 {
				c.groups++
			}
			*of = had + rows
			mates += (had+rows)*(had+rows) - had*had
		}
	}
	c.n, c.k = evidence.PoolStrata(sums, l.discount)
	even := slices.Repeat([]float64{1}, len(l.discount))
	c.effective, c.failed = evidence.PoolStrata(newest, even)
	if c.effective > 0 {
		// A mean loss may be negative, so it cannot use pool, which assumes failure counts.
		for i := range losses {
			if s := &losses[i]; s.Squares > 0 {
				c.loss += s.Weight / s.Squares * s.Fails / c.effective
			}
		}
		design := evidence.DesignEffect(mates/float64(c.rows), l.correlation)
		c.effective, c.failed = c.effective/design, c.failed/design
		c.n, c.k = c.n/design, c.k/design
	}
	return c
}

// name returns the objective's display name: its task, metric and model line, plus its evaluation set if that
// is needed to distinguish it from another objective.
func (l *learningObjective) name() string {
	if l.shared && l.learned.EvalSet != "" {
		return l.plainName() + " on " + l.learned.EvalSet
	}
	return l.plainName()
}

func (l *learningObjective) plainName() string {
	join := func(separator string, parts ...string) string {
		return strings.Join(lists.Filter(parts, func(part string) bool { return part != "" }), separator)
	}
	return join(" of ", join(" by ", l.learned.Task, l.learned.Metric), l.learned.ModelLine)
}

// fails formats a rate as a verb phrase: a failure frequency or, for graded metrics, a mean severity.
func (l *learningObjective) fails(rate float64) string {
	if l.learned.Graded() {
		return "has a mean severity of " + display.Percent(rate)
	}
	return "fails " + display.Percent(rate) + " of the time"
}

// failed is fails in the past tense.
func (l *learningObjective) failed(rate float64) string {
	if l.learned.Graded() {
		return "had a mean severity of " + display.Percent(rate)
	}
	return "failed " + display.Percent(rate)
}

// rows formats the number of rows that a rate was measured on.
func (l *learningObjective) rows(c *sliceEvidence) string {
	if l.learned.Graded() {
		return fmt.Sprintf("%d rows", c.rows)
	}
	return fmt.Sprintf("%d of %d rows", c.failures, c.rows)
}

// describeObjectives returns a note that explains how several objectives are weighted.
func describeObjectives(objectives []*learningObjective) string {
	parts := lists.Map(objectives, func(l *learningObjective) string {
		return fmt.Sprintf("%s (importance %g)", l.name(), l.learned.Importance)
	})
	return fmt.Sprintf("The round combines %s: each is searched by itself, and a slice is worth the mean of what it is worth to each, weighed by importance.",
		display.Join(parts))
}
