package losses

import (
	"math"

	"gonum.org/v1/gonum/stat/combin"

	"hone/loop/statistics"
)

// roundingError is the relative difference up to which two numbers are equal. It allows for single precision.
const roundingError = 1e-6

// P returns the one-sided p-value of a loss in one cell, without a correction for other cells.
func (c *Cell) P() float64 { return c.significance().P }

func (c *Cell) significance() statistics.Significance {
	sums := c.Sums()
	if c.Kind == Counts {
		return fisherTest(sums.N, sums.K)
	}

	// A detector has a row for each false detection, so the models' rows may differ. A group's loss is its contribution
	// to the difference of their rates.
	pooledRate := (sums.K[0] + sums.K[1]) / (sums.N[0] + sums.N[1])
	var changes []statistics.Change
	for _, t := range c.Tallies {
		loss := t.Cost[1] - t.Cost[0] - pooledRate*(t.Rows[1]-t.Rows[0])
		if math.Abs(loss) > roundingError*math.Abs(t.Cost[0]) {
			changes = append(changes, statistics.Change{Loss: loss, Groups: t.Groups})
		}
	}
	return statistics.SignFlipTest(changes)
}

// fisherTest is Fisher's exact test of two unpaired counts.
func fisherTest(rows, failures [2]float64) (out statistics.Significance) {
	observed := math.Round(failures[1])
	total := math.Round(failures[0]) + observed
	logChoose := combin.LogGeneralizedBinomial
	logTables := logChoose(rows[0]+rows[1], total)
	for k := observed; k <= min(total, rows[1]); k++ {
		out.LowestP = math.Exp(logChoose(rows[1], k) + logChoose(rows[0], total-k) - logTables)
		out.P += out.LowestP
	}
	return out
}
