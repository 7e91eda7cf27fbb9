package gate

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/space"
)

// Parameters returns the declared parameters of the stage's gates, by gate name.
func (s *Stage) Parameters() map[string][]loop.GateParameter {
	all := map[string][]loop.GateParameter{}
	for name, g := range s.gates {
		if g, ok := g.(Configurable); ok {
			all[name] = g.Parameters()
		}
	}
	return all
}

// Status reports, without waiting, on the named gates that are calibrated or have references. If start is set, it
// starts to load those that are not loaded. It skips gates that the stage lacks.
func (s *Stage) Status(space *loop.Space, names []string, gating *loop.Gating, start bool) (report []api.GateStatus) {
	names = s.ownGates(names)
	all, err := s.configure(space, names, gating)
	if err != nil {
		return nil // the campaign's deliveries fail with this error, which its status shows
	}

	alpha := shareOfBudget(all, gating)
	for i := range all {
		c := &all[i]
		// Only a calibrated gate has a plan with Fit.
		if c.plan == nil || (c.plan.Fit == nil && len(c.setup.References) == 0) {
			continue
		}

		status := api.GateStatus{Gate: names[i], State: api.GateUnloaded}
		l := s.findLoad(space, c, start)
		switch {
		case l == nil: // no load has been started
		case !l.finished():
			status.State = api.GateLoading
			if l.previousErr != nil { // a retry counts as failed until it succeeds
				status.State = api.GateFailed
				status.Problem = l.previousErr.Error()
			}
		default:
			status.State = api.GateReady
			if g, err := l.result(space, c, gating, alpha); err != nil {
				status.State = api.GateFailed
				status.Problem = err.Error()
			} else if g, ok := g.(*Calibrated); ok {
				g.coverage(space, &status)
			}
		}
		report = append(report, status)
	}

	return report
}

// CheckReferenceSizes returns a *loop.Error if a private gate has too few reference samples for a threshold. No review
// can supply the missing scores, so the gate would never load, and its campaign would generate samples in vain.
func (s *Stage) CheckReferenceSizes(space *loop.Space, names []string, gating *loop.Gating) error {
	all, err := s.configure(space, s.ownGates(names), gating)
	if err != nil {
		return err
	}

	needed := referencesNeeded(shareOfBudget(all, gating))
	for i := range all {
		c := &all[i]
		if c.plan == nil || !c.plan.Private || !c.needsReference() {
			continue
		}
		r, isGiven := c.setup.References[c.plan.CalibrateOn]
		if isGiven && r.Samples < uint64(needed) {
			name := c.gate.Name()
			return gateFieldError(slices.Index(names, name), name,
				invalid.Errorf(c.plan.CalibrateOn, "%s has %d samples, but a threshold needs %d", r, r.Samples, needed).
					WithRemedy("use a larger dataset, raise false_rejections, or set thresholds"))
		}
	}
	return nil
}

// shareOfBudget divides the campaign's false-rejection budget equally among its calibrated checks, and returns one
// share. Without any check, that is the whole budget.
func shareOfBudget(all []configuredGate, gating *loop.Gating) float64 {
	checks := 0
	budget := 0.0
	for i := range all {
		checks += all[i].budgetedChecks()
	}
	if gating != nil {
		budget = gating.FalseRejections
	}
	return cmp.Or(budget, loop.DefaultFalseRejections) / float64(max(1, checks))
}

// Limits of a status: the strata that it lists, and those that it examines.
const (
	maxUncalibrated = 20
	maxStrata       = 100_000
)

// coverage counts the gate's strata, and lists those that lack a threshold.
func (c *Calibrated) coverage(space *loop.Space, status *api.GateStatus) {
	levels := make([][]string, len(c.strata))
	total := 1.0 // a float, because the product may overflow an integer
	for i, f := range c.strata {
		levels[i] = drawnLevels(&space.Factors[f])
		total *= float64(len(levels[i]))
	}

	status.Strata = int64(math.Min(total, 1<<53)) // up to 2^53, a float64 holds every integer
	if !c.needsReference() {                      // all thresholds are explicit
		status.Calibrated = status.Strata
		return
	}

	examined := 0
	for combination := range product(levels) {
		levelOf := func(f int) string { return combination[slices.Index(c.strata, f)] }
		gap := api.Uncalibrated{Stratum: stratumOf(space, c.strata, levelOf)}

		// List the checks without a threshold, and report the counts of the check that lacks the most scores.
		for i, t := range c.Thresholds(gap.Stratum) {
			if t.Set {
				continue
			}
			gap.Checks = append(gap.Checks, c.plan.Checks[i].Name)
			if t.Needed-t.References > gap.Needed-gap.References {
				gap.References = t.References
				gap.Needed = t.Needed
			}
		}

		if gap.Checks == nil {
			status.Calibrated++
		} else if len(status.Uncalibrated) < maxUncalibrated {
			status.Uncalibrated = append(status.Uncalibrated, gap)
		}
		examined++
		if examined == maxStrata {
			return
		}
	}
}

// drawnLevels lists the values that a factor takes in generated samples.
func drawnLevels(f *loop.Factor) (names []string) {
	for l, level := range f.Levels {
		// Target is the level's share in the target distribution. With Given, the shares depend on other factors, so
		// any level may occur.
		drawn := level.Target > 0 || f.Given != nil
		if f.Pin != nil { // a pinned factor always has one level
			drawn = *f.Pin == l
		}
		if drawn {
			names = append(names, level.Name)
		}
	}
	if f.When != nil { // a conditional factor is absent from some samples
		names = append(names, space.AbsentName)
	}
	return names
}

// product yields every combination of one element per list. It reuses the slice.
func product(lists [][]string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		combination := make([]string, len(lists))
		var fill func(i int) bool
		fill = func(i int) bool {
			if i == len(lists) {
				return yield(combination)
			}
			for _, element := range lists[i] {
				combination[i] = element
				if !fill(i + 1) {
					return false
				}
			}
			return true
		}
		fill(0)
	}
}
