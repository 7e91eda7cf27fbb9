package decide

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

// StrategySubmitted lets a user's job choose the scenarios. Its round is decided twice. Without Budget.Submitted, it is
// that of strategy target, which only states how many scenarios are needed, and never opens. With it, the scenarios
// replace the draws of the base. Pins, protected slices and coverage keep their own components.
const StrategySubmitted = "submitted"

// TakesSubmissions reports whether a job chooses the scenarios under a policy. p may be nil.
func TakesSubmissions(p *Policy) bool { return p != nil && p.Strategy == StrategySubmitted }

// AwaitedScenarios returns the number of scenarios that a job must submit before a round can open.
func AwaitedScenarios(r *space.Round) int {
	return lists.SumOf(submittableComponents(r), remainingQuota)
}

// submittableComponents returns the components that take a job's scenarios: the base, or its parts under quota_by.
func submittableComponents(r *space.Round) (parts []*space.Component) {
	if r.Strategy != StrategySubmitted {
		return nil
	}

	for i := range r.Components {
		c := &r.Components[i]
		if c.Domain == sample.Train && c.Over == space.OverBase && len(c.Slice)+len(c.Cover) == 0 {
			parts = append(parts, c)
		}
	}
	return parts
}

func remainingQuota(c *space.Component) int { return int(c.Quota) - len(c.Submitted) }

// assignSubmitted checks the budget's scenarios, and gives each to a component. The quotas must be final.
func (d *decision) assignSubmitted() error {
	scenarios := d.budget.Submitted
	awaited := AwaitedScenarios(d.round)
	switch {
	case awaited > space.MaxRequests:
		return invalid.Errorf("samples", "round %d needs %d scenarios, but a job can submit at most %d",
			d.round.Number, awaited, space.MaxRequests).
			WithRemedy("use more rounds, or fewer samples")
	case len(scenarios) == 0:
		return nil
	case len(scenarios) != awaited:
		return invalid.Errorf("scenarios", "round %d needs %d scenarios, not %d", d.round.Number, awaited, len(scenarios)).
			WithRemedy("submit one for each sample")
	}

	parts := submittableComponents(d.round)
	candidates := make([][]*space.Component, len(scenarios))
	for i, scenario := range scenarios {
		if err := d.checkSubmitted(scenario); err != nil {
			return err
		}
		candidates[i] = lists.Filter(parts, func(c *space.Component) bool { return d.canTake(c, scenario.Slice) })
	}

	// Scenarios that fit few levels of quota_by choose first. Those with a choice come in random order: the levels take
	// turns, so a grid or a low-discrepancy sequence would otherwise predict the class.
	order := lists.Indices(len(scenarios))
	key := sample.HashInts("hone/submitted/1", d.round.Seed, uint64(d.round.Number))
	lists.SortBy(order, func(i int) uint64 {
		if len(candidates[i]) <= 1 {
			return uint64(i)
		}
		return sample.Mix64(key + uint64(i))
	})
	slices.SortStableFunc(order, func(a, b int) int { return len(candidates[a]) - len(candidates[b]) })
	for _, i := range order {
		part := leastFilled(candidates[i])
		if part == nil {
			return invalid.Errorf(invalid.Index("scenarios", i)+"."+d.budget.QuotaBy,
				"quota_by leaves no further sample for %s", d.space.Describe(scenarios[i].Slice)).
				WithRemedy("omit the factor, so that Hone assigns its levels, or remove quota_by")
		}
		part.Submitted = append(part.Submitted, scenarios[i])
		part.Signal = signalSubmitted
	}
	return nil
}

// leastFilled returns the component with the largest fraction of its quota left, or nil if all are full.
func leastFilled(parts []*space.Component) (least *space.Component) {
	for _, c := range parts {
		isEmptier := least == nil || remainingQuota(c)*int(least.Quota) > remainingQuota(least)*int(c.Quota)
		if remainingQuota(c) > 0 && isEmptier {
			least = c
		}
	}
	return least
}

// canTake reports whether a valid scenario can have a component's level of quota_by.
func (d *decision) canTake(c *space.Component, slice space.Slice) bool {
	if c.By == nil {
		return true
	}
	if own := slice.Of(c.By.Factor); own != nil && !own.Holds(space.Code(c.By.Level)) {
		return false
	}
	return d.isDrawableFromBase(slice.With(*c.By))
}

func (d *decision) isDrawableFromBase(slice space.Slice) bool {
	drawable, err := d.feasibility.Drawable(d.round.Base, slice)
	return drawable && err == nil
}

// checkSubmitted rejects a scenario that may not be generated. The error's field ends with the first factor that makes
// it invalid.
func (d *decision) checkSubmitted(scenario space.SubmittedScenario) error {
	if d.whyInvalid(scenario.Slice) == nil {
		return nil
	}

	for i, p := range scenario.Slice {
		if err := d.whyInvalid(scenario.Slice[:i+1]); err != nil {
			err.Field = invalid.Index("scenarios", scenario.Position)
			if p.Factor >= 0 && p.Factor < len(d.space.Factors) {
				err.Field += "." + d.space.Factors[p.Factor].Name
			}
			return err
		}
	}
	return nil
}

// whyInvalid returns an error without a field if a job may not ask for a slice, and otherwise nil.
func (d *decision) whyInvalid(slice space.Slice) *invalid.Error {
	if err, ok := invalid.As(space.ValidatePredicates(d.space, "", slice)); ok {
		return err.WithRemedy("omit the factor")
	}
	if pin := space.ContradictedPin(d.space, slice); pin != nil {
		return invalid.Errorf("", "the space pins %s", d.space.Describe(space.Slice{*pin})).WithRemedy("omit the factor")
	}
	for _, held := range d.budget.Hold {
		if own := slice.Of(held.Factor); own != nil && !own.Holds(space.Code(held.Level)) {
			return invalid.Errorf("", "the campaign holds %s", d.space.Describe(space.Slice{held})).
				WithRemedy("omit the factor")
		}
	}

	isImplied := func(ban space.Slice) bool { return d.implies(slice, ban) }
	if at := slices.IndexFunc(d.protected.bans, isImplied); at >= 0 {
		return invalid.Errorf("", "%s is banned", d.space.Describe(d.protected.bans[at])).
			WithRemedy("choose another scenario, or lift the ban")
	}
	if !d.isDrawableFromBase(slice) {
		return invalid.Errorf("", "the constraints exclude %s, or its target share is 0", d.space.Describe(slice)).
			WithRemedy("choose another scenario")
	}
	return nil
}

// implies reports whether all scenarios of a slice lie in another, also if only a condition or a constraint fixes a
// factor of that one.
func (d *decision) implies(slice, other space.Slice) bool {
	both := slice
	for _, p := range other {
		if slice.Of(p.Factor) == nil {
			both = both.With(p)
		}
	}
	if !both.Within(other) {
		return false
	}

	const tolerance = 1e-9
	whole, wholeErr := d.feasibility.Mass(d.round.Base, slice)
	inside, insideErr := d.feasibility.Mass(d.round.Base, both)
	return wholeErr == nil && insideErr == nil && inside > whole*(1-tolerance)
}
