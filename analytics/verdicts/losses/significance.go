package losses

import (
	"math"

	"gonum.org/v1/gonum/stat/combin"
	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/lists"
	"hone/loop/statistics"
)

const (
	// maxExactGroups is the number of differing groups up to which all assignments of signs are counted. For that, the
	// largest difference is divided into exactSteps.
	maxExactGroups = 40
	exactSteps     = 60
	// roundingError is the relative difference up to which two numbers are equal. It allows for single precision.
	roundingError = 1e-6
)

// significance is the one-sided p-value of a loss, and the lowest one that the test could have given.
type significance struct{ p, lowestP float64 }

// change is the new model's loss in each of some groups. It is negative for a gain.
type change struct {
	loss   float64
	groups int
}

// P returns the one-sided p-value of a loss in one cell, without a correction for other cells.
func (c *Cell) P() float64 { return c.significance().p }

func (c *Cell) significance() significance {
	sums := c.Sums()
	if c.Kind == Counts {
		return fisherTest(sums.N, sums.K)
	}

	// A detector has a row for each false detection, so the models' rows may differ. A group's loss is its contribution
	// to the difference of their rates.
	pooledRate := (sums.K[0] + sums.K[1]) / (sums.N[0] + sums.N[1])
	var changes []change
	for _, t := range c.Tallies {
		loss := t.Cost[1] - t.Cost[0] - pooledRate*(t.Rows[1]-t.Rows[0])
		if math.Abs(loss) > roundingError*math.Abs(t.Cost[0]) {
			changes = append(changes, change{loss, t.Groups})
		}
	}
	return signFlipTest(changes)
}

// signFlipTest is the paired permutation test: between equal models, each group's change is as likely to have the other
// sign. With one example per group, it is McNemar's exact test.
func signFlipTest(changes []change) significance {
	var groups, worse, sum, squares, largest float64
	smallest := math.Inf(1)
	for _, c := range changes {
		n := float64(c.groups)
		groups += n
		sum += n * c.loss
		squares += n * c.loss * c.loss
		largest = max(largest, math.Abs(c.loss))
		smallest = min(smallest, math.Abs(c.loss))
		if c.loss > 0 {
			worse += n
		}
	}

	out := significance{lowestP: math.Exp2(-groups)}
	switch {
	case sum <= 0:
		out.p = 1
	case smallest == largest:
		out.p = statistics.BinomialTail(worse, groups, .5)
	case groups <= maxExactGroups:
		out.p = exactTail(changes, largest/exactSteps)
	default: // smallest corrects for continuity
		out.p = distuv.UnitNormal.Survival((sum - smallest) / math.Sqrt(squares))
	}
	return out
}

// exactTail returns the share of all assignments of signs whose gains add up to no more than the observed ones.
func exactTail(changes []change, step float64) float64 {
	stepsOf := func(c change) int { return max(1, int(math.Round(math.Abs(c.loss)/step))) }
	observed := 0
	for _, c := range changes {
		if c.loss < 0 {
			observed += c.groups * stepsOf(c)
		}
	}

	probabilities := make([]float64, observed+1) // by the sum of the gains
	probabilities[0] = 1
	for _, c := range changes {
		steps := stepsOf(c)
		for range c.groups {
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

// fisherTest is Fisher's exact test of two unpaired counts.
func fisherTest(rows, failures [2]float64) (out significance) {
	observed := math.Round(failures[1])
	total := math.Round(failures[0]) + observed
	logChoose := combin.LogGeneralizedBinomial
	logTables := logChoose(rows[0]+rows[1], total)
	for k := observed; k <= min(total, rows[1]); k++ {
		out.lowestP = math.Exp(logChoose(rows[1], k) + logChoose(rows[0], total-k) - logTables)
		out.p += out.lowestP
	}
	return out
}
