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
	// definition names the objective (task, metric, model line, evaluation set) and gives its importance.
	definition space.Learned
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
	// the rows drawn from the target only. meanMetric is the newest version's mean metric value.
	overallRate, targetRate, meanMetric float64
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
		objective := &learningObjective{definition: space.Learned{Importance: 1}}
		if index < len(e.Learned) {
			objective.definition = e.Learned[index]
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
		objective.overallRate = all.allVersions.rate()
		objective.targetRate = objective.overallRate
		target := objective.count(nil, func(i int) bool { return objective.evidence.Source[i] == space.SourceTarget })
		if target.allVersions.rows > 0 {
			objective.targetRate = target.allVersions.rate()
		}

		objective.meanMetric = all.meanMetric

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
	// newest counts the newest version's rows, weighted to match deployment. allVersions counts those of all versions
	// likewise, with older ones discounted.
	newest, allVersions effectiveCounts
	// meanMetric is the newest version's mean metric value.
	meanMetric float64
}

// effectiveCounts is an effective sample size, and the failures among that many rows.
type effectiveCounts struct {
	rows, failures float64
}

// rate is the failure rate, or 0 without rows.
func (c effectiveCounts) rate() float64 { return statistics.Ratio(c.failures, c.rows) }

// count sums the evidence of the lines in a slice for which include returns true; a nil include means all.
func (objective *learningObjective) count(slice space.Slice, include func(line int) bool) sliceEvidence {
	e := objective.evidence
	var out sliceEvidence

	// Sum by stratum: the failures of all versions, those of the newest version, and the newest version's losses.
	allVersions := make([]evidence.Stratum, len(objective.discount))
	newest := make([]evidence.Stratum, len(objective.discount))
	losses := make([]evidence.Stratum, len(objective.discount))
	var groups groupSizes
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

		out.rows += e.Rows[i]
		out.failures += e.Failures[i]
		groups.add(e, i)
	}

	out.groups = groups.count
	out.allVersions.rows, out.allVersions.failures = evidence.PoolStrata(allVersions, objective.discount)
	undiscounted := space.Ones(len(objective.discount))
	out.newest.rows, out.newest.failures = evidence.PoolStrata(newest, undiscounted)
	if out.newest.rows > 0 {
		// In losses, the field Fails holds weighted losses. They may be negative, so PoolStrata does not apply. Each
		// stratum's mean counts by its effective size: (Fails/Weight)·(Weight²/Squares) = Weight/Squares·Fails.
		for _, s := range losses {
			if s.Squares > 0 {
				out.meanMetric += s.Weight / s.Squares * s.Fails / out.newest.rows
			}
		}

		// Correlated rows of one group count for less. Only the newest version's groups are measured, so their mean size
		// stands in for that of all versions, and nothing is corrected if that version has no rows.
		designEffect := evidence.DesignEffect(groups.sumOfSquares/float64(out.rows), objective.correlation)
		out.newest.rows /= designEffect
		out.newest.failures /= designEffect
		out.allVersions.rows /= designEffect
		out.allVersions.failures /= designEffect
	}

	return out
}

// groupSizes accumulates the sizes of groups, which are sets of correlated rows.
type groupSizes struct {
	count int64
	// sumOfSquares is the sum of the squared sizes. Divided by the rows, it is the mean size of a row's group.
	sumOfSquares float64
	sizes        *evidence.GroupValues[float64]
}

// add adds the rows of a line to their group.
func (g *groupSizes) add(e *evidence.Evidence, line int) {
	rows := float64(e.Rows[line])
	if e.Group[line] == 0 { // no group: each row is a group of its own
		g.count += e.Rows[line]
		g.sumOfSquares += rows
		return
	}

	if g.sizes == nil {
		g.sizes = evidence.NewGroupValues[float64](e.Group)
	}
	size := g.sizes.At(e.Group[line])
	previous := *size
	if previous == 0 {
		g.count++
	}
	*size = previous + rows
	g.sumOfSquares += (previous+rows)*(previous+rows) - previous*previous
}

// ofProbes returns an objective whose count sums this one's probes, over the newest window model versions, each
// discounted by the factor memory against the next. It supports nothing but count.
func (objective *learningObjective) ofProbes(memory float64, window int) *learningObjective {
	probes := &learningObjective{evidence: objective.probes, correlation: objective.correlation}
	probes.strata, probes.discount = evidence.Strata(objective.probes, memory, window)
	return probes
}

// name returns the objective's display name: its task, metric and model line, plus its evaluation set if that
// is needed to distinguish it from another objective.
func (objective *learningObjective) name() string {
	if objective.ambiguousName && objective.definition.EvalSet != "" {
		return objective.plainName() + " on " + objective.definition.EvalSet
	}
	return objective.plainName()
}

// plainName is name without the evaluation set: "TASK by METRIC of LINE", omitting whichever are empty.
func (objective *learningObjective) plainName() string {
	join := func(separator string, parts ...string) string {
		return strings.Join(lists.Filter(parts, func(part string) bool { return part != "" }), separator)
	}
	def := objective.definition
	return join(" of ", join(" by ", def.Task, def.Metric), def.ModelLine)
}

// failsText formats a rate as a verb phrase: a failure frequency or, for graded metrics, a mean severity.
func (objective *learningObjective) failsText(rate float64) string {
	if objective.definition.Graded() {
		return "has a mean severity of " + display.Percent(rate)
	}
	return "fails " + display.Percent(rate) + " of the time"
}

// failedText is failsText in the past tense, and without "of the time".
func (objective *learningObjective) failedText(rate float64) string {
	if objective.definition.Graded() {
		return "had a mean severity of " + display.Percent(rate)
	}
	return "failed " + display.Percent(rate)
}

// rowsText formats the number of rows that a rate was measured on.
func (objective *learningObjective) rowsText(c *sliceEvidence) string {
	if objective.definition.Graded() {
		return fmt.Sprintf("%d rows", c.rows)
	}
	return fmt.Sprintf("%d of %d rows", c.failures, c.rows)
}

// describeObjectives lists several objectives with their weights.
func describeObjectives(objectives []*learningObjective) string {
	parts := lists.Map(objectives, func(l *learningObjective) string {
		return fmt.Sprintf("%s (importance %g)", l.name(), l.definition.Importance)
	})
	return display.Join(parts)
}
