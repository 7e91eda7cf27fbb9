package decide

import (
	"math"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/statistics"
)

// deploymentEvidence is evidence reweighted to the deployment distribution, for strategies that work on
// levels or pairs of levels. A line's weight is memory^age times its rows times their importance weight.
// Probes have weight 0, because they are drawn from suspected slices only.
type deploymentEvidence struct {
	evidence *evidence.Evidence
	// weight is that of each line.
	weight []float64
	// importance is the weight of a single row of each line.
	importance []float64
	// rate is the weighted failure rate over all lines.
	rate float64
}

// weightedRate accumulates a weighted failure rate: the total weight, the weight of failures, and the sum of
// squared row weights.
type weightedRate struct{ weight, failures, squares float64 }

// add counts a line. The conversions prevent fused multiply-adds, so that all machines get the same sums.
func (s *weightedRate) add(d *deploymentEvidence, line int) {
	w := d.weight[line]
	s.weight += w
	s.failures += float64(w * statistics.Ratio(d.evidence.Failures[line], d.evidence.Rows[line]))
	s.squares += float64(w * d.importance[line])
}

// effectiveRows returns Kish's effective sample size.
func (s *weightedRate) effectiveRows() float64 { return statistics.Ratio(s.weight*s.weight, s.squares) }

// smoothed returns the failure rate after adding the given number of pseudo-rows at the prior rate.
func (s *weightedRate) smoothed(prior, priorRows float64) float64 {
	if s.weight == 0 {
		return prior
	}
	n := s.effectiveRows()
	return (n*s.failures/s.weight + priorRows*prior) / (n + priorRows)
}

// reweightToDeployment reweights the evidence to the deployment distribution. It returns nil if the newest model
// version has fewer rows than the policy's minimum, and adds a note unless it has none. It also sets the round's
// FailureRate. Here too, the conversions to float64 prevent fused multiply-adds.
func (d *decision) reweightToDeployment() *deploymentEvidence {
	e := d.evidence
	out := &deploymentEvidence{evidence: e, weight: make([]float64, e.Len()), importance: make([]float64, e.Len())}
	var total weightedRate

	// rows and failed count rows and failures, discounted by age but without importance weights.
	newestRows := int64(0)
	rows := 0.0
	failed := 0.0
	for i := range out.weight {
		if e.Age[i] == 0 {
			newestRows += e.Rows[i]
		}
		if int(e.Age[i]) >= d.policy.Window { // only that many model versions count
			continue
		}

		discount := math.Pow(d.policy.Memory, float64(e.Age[i]))
		rows += float64(discount * float64(e.Rows[i]))
		failed += float64(discount * float64(e.Failures[i]))
		if e.Source[i] == space.SourceProbe {
			continue
		}
		out.importance[i] = float64(discount * float64(e.Weight[i]) / evidence.MicroUnits)
		out.weight[i] = out.importance[i] * float64(e.Rows[i])
		total.add(out, i)
	}

	if rows > 0 {
		d.round.FailureRate = failed / rows
	}
	if total.weight > 0 {
		out.rate = total.failures / total.weight
	}

	switch {
	case newestRows == 0:
		return nil
	case newestRows < int64(d.policy.MinimumRows):
		d.note(roundnote.TooFewRowsForDeployment, newestRows, d.policy.MinimumRows)
		return nil
	}
	return out
}

// levels sums the evidence of every level, by factor.
func (d *deploymentEvidence) levels(s *space.Space) [][]weightedRate {
	out := space.PerLevel[weightedRate](s)
	for f := range out {
		for i, code := range d.evidence.Codes[f] {
			if code.IsLevel() && d.weight[i] > 0 {
				out[f][code].add(d, i)
			}
		}
	}
	return out
}

// neutralTilt is a tilt of 1 for every level of every factor.
func neutralTilt(s *space.Space) [][]float64 {
	return lists.Map(s.Factors, func(f space.Factor) []float64 { return space.Ones(len(f.Levels)) })
}

// previousScores returns the scores that the strategy stored in the previous round, for slices that the space still
// has. It returns nil if a different strategy decided that round.
func (d *decision) previousScores() []space.Scored {
	if d.previous == nil || d.previous.Strategy != d.policy.Strategy {
		return nil
	}
	return lists.Filter(d.previous.Memory.Scores, func(s space.Scored) bool {
		return space.ValidatePredicates(d.space, "", s.Slice) == nil
	})
}

// storeLevelScores adds the positive values, by factor and level, to the round's memory, and reports whether there are
// any.
func (d *decision) storeLevelScores(values [][]float64) bool {
	before := len(d.round.Memory.Scores)
	for f := range values {
		for l, value := range values[f] {
			if value > 0 {
				d.round.Memory.Scores = append(d.round.Memory.Scores, space.Scored{
					Slice: space.Slice{{Factor: f, Level: l}},
					Value: value,
					Round: d.budget.Number,
				})
			}
		}
	}
	return len(d.round.Memory.Scores) > before
}

// mostTilted names the level that a tilt raises most, among those that the base draws.
func (d *decision) mostTilted(tilt [][]float64) string {
	best := space.Slice(nil)
	maxTilt := 1.0
	for f := range tilt {
		for l, t := range tilt[f] {
			if t > maxTilt && space.LevelMass(space.MarginalRow(d.round.Base[f], 0, len(tilt[f])), l) > 0 {
				best = space.Slice{{Factor: f, Level: l}}
				maxTilt = t
			}
		}
	}

	if best == nil {
		return "no level is raised"
	}
	return d.space.Describe(best) + " is raised most"
}
