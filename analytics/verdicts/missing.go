package verdicts

// This file keeps a model from winning by omitting its failures. An outcome is missing from a side if only the other
// side has it. Outcomes are seldom missing at random, so an interval covers the worst case (Manski 1989): the side that
// lacks an outcome has failed on it, and the other has not.

// The warning and the outlook of a result that missing outcomes leave undecided.
const (
	missingWarning = "The leading model lacks outcomes that the other has. If it failed on those, it may not be better."
	missingRemedy  = "To decide, report every example for both models, as a failure where a model gives no answer."
	classRemedy    = "To decide, report every class for both models."
)

// widen extends an interval of side 1's gain in accuracy to the worst case for either side.
func (s *Sums) widen(gain [2]float64) [2]float64 {
	missingShare := func(side int) float64 { return s.Missing[side] / max(1, s.Missing[side]+s.N[side]) }
	return [2]float64{
		gain[0] - missingShare(1)*(1+gain[0]),
		gain[1] + missingShare(0)*(1-gain[1]),
	}
}

// Interval is like that of the embedded Difference, but allows for missing outcomes.
func (s *Sums) Interval(alpha float64) (lower, expected, upper float64) {
	lower, expected, upper = s.Difference.Interval(alpha)
	gain := s.widen([2]float64{-upper, -lower}) // a gain is a decrease of the failure rate
	return -gain[1], expected, -gain[0]
}

// allowForMissing widens a result's interval, and withdraws a conclusion that missing outcomes could reverse.
func (r *Result) allowForMissing() {
	if r.Overall != nil {
		r.Interval = r.Overall.widen(r.Interval)
		losesConclusion := conclusionOf(r.Interval) != r.Conclusion
		losesLead := r.Gain != 0 && conclusionOf(r.Overall.widen([2]float64{r.Gain, r.Gain})) == Undecided
		r.dependsOnMissing = losesConclusion || losesLead
	} else if r.leaderLacksOutcomes() { // a criterion has no worst case: one example can outweigh all others
		r.dependsOnMissing = true
		r.hasInterval = false
		r.conclude(0)
	}

	if r.dependsOnMissing {
		r.Conclusion = Undecided
		r.MoreSeeds = 0
	}
}

func (r *Result) lacksOutcomes() bool {
	return r.missing != [2]int64{} || (r.Overall != nil && r.Overall.Missing != [2]float64{})
}

func (r *Result) leaderLacksOutcomes() bool {
	return (r.Gain > 0 && r.missing[1] > 0) || (r.Gain < 0 && r.missing[0] > 0)
}
