package camerafit

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"
	"gonum.org/v1/gonum/stat"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
)

// This file estimates a parameter from an image. In each view, a kind of image description, the mean parameter of the
// nearest simulated images is one predictor. The images' statistics, such as percentiles of brightness, are further
// predictors. A ridge regression on the simulated images combines them.

const (
	// nearestImages is the number of neighbours in each view.
	nearestImages = 8
	// ridge is the regression's penalty per image, for predictors with a variance of about 1.
	ridge = 0.1
	// minVariance is added to a statistic's variance, so that a nearly constant one is not amplified.
	minVariance = 0.01
)

// predictors holds what all parameters' estimates share. Its rows are the simulated images, and then the photographs.
type predictors struct {
	simulated int
	// nearest has the positions of simulated images, by view and by row.
	nearest [][][]int
	// statistics has a standardised value by statistic and by row.
	statistics [][]float64
}

// newPredictors describes images. Simulated image i was made of render i % renders.
func newPredictors(simulated, photographs []*neighbours.Views, renders int) *predictors {
	rows := slices.Concat(simulated, photographs)

	// A photograph has no neighbour that shows the same render, so a simulated image must have none either.
	sameRender := func(row, candidate int) bool {
		return row == candidate || (row < len(simulated) && renders > 1 && row%renders == candidate%renders)
	}
	p := &predictors{simulated: len(simulated), nearest: neighbours.Nearest(rows, simulated, nearestImages, sameRender)}

	byRow := lists.Map(rows, (*neighbours.Views).Statistics)
	for i := range byRow[0] {
		column := lists.Map(byRow, func(values []float32) float64 { return float64(values[i]) })
		floats.Scale(1/math.Sqrt(stat.Variance(column[:p.simulated], nil)+minVariance), column)
		p.statistics = append(p.statistics, column)
	}
	return p
}

// estimate returns a parameter's estimates for the simulated images and for the photographs. values holds its true
// values in the simulated images, with mean 0 and variance 1.
func (p *predictors) estimate(values []float64) (simulated, photographs []float64) {
	columns := slices.Clone(p.statistics)
	for _, nearest := range p.nearest {
		columns = append(columns, lists.Map(nearest, func(positions []int) float64 {
			// The mean of several values varies less than one, so it is doubled to a variance of about 1.
			return 2 * lists.SumOf(positions, func(i int) float64 { return values[i] }) / float64(len(positions))
		}))
	}

	x := mat.NewDense(len(columns[0]), len(columns), nil)
	for j, column := range columns {
		mean := stat.Mean(column[:p.simulated], nil)
		x.SetCol(j, lists.Map(column, func(v float64) float64 { return v - mean }))
	}

	// Solve (XᵀX + penalty·I) weights = Xᵀ values, over the simulated images.
	known := x.Slice(0, p.simulated, 0, len(columns))
	var gram mat.Dense
	gram.Mul(known.T(), known)
	for j := range columns {
		gram.Set(j, j, gram.At(j, j)+ridge*float64(p.simulated))
	}
	var products, weights, estimates mat.VecDense
	products.MulVec(known.T(), mat.NewVecDense(p.simulated, values))
	_ = weights.SolveVec(&gram, &products) // the penalty keeps the matrix well-conditioned
	estimates.MulVec(x, &weights)

	all := estimates.RawVector().Data
	return all[:p.simulated], all[p.simulated:]
}
