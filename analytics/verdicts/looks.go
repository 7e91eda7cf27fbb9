package verdicts

import "slices"

// Users add seeds until a comparison is decided, and each look at the result is another chance of a false conclusion.
// As in a group sequential trial, the looks therefore share a budget: 5 % up to the first planned look, and 10 % for
// all looks up to 20 seeds. A look is planned if its number of seeds was declared before those seeds were trained.
//
//	look                                    significance level
//	the first planned one                   4.5 %
//	the k-th planned one                    7 % divided by k + 2
//	before a planned one, as during a run   0.1 % (the Haybittle-Peto boundary)
//	any, if no plan is known                2.5 % up to four seeds, then 10 % divided by their number
const (
	firstLookLevel = 0.045
	laterLookScale = 0.07
	interimLevel   = 0.001
)

// looks lists the planned numbers of seeds, in ascending order. It is nil if the plan is unknown.
type looks []int

// plannedLooks returns the looks that were planned for one side's models, which are in the order of their seeds. A plan
// counts from the first seed beyond the previous look, so a user who has seen some seeds cannot plan a look at those.
func plannedLooks(models []Model) (planned looks) {
	// covered counts the seeds that the looks so far include. The first ones give no conclusion, so their plans may
	// change.
	covered := minSeeds - 1
	for seed, m := range models {
		switch {
		case seed < covered:
		case m.PlannedSeeds <= seed: // no plan is recorded, or none that includes the model
			return nil
		default:
			covered = m.PlannedSeeds
			planned = append(planned, covered)
		}
	}
	return planned
}

// level returns the two-sided significance level of a look at a number of seeds.
func (l looks) level(seeds int) float64 {
	number := slices.Index(l, seeds) + 1
	switch {
	case l == nil:
		return min(alpha/2, 2*alpha/float64(seeds))
	case l.isInterim(seeds):
		return interimLevel
	case number == 1:
		return firstLookLevel
	}
	return laterLookScale / float64(number+2)
}

// isInterim reports whether seeds are still missing for the last planned look.
func (l looks) isInterim(seeds int) bool { return l != nil && seeds < l.last() }

func (l looks) last() int { return l[len(l)-1] }

// with returns the looks after the user has planned another.
func (l looks) with(seeds int) looks {
	if l == nil {
		return nil
	}
	return append(slices.Clone(l), seeds)
}
