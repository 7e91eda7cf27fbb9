package decide

import (
	"fmt"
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
	// learned names the objective (task, metric, model line, evaluation set) and gives its importance.
	learned space.Learned
	// ambiguousName is set if another objective has the same task, metric and model line.
	ambiguousName bool
	// evidence holds the rows drawn from the target and from mixtures. probes holds the rows drawn from
	// suspected slices, which are informative about those slices only.
	evidence, probes *evidence.Evidence
	// A stratum is the lines of one model version, source and origin (real or synthetic). strata has the stratum of
	// each line of evidence, and discount the weight of each stratum, which falls with its age.
	strata   []uint16
	discount []float64
	// newestRows is the row count of the newest model version.
	newestRows int64
	// correlation is the intraclass correlation of errors within groups.
	correlation float64
	// overallRate is the failure rate over all versions, with older ones discounted. targetRate is the same rate over
	// the rows drawn from the target only. loss is the newest version's mean metric value.
	overallRate, targetRate, loss float64
}

// objectives splits the evidence by learning objective. The result is cached.
func (d *decision) objectives() []*learningObjective {
	if d.cachedObjectives != nil {
		return d.cachedObjectives
	}

	e := d.evidence

	// Evidence that lists no objectives has a single, unnamed one.
	objectives := make([]*learningObjective, max(1, len(e.Learned)))
	for index := range objectives {
		objective := &learningObjective{learned: space.Learned{Importance: 1}}
		if index < len(e.Learned) {
			objective.learned = e.Learned[index]
		}

		// Select the objective's lines. e.From holds the index of each line's objective.
		objective.evidence = evidence.Filter(e, func(i int) bool {
			return int(e.From[i]) == index && e.Source[i] != space.SourceProbe
		})
		objective.probes = evidence.Filter(e, func(i int) bool {
			return int(e.From[i]) == index && e.Source[i] == space.SourceProbe
		})
		objective.strata, objective.discount = evidence.Strata(objective.evidence, d.policy.Memory, d.policy.Window)

		for i := range objective.evidence.Len() {
			if objective.evidence.Age[i] == 0 {
				objective.newestRows += objective.evidence.Rows[i]
			}
		}

		// Compute the overall rates. Without rows from the target, the rate over all rows stands in for deployment.
		objective.correlation = evidence.IntraclassCorrelation(objective.evidence)
		all := objective.count(nil, nil)
		if all.n > 0 {
			objective.overallRate = all.k / all.n
		}

		objective.targetRate = objective.overallRate
		target := objective.count(nil, func(i int) bool { return objective.evidence.Source[i] == space.SourceTarget })
		if target.n > 0 {
			objective.targetRate = target.k / target.n
		}

		objective.loss = all.loss

		for _, other := range objectives[:index] {
			if other.plainName() == objective.plainName() {
				other.ambiguousName = true
				objective.ambiguousName = true
			}
		}
		objectives[index] = objective
	}

	d.cachedObjectives = objectives
	return objectives
}

// isReal and isSynthetic select lines of the objective's evidence by their origin, for count.
func (objective *learningObjective) isReal(line int) bool {
	return objective.evidence.Origin[line] == evidence.Real
}

func (objective *learningObjective) isSynthetic(line int) bool {
	return objective.evidence.Origin[line] == evidence.Synthetic
}

// sliceEvidence summarises an objective's evidence on one slice.
type sliceEvidence struct {
	// rows, groups and failures are the newest version's raw counts.
	rows, groups, failures int64
	// effective is the newest version's effective sample size when its rows are weighted to match deployment. failed
	// is the failures among that size, and loss the mean metric value.
	effective, failed, loss float64
	// n and k are the effective rows and failures over all versions, with older ones discounted.
	n, k float64
}

// rate is the newest version's failure rate in deployment.
func (c *sliceEvidence) rate() float64 { return statistics.Ratio(c.failed, c.effective) }

// count sums the evidence of the lines in a slice for which include returns true; a nil include means all.
func (objective *learningObjective) count(slice space.Slice, include func(line int) bool) sliceEvidence {
	e := objective.evidence
	var out sliceEvidence

	// Sum by stratum: the failures of all versions, those of the newest version, and the newest version's losses.
	// A Stratum sums weights, weighted failures and squared weights. In losses, its field Fails holds weighted losses.
	allVersions := make([]evidence.Stratum, len(objective.discount))
	newest := make([]evidence.Stratum, len(objective.discount))
	losses := make([]evidence.Stratum, len(objective.discount))
	var groupSizes *evidence.GroupValues[float64]

	// The sum of the squared group sizes, divided by the rows, is the mean size of a row's group.
	sumSquaredSizes := 0.0
	for i := range e.Len() {
		stratum := objective.strata[i]
		tooOld := objective.discount[stratum] == 0 && e.Age[i] > 0
		if tooOld || !evidence.MatchesLine(e, slice, i) || (include != nil && !include(i)) {
			continue
		}

		weight, fails, squares := evidence.LineSums(e, i)
		allVersions[stratum].Add(weight, fails, squares)
		if e.Age[i] > 0 {
			continue
		}

		// The rest concerns the newest version only. Weights and losses are stored as integer millionths.
		weightedLoss := float64(e.Weight[i]) / evidence.MicroUnits * float64(e.Loss[i]) / evidence.MicroUnits
		newest[stratum].Add(weight, fails, squares)
		losses[stratum].Add(weight, weightedLoss, squares)

		rows := float64(e.Rows[i])
		out.rows += e.Rows[i]
		out.failures += e.Failures[i]

		// A group is a set of correlated rows. Group 0 means none: each row is then a group of its own.
		if group := e.Group[i]; group == 0 {
			out.groups += e.Rows[i]
			sumSquaredSizes += rows
		} else {
			if groupSizes == nil {
				groupSizes = evidence.NewGroupValues[float64](e.Group)
			}
			size := groupSizes.At(group)
			previous := *size
			if previous == 0 {
				out.groups++
			}
			*size = previous + rows

			// Replace the square of the group's previous size by that of its new size.
			sumSquaredSizes += (previous+rows)*(previous+rows) - previous*previous
		}
	}

	// Pool the strata. Then divide by the design effect, because correlated rows of one group count for less.
	out.n, out.k = evidence.PoolStrata(allVersions, objective.discount)
	undiscounted := space.Ones(len(objective.discount))
	out.effective, out.failed = evidence.PoolStrata(newest, undiscounted)
	if out.effective > 0 {
		// A mean loss may be negative, so it cannot use PoolStrata, which assumes failure counts. Each stratum's mean,
		// Fails/Weight, counts by the stratum's effective size, Weight²/Squares.
		for i := range losses {
			if s := &losses[i]; s.Squares > 0 {
				out.loss += s.Weight / s.Squares * s.Fails / out.effective
			}
		}
		designEffect := evidence.DesignEffect(sumSquaredSizes/float64(out.rows), objective.correlation)
		out.effective /= designEffect
		out.failed /= designEffect
		out.n /= designEffect
		out.k /= designEffect
	}

	return out
}

// name returns the objective's display name: its task, metric and model line, plus its evaluation set if that
// is needed to distinguish it from another objective.
func (objective *learningObjective) name() string {
	if objective.ambiguousName && objective.learned.EvalSet != "" {
		return objective.plainName() + " on " + objective.learned.EvalSet
	}
	return objective.plainName()
}

// plainName is name without the evaluation set: "TASK by METRIC of LINE", omitting whichever are empty.
func (objective *learningObjective) plainName() string {
	join := func(separator string, parts ...string) string {
		return strings.Join(lists.Filter(parts, func(part string) bool { return part != "" }), separator)
	}
	return join(" of ", join(" by ", objective.learned.Task, objective.learned.Metric), objective.learned.ModelLine)
}

// failsText formats a rate as a verb phrase: a failure frequency or, for graded metrics, a mean severity.
func (objective *learningObjective) failsText(rate float64) string {
	if objective.learned.Graded() {
		return "has a mean severity of " + display.Percent(rate)
	}
	return "fails " + display.Percent(rate) + " of the time"
}

// failedText is failsText in the past tense.
func (objective *learningObjective) failedText(rate float64) string {
	if objective.learned.Graded() {
		return "had a mean severity of " + display.Percent(rate)
	}
	return "failed " + display.Percent(rate)
}

// rowsText formats the number of rows that a rate was measured on.
func (objective *learningObjective) rowsText(c *sliceEvidence) string {
	if objective.learned.Graded() {
		return fmt.Sprintf("%d rows", c.rows)
	}
	return fmt.Sprintf("%d of %d rows", c.failures, c.rows)
}

// describeObjectives returns a note that explains how several objectives are weighted.
func describeObjectives(objectives []*learningObjective) string {
	parts := lists.Map(objectives, func(l *learningObjective) string {
		return fmt.Sprintf("%s (importance %g)", l.name(), l.learned.Importance)
	})
	return fmt.Sprintf(
		"The round combines %s: each is searched by itself, and a slice is worth the mean of what it is worth to each, weighed by importance.",
		display.Join(parts))
}
