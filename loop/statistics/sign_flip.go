package statistics

import (
	"math"

	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/lists"
)

// This file has the one paired test of two models' results on the same examples. SignFlipTest is the test, SignTest
// its form for changes of equal size, and SignFlipScore its form for many groups. Only a detector's average precision,
// which is no sum over examples, needs another test: the bootstrap of package detection.

const (
	// maxExactGroups is the number of differing groups up to which all assignments of signs are counted. For that, the
	// largest difference is divided into exactSteps.
	maxExactGroups = 40
	exactSteps     = 60
)

// Significance is the one-sided p-value of a loss, and the lowest one that the test could have given.
type Significance struct{ P, LowestP float64 }

// Change is the new model's loss in each of some groups. It is negative for a gain.
type Change struct {
	Loss   float64
	Groups int
}

// SignFlipTest is the paired permutation test: between equal models, each group's change is as likely to have the other
// sign. With one example per group, it is McNemar's exact test.
func SignFlipTest(changes []Change) Significance {
	var groups, worse, sum, squares, largest float64
	smallest := math.Inf(1)
	for _, c := range changes {
		n := float64(c.Groups)
		groups += n
		sum += n * c.Loss
		squares += n * c.Loss * c.Loss
		largest = max(largest, math.Abs(c.Loss))
		smallest = min(smallest, math.Abs(c.Loss))
		if c.Loss > 0 {
			worse += n
		}
	}

	out := Significance{LowestP: math.Exp2(-groups)}
	switch {
	case sum <= 0:
		out.P = 1
	case smallest == largest:
		out.P = SignTest(worse, groups-worse)
	case groups <= maxExactGroups:
		out.P = exactTail(changes, largest/exactSteps)
	default: // smallest corrects for continuity
		out.P = distuv.UnitNormal.Survival(SignFlipScore(sum-smallest, squares))
	}
	return out
}

// SignTest returns the one-sided p-value of some losses beside some gains, all of one size. The counts may be effective
// ones, which are no integers.
func SignTest(worse, better float64) float64 { return BinomialTail(worse, worse+better, .5) }

// SignFlipScore returns the sum of the groups' changes in standard deviations of that sum between equal models. squares
// is the sum of the squared changes. For failures, it is McNemar's statistic in its form for groups (Eliasziw and
// Donner 1991). It is 0 if no group differs.
func SignFlipScore(sum, squares float64) float64 { return Ratio(sum, math.Sqrt(squares)) }

// exactTail returns the share of all assignments of signs whose gains add up to no more than the observed ones.
func exactTail(changes []Change, step float64) float64 {
	stepsOf := func(c Change) int { return max(1, int(math.Round(math.Abs(c.Loss)/step))) }
	observed := 0
	for _, c := range changes {
		if c.Loss < 0 {
			observed += c.Groups * stepsOf(c)
		}
	}

	probabilities := make([]float64, observed+1) // by the sum of the gains
	probabilities[0] = 1
	for _, c := range changes {
		steps := stepsOf(c)
		for range c.Groups {
			for sum := observed; sum >= 0; sum-- {
				if sum >= steps {
					probabilities[sum] += probabilities[sum-steps]
				}
				probabilities[sum] /= 2
			}
		}
	}
	return lists.Sum(probabilities)
}
