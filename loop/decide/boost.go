package decide

import (
	"math"

	"hone/loop/evidence"
	"hone/loop/space"
	"hone/loop/statistics"
)

// mixturePart is a component of a training mixture before quotas are assigned: a slice with its share or, if
// the slice is empty, the base or the curriculum over it.
type mixturePart struct {
	// over is the distribution that the part draws from. cell holds the part's slice, and the evidence on that slice.
	over   space.Over
	cell   evidence.Cell
	share  float64
	reason *space.Reason
	// signal names the signal that added the part, if any did.
	signal string
	// undampedValue is the slice's value before damping.
	undampedValue float64
	// objective is the learning objective that produced reason, or nil.
	objective *learningObjective
	// rows lists the slices that the part's samples are drawn from; they are not rows of evidence. It is set only for a
	// coverage part, which makes one sample of each slice, and for a replay part, whose samples cycle through the
	// slices.
	rows   []space.Slice
	replay bool
}

// sliceSmoothing is the number of pseudo-rows at the overall rate that are added to a slice's failure rate.
const sliceSmoothing = 8

// valueSlice computes a slice's acquisition value: v = risk · π(s)^(1-b) · max(0, rate - goal) · damping / cost.
// π(s) is the slice's prevalence in deployment, b is Shares.Prevalence, and goal is the failure rate in deployment.
// If the error falls as n^-a with the number of samples n, the marginal gain of a sample is proportional to a·excess/n,
// so shares proportional to v equalise that gain across slices.
func (d *decision) valueSlice(cell evidence.Cell, objective *learningObjective) (mixturePart, error) {
	prevalence, err := d.feasibility.Mass(d.round.Target, cell.Slice)
	if err != nil {
		return mixturePart{}, err
	}

	drawable, err := d.base.Drawable(d.feasibility, cell.Slice)
	if err != nil {
		return mixturePart{}, err
	}

	reason := &space.Reason{
		Support:    cell.N,
		Rate:       (cell.K + sliceSmoothing*objective.overallRate) / (cell.N + sliceSmoothing),
		Z:          cell.Z,
		P:          cell.P,
		Q:          cell.Q,
		Prevalence: prevalence,
		Risk:       d.risk(cell.Slice),
		Damping:    1,
		Cost:       d.cost(cell.Slice),
	}

	// current has the newest version's results on the whole slice. A quarantined slice gets no value.
	current := objective.count(cell.Slice, nil)
	quarantined := false

	// A slice that has been boosted before has a damping factor, and an anchor to measure progress against: its
	// failure rate when it was first boosted (see damping.go).
	if remembered := findMemoryEntry(&d.round.Memory, cell.Slice); remembered != nil {
		d.resetIfForgotten(remembered, &cell, objective)
		reason.Damping = remembered.Damping
		quarantined = remembered.Quarantined
		reason.Since = remembered.Round
		reason.Progress = statistics.Ratio(remembered.AnchorFailures, remembered.AnchorRows) - current.newest.rate()
	}

	// The lift is relative to the rate in deployment, or to the rate over all rows if the former is 0.
	reason.Lift = reason.Rate / objective.overallRate
	if objective.targetRate > 0 {
		reason.Lift = reason.Rate / objective.targetRate
	}

	fillReason(reason, &current, objective)
	part := mixturePart{cell: cell, reason: reason, objective: objective}

	// A slice is not boosted if it never occurs in deployment, cannot be drawn, or is banned.
	if prevalence > 0 && drawable && !banned(d.protected.bans, cell.Slice) {
		excess := max(0, reason.Rate-objective.targetRate)
		part.undampedValue = reason.Risk * math.Pow(prevalence, 1-d.policy.Shares.Prevalence) * excess / reason.Cost
	}
	if !quarantined {
		reason.Value = part.undampedValue * reason.Damping
	}
	return part, nil
}

// untestedReason returns the reason of a part that no statistical test has chosen. P and Q are the p-value and
// q-value, and Risk and Damping are multipliers, so 1 is neutral for all four.
func untestedReason(sentence string) *space.Reason {
	return &space.Reason{P: 1, Q: 1, Risk: 1, Damping: 1, Sentence: sentence}
}

// fillReason records the newest model version's results on a slice.
func fillReason(reason *space.Reason, counts *sliceEvidence, objective *learningObjective) {
	reason.Rows = counts.rows
	reason.Groups = counts.groups
	reason.Failures = counts.failures
	reason.Effective = counts.newest.rows
	reason.Measured = counts.newest.rate()
	reason.Lower, reason.Upper = statistics.AlwaysValid(counts.newest.failures, counts.newest.rows)

	learned := &objective.definition
	if learned.Graded() {
		reason.Graded = &space.Grade{Unit: learned.Unit, Best: learned.Best, Cap: learned.Cap}
	}
	if learned.Unit != "" && counts.rows > 0 {
		reason.Loss = &space.Loss{
			Metric:     learned.Metric,
			Unit:       learned.Unit,
			Slice:      counts.meanMetric,
			Deployment: objective.meanMetric,
		}
	}
}

// fillFromEvidence fills reason with the newest version's results on a slice, under the first learning objective.
func (d *decision) fillFromEvidence(reason *space.Reason, slice space.Slice) {
	objective := d.objectives()[0]
	counts := objective.count(slice, nil)
	fillReason(reason, &counts, objective)
}

// risk returns the greatest risk weight among the slices that contain slice, or 1 if there is none.
func (d *decision) risk(slice space.Slice) float64 {
	weight := 1.0
	found := false
	for _, r := range d.space.Risks {
		if slice.Within(r.Slice) && (!found || r.Weight > weight) {
			weight = r.Weight
			found = true
		}
	}
	return weight
}
