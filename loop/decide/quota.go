package decide

import (
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

// addTrainingComponents turns a mixture into training components, with shares in 1/2^32 and quotas that
// sum to the budget exactly.
func (d *decision) addTrainingComponents(mixture []mixturePart) {
	if d.budget.Train == 0 {
		return
	}

	shares := space.Quantise(shares(mixture))
	for i, part := range mixture {
		d.round.Components = append(d.round.Components, space.Component{
			Domain: sample.Train,
			Number: i,
			Over:   part.over,
			Slice:  part.cell.Slice,
			Cover:  part.rows,
			Replay: part.replay,
			Share:  space.LevelMass(shares, i),
			Reason: part.reason,
		})
	}

	d.allocateTraining(d.round.Components)
	d.guaranteeProtected(d.round.Components)
	for i := range mixture {
		c := &d.round.Components[i]
		d.recordSignal(c, mixture[i].signal)
		if len(c.Slice) == 0 || hasOwnSentence(c, mixture[i].signal) { // not a boost, so nothing to remember or explain
			continue
		}
		d.recordSamples(&mixture[i], c.Quota)
		if c.Reason != nil {
			c.Reason.Sentence = explain(d.space, c)
		}
	}
}

// allocateTraining distributes the training budget. Two kinds of component draw from a list of slices, their Cover. The
// coverage component, which comes last if there is one, gets exactly one sample for each of its slices. A replay cycles
// through its slices, which lie near real failures, and so shares the rest of the budget with the other components.
func (d *decision) allocateTraining(components []space.Component) {
	last := len(components) - 1
	coverageQuota := uint64(len(components[last].Cover))
	if components[last].Replay {
		coverageQuota = 0
	}
	if coverageQuota > 0 {
		components[last].Quota = coverageQuota
		components = components[:last]
	}
	d.allocate(components, d.budget.Train-coverageQuota)
}

// allocate distributes n samples over components in proportion to their shares, by the largest remainder
// method. Ties go to earlier components.
func (d *decision) allocate(components []space.Component, n uint64) {
	total := lists.SumOf(components, func(c space.Component) uint64 { return c.Share })
	type remainder struct {
		component int
		rest      uint64
	}
	rest := make([]remainder, len(components))
	unassigned := n
	for i := range components {
		// No overflow: both factors are below 2^32, except that one of them may equal it.
		product := components[i].Share * n
		if components[i].Share == space.Whole {
			components[i].Quota = n
			rest[i] = remainder{i, 0}
		} else {
			components[i].Quota = product / total
			rest[i] = remainder{i, product % total}
		}
		unassigned -= components[i].Quota
	}

	// Rounding down has left some samples unassigned. The components with the largest remainders get one each.
	lists.SortByDescending(rest, func(r remainder) uint64 { return r.rest })
	for i := range unassigned {
		components[rest[i].component].Quota++
	}
}

// splitByQuotaFactor divides every training component by the levels of QuotaBy, so that the counts of
// each level are exact too (C6).
func (d *decision) splitByQuotaFactor() error {
	if d.budget.QuotaBy == "" {
		return nil
	}

	factor := d.space.Factor(d.budget.QuotaBy)
	var out []space.Component
	for _, c := range d.round.Components {
		// A coverage or replay component is split by the levels that the slices of its Cover fix, and a slice that
		// fixes the factor needs no split. Any other component is split in proportion to its mass at each level.
		if len(c.Cover) > 0 {
			parts := splitCoverage(&c, factor, len(d.space.Factors[factor].Levels))
			if c.Replay {
				d.allocate(parts, c.Quota)
			}
			out = append(out, parts...)
			continue
		}

		if l := c.Slice.Level(factor); l >= 0 {
			c.By = &space.Predicate{Factor: factor, Level: l}
			out = append(out, c)
			continue
		}

		weights, err := d.levelMasses(&c, factor)
		if err != nil {
			return err
		}

		shares := space.Quantise(weights)
		parts := make([]space.Component, 0, len(weights))
		for l := range weights {
			if space.LevelMass(shares, l) == 0 {
				continue
			}
			part := c
			part.By = &space.Predicate{Factor: factor, Level: l}
			part.Share = space.LevelMass(shares, l)
			parts = append(parts, part)
		}

		// The parts' shares are fractions of c so far. Divide c's quota by them, and rescale them to sum to c's share.
		d.allocate(parts, c.Quota)
		space.Apportion(parts, c.Share)
		out = append(out, parts...)
	}

	for i := range out {
		out[i].Number = i
	}
	d.round.Components = out
	return nil
}

// levelMasses returns weights proportional to the shares of the quota_by factor's levels in a component.
func (d *decision) levelMasses(c *space.Component, factor int) ([]float64, error) {
	weights := make([]float64, len(d.space.Factors[factor].Levels))
	if d.round.TiltOf(c) != nil {
		// The component draws from the tilted base, whose strata are the levels of the quota_by factor.
		strata, err := d.base.Within(d.feasibility, c.Slice)
		for i := range strata {
			weights[strata[i].Stratum] = strata[i].Mass
		}
		return weights, err
	}

	marginals := d.round.Base
	if c.Over == space.OverCurriculum {
		marginals = d.round.Curriculum
	}

	// A level's weight is its probability within the component's slice, times the fraction of draws at that level that
	// the constraints accept.
	inSlice, _ := space.ConditionOn(d.space, marginals, c.Slice)
	for l := range weights {
		atLevel, mass := space.ConditionOn(d.space, inSlice, space.Slice{{Factor: factor, Level: l}})
		if atLevel == nil {
			continue
		}

		acceptance, err := d.feasibility.Acceptance(atLevel)
		if err != nil {
			return nil, err
		}
		if acceptance >= space.MinAcceptance {
			weights[l] = mass * acceptance
			continue
		}

		// The constraints reject almost all draws at this level. A boost or the curriculum can drop it, but
		// the base must cover the target's support, and a request must deliver what was asked for.
		isBase := len(c.Slice) == 0 && c.Over != space.OverCurriculum
		isRequest := len(d.budget.Make) > 0
		if acceptance > 0 && (isBase || isRequest) {
			return nil, invalid.Errorf("quota_by",
				"the constraints leave %.2g of %s; at least %g is needed for a quota of its own",
				acceptance, d.space.Describe(c.Slice.With(space.Predicate{Factor: factor, Level: l})),
				space.MinAcceptance).
				WithRemedy("split by another factor, or forbid the level altogether")
		}
	}

	return weights, nil
}

// balanceQuotas redistributes the quota of each training component among its parts, one for each level, so that the
// counts are exact over a whole campaign (C6). It changes no share, and no component's total. The round must have no
// evaluation components yet.
//
// A level is due its share of every round, which is rarely a whole number. Its deficit is what it was due so far, less
// what it got. Budget.Deficits carries the deficits into a round, and the round from one component to the next.
func (d *decision) balanceQuotas() {
	if len(d.budget.Deficits) == 0 {
		return
	}

	parts := d.round.Components
	b := balancer{
		deficits: slices.Clone(d.budget.Deficits),
		rates:    make([]float64, len(d.budget.Deficits)),
		margin:   1 / float64(2*max(1, len(d.budget.Deficits)-1)),
		samples:  lists.SumOf(parts, quotaOf),
	}
	for _, part := range parts {
		b.rates[part.By.Level] += float64(part.Share)
	}
	if len(d.budget.Make) > 0 { // no round follows, so the largest deficits are the most urgent
		b.rates = space.Ones(len(b.rates))
	}

	// Components with few levels come first, so that those with more choice can compensate for them.
	components := groupParts(parts)
	lists.SortBy(components, func(parts []space.Component) int { return len(parts) })
	for _, parts := range components {
		b.allocate(parts)
	}
}

func quotaOf(c space.Component) uint64 { return c.Quota }

// groupParts groups the parts that quota_by has made of each component. A part with a Cover stays alone, because its
// rows determine its quota. The groups share the memory of parts.
func groupParts(parts []space.Component) (groups [][]space.Component) {
	continues := func(a, b *space.Component) bool {
		hasRows := len(a.Cover)+len(b.Cover) > 0
		return !hasRows && a.Over == b.Over && a.Canary == b.Canary && a.Slice.Equal(b.Slice) && a.By.Level < b.By.Level
	}

	start := 0
	for end := 1; end <= len(parts); end++ {
		if end == len(parts) || !continues(&parts[end-1], &parts[end]) {
			groups = append(groups, parts[start:end])
			start = end
		}
	}
	return groups
}

// balancer assigns samples to levels by earliest deadline. While the levels' shares are constant, that keeps every
// deficit between -1 and 1 (Tijdeman 1980, the chairman assignment problem), which largest remainders do not.
type balancer struct {
	// deficits and rates are indexed by level. A rate is proportional to the level's share of the round.
	deficits, rates []float64
	// margin is the deficit from which a level is eligible for a sample. Its deadline is the deficit 1-margin.
	margin float64
	// samples is the round's number of training samples.
	samples uint64
}

// allocate divides the total quota of one component's parts among them, and updates the deficits.
func (b *balancer) allocate(parts []space.Component) {
	total := lists.SumOf(parts, quotaOf)

	// Give each level the whole samples that it is due.
	assigned := uint64(0)
	for i := range parts {
		part := &parts[i]
		deficit := &b.deficits[part.By.Level]
		*deficit += space.DueSamples(part, b.samples)
		part.Quota = min(total, uint64(max(0, math.Floor(*deficit))))
		*deficit -= float64(part.Quota)
		assigned += part.Quota
	}

	// That is too much if other levels have a surplus from earlier rounds. Spread the shortfall evenly.
	for ; assigned > total; assigned-- {
		var donor *space.Component
		for i := range parts {
			part := &parts[i]
			if part.Quota > 0 && (donor == nil || b.deficits[part.By.Level] < b.deficits[donor.By.Level]) {
				donor = part
			}
		}
		donor.Quota--
		b.deficits[donor.By.Level]++
	}

	for ; assigned < total; assigned++ {
		next := &parts[0]
		for i := range parts {
			if b.isMoreUrgent(parts[i].By.Level, next.By.Level) {
				next = &parts[i]
			}
		}
		next.Quota++
		b.deficits[next.By.Level]--
	}
}

// isMoreUrgent reports whether a level should get a sample before another one.
func (b *balancer) isMoreUrgent(level, other int) bool {
	isEligible := func(l int) bool { return b.deficits[l] >= b.margin }
	if isEligible(level) != isEligible(other) {
		return isEligible(level)
	}

	deadline := func(l int) float64 { return (1 - b.margin - b.deficits[l]) / b.rates[l] }
	return deadline(level) < deadline(other)
}

// addEvaluationComponents appends the evaluation components: samples of the target, then a component
// for each training component so that together they evaluate the mixture, then probes
// and pinned sets.
func (d *decision) addEvaluationComponents() {
	plan := d.budget.Evaluation
	training := len(d.round.Components)
	add := func(c space.Component) {
		c.Domain = sample.Evaluation
		c.Number = len(d.round.Components) - training
		d.round.Components = append(d.round.Components, c)
	}

	// Without a suspected slice, the probes' samples are drawn from the target.
	target := plan.Target
	probed := d.round.Memory.Probed
	if len(probed) == 0 {
		target += plan.Probe
	}
	if space.HasChosenScenarios(d.round) { // samples of such a mixture could not be weighted
		target += plan.Mixture
		plan.Mixture = 0
	}
	if target > 0 {
		add(space.Component{Over: space.OverTarget, Share: space.Whole, Quota: target, Source: space.SourceTarget})
	}

	if plan.Mixture > 0 && training > 0 {
		parts := slices.Clone(d.round.Components[:training])

		// A canary round has two arms, decided by the stable version of the policy and by a version on trial. Each gets
		// its own fraction of the samples. The canary's components come last.
		stable := parts
		canaryQuota := uint64(0)
		if arm := d.round.Canary; arm != nil {
			firstCanary := slices.IndexFunc(parts, func(c space.Component) bool { return c.Canary })
			canaryQuota = canarySamples(plan.Mixture, arm.Share)
			d.allocate(parts[firstCanary:], canaryQuota)
			stable = parts[:firstCanary]
		}

		d.allocate(stable, plan.Mixture-canaryQuota)
		for _, c := range parts {
			if c.Quota > 0 {
				c.Reason = nil
				c.Signal = ""
				c.Source = space.SourceMixture
				add(c)
			}
		}
	}

	// The probed slices share the probe samples equally; the first few get the remainder.
	for i, p := range probed {
		quota := plan.Probe / uint64(len(probed))
		if uint64(i) < plan.Probe%uint64(len(probed)) {
			quota++
		}

		add(space.Component{
			Over:   space.OverTarget,
			Slice:  p.Slice,
			Share:  space.Whole,
			Quota:  quota,
			Source: space.SourceProbe,
		})
	}

	for _, p := range plan.Pinned {
		add(space.Component{
			Over:   space.OverTarget,
			Slice:  p.Slice,
			Share:  space.Whole,
			Quota:  p.Count,
			Source: space.SourcePinned,
		})
	}
}
