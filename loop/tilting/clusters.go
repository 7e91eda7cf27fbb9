package tilting

import (
	"gonum.org/v1/gonum/stat/distuv"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
)

// Samples that share a block or a sticky value also share whatever else their call or their scene chose. So their
// scores are correlated, and a factor's effect must be tested against the variance between such clusters.
//
// The scores do not name their blocks. A cluster is therefore the rows that agree in all the factors that they share.
// With few levels, it merges several blocks, and the correction is then bounded by the size of one.

// sharing has, for each factor, the number of consecutive samples that share its value. It is nil if the budget treats
// all samples as independent.
type sharing []int

// sharingOf returns the sharing of the samples whose scores a step reads.
func sharingOf(in *Input) sharing {
	if in.Budget.Block == 0 {
		return nil
	}
	block := max(in.PreviousBlock, 1)
	return lists.Tabulate(len(in.Space.Factors), func(f int) int { return space.SharedBy(in.Space, f, block) })
}

// clusters divides the rows of a regression.
type clusters struct {
	// of has the cluster of each row, from 0 to count-1.
	of    []int32
	count int
	// span is the most rows that are correlated.
	span int
}

// clustersOf returns the clusters of each grid whose values are shared.
func (s sharing) clustersOf(grids []*grid, scores *evidence.SampleValues, rows []int) map[*grid]*clusters {
	byGrid := map[*grid]*clusters{}
	bySpan := map[int]*clusters{}
	for _, g := range grids {
		if s == nil || s[g.index] <= 1 {
			continue
		}
		span := s[g.index]
		if bySpan[span] == nil {
			bySpan[span] = s.findClusters(span, scores, rows)
		}
		byGrid[g] = bySpan[span]
	}
	return byGrid
}

// findClusters groups rows by the factors that stay constant over span samples.
func (s sharing) findClusters(span int, scores *evidence.SampleValues, rows []int) *clusters {
	c := &clusters{of: make([]int32, len(rows)), span: span}
	numbers := map[string]int32{}
	var key []byte
	for i, row := range rows {
		key = key[:0]
		for f, sharedBy := range s {
			if sharedBy%span != 0 {
				continue
			}
			code := scores.Codes[f][row]
			key = append(key, byte(code), byte(code>>8))
			if scores.Positions != nil {
				key = append(key, scores.Positions[f][row])
			}
		}

		number, isKnown := numbers[string(key)]
		if !isKnown {
			number = int32(len(numbers))
			numbers[string(key)] = number
		}
		c.of[i] = number
	}
	c.count = len(numbers)
	return c
}

// independent returns the number of independent observations.
func (c *clusters) independent() float64 {
	return max(float64(c.count), float64(len(c.of))/float64(c.span))
}

// noise returns the variance that takes the place of rowNoise, that of single values, in the test of a shared factor:
// the mean square between clusters. fitted is the number of coefficients that have been fitted to the values.
func (c *clusters) noise(values []float64, rowNoise, fitted float64) float64 {
	totals := make([]float64, c.count)
	for row, cluster := range c.of {
		totals[cluster] += values[row]
	}

	// With many coefficients, ridge penalties keep the fit from using up all degrees of freedom.
	const minFreeShare = 0.25
	freeShare := max(minFreeShare, 1-fitted/c.independent())
	between := sumOfSquares(totals) / float64(len(values)) / freeShare
	return max(rowNoise, min(between, rowNoise*float64(c.span)))
}

// pValue tests a term whose noise was estimated without any fit. Its χ² is then a share of the total, which has a beta
// distribution. With few clusters, the χ² distribution would overlook even a perfect fit.
func (c *clusters) pValue(s sums, strata float64) float64 {
	freedom := c.independent() - strata
	if freedom-s.freedom < 1 {
		return 1
	}
	share := distuv.Beta{Alpha: s.freedom / 2, Beta: (freedom - s.freedom) / 2}
	return share.Survival(min(1, s.chiSquare/freedom))
}
