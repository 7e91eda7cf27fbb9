package loop

import (
	"hone/loop/statistics"
	"math"
)

// mixturePart is a part of a training mixture: a slice with its share, or, without a
// predicate, the base or the curriculum over it.
type mixturePart struct {
	over   Over
	cell   cell
	share  float64
	reason *Reason
	// worth is what the slice's value would be without damping.
	worth float64
	// lesson is the one that gave the reason; nil if no lesson did.
	lesson *lesson
	// rows are the slices that a coverage makes one sample of each; nil for any other
	// part but a replay, whose samples take them in turn.
	rows   []Slice
	replay bool
}

// smoothing is how strongly a slice's rate is shrunk: as if so many rows with the
// overall rate had been seen.
const smoothing = 8

// value computes what a slice is worth: v = risk · π(s)^(1-b) · max(0, rate - goal) ·
// damping / cost. If the error falls like n^-a, one more sample gains in proportion to
// a·excess/n, so shares in proportion to v make that gain equal for all slices.
func (d *decision) value(c cell, l *lesson) (mixturePart, error) {
	prevalence, err := d.feasibility.mass(d.round.Target, c.slice)
	if err != nil {
		return mixturePart{}, err
	}
	drawable, err := d.base.drawable(d.feasibility, c.slice)
	if err != nil {
		return mixturePart{}, err
	}
	reason := &Reason{
		Support: c.n, Rate: (c.k + smoothing*l.overall) / (c.n + smoothing),
		Z: c.z, P: c.p, Q: c.q, Prevalence: prevalence, Risk: d.risk(c.slice), Damping: 1, Cost: d.cost(c.slice),
	}
	now := l.count(c.slice, nil)
	quarantined := false
	if m := d.round.Memory.find(c.slice); m != nil {
		d.revive(m, &c, l)
		reason.Damping, quarantined = m.Damping, m.Quarantined
		reason.Since, reason.Progress = m.Round, statistics.Ratio(m.AnchorFailures, m.AnchorRows)-now.rate()
	}
	reason.Lift = reason.Rate / l.overall
	if l.goal > 0 {
		reason.Lift = reason.Rate / l.goal
	}
	reason.fill(&now, l)
	b := mixturePart{cell: c, reason: reason, lesson: l}
	// A slice is not boosted if deployment never shows it, or if it cannot be drawn or
	// is banned.
	if prevalence > 0 && drawable && !banned(d.protected.bans, c.slice) {
		b.worth = reason.Risk * math.Pow(prevalence, 1-d.policy.Shares.Prevalence) * max(0, reason.Rate-l.goal) / reason.Cost
	}
	if !quarantined {
		reason.Value = b.worth * reason.Damping
	}
	return b, nil
}

// fill says what the newest model version did in a slice.
func (r *Reason) fill(c *sliceEvidence, l *lesson) {
	r.Rows, r.Groups, r.Failures = c.rows, c.groups, c.failures
	r.Effective, r.Measured = c.worth, c.rate()
	r.Lower, r.Upper = statistics.AlwaysValid(c.failed, c.worth)
	if l.learned.Graded() {
		r.Graded = &Grade{Unit: l.learned.Unit, Best: l.learned.Best, Cap: l.learned.Cap}
	}
	if l.learned.Unit != "" && c.rows > 0 {
		r.Loss = &Loss{Metric: l.learned.Metric, Unit: l.learned.Unit, Slice: c.loss, Deployment: l.loss}
	}
}

// count says in a reason what the newest version did in a slice, by the first lesson.
func (d *decision) count(reason *Reason, slice Slice) {
	l := d.lessons()[0]
	c := l.count(slice, nil)
	reason.fill(&c, l)
}

// risk is the greatest risk weight of all slices around this one; 1 if there is none.
func (d *decision) risk(slice Slice) float64 {
	weight, named := 1.0, false
	for _, r := range d.space.Risks {
		if slice.Within(r.Slice) && (!named || r.Weight > weight) {
			weight, named = r.Weight, true
		}
	}
	return weight
}
