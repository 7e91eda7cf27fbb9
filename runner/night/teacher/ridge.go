package teacher

import (
	"errors"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"hone/internal/lists"
)

const (
	// A sample has a higher ridge penalty than a person's label, because it only resembles the photographs.
	samplePenalty = 1
	labelPenalty  = 0.2
	// sharpness multiplies the regression's scores before the softmax.
	sharpness = 10
)

var errNotFinite = errors.New("the embeddings have values that are not finite")

// Problem has the images of one regression. Their order is: the samples, the labelled photographs, and the unlabelled
// photographs.
type Problem struct {
	// Classes has the class of each sample and labelled photograph, as a number below ClassCount.
	Classes             []int
	Samples, ClassCount int
	// Embeddings has one or more kinds of embedding, each with a vector for every image.
	Embeddings [][][]float32
}

// Solve returns each unlabelled photograph's probability for each class. The problem needs such a photograph, and an
// image with a class.
//
// With several kinds of embedding, it tries each kind alone and all kinds together. It takes the view with the smallest
// leave-one-out error on the labelled photographs, and without any of those all kinds together.
func (p *Problem) Solve() ([][]float64, error) {
	kinds := lists.Map(p.Embeddings, p.prepare)
	views := [][]*embedding{kinds}
	if len(kinds) > 1 && len(p.Classes) > p.Samples {
		views = slices.AppendSeq(views, slices.Chunk(kinds, 1))
	}

	var best *regression
	for _, view := range views {
		candidate, err := p.fit(view)
		if err != nil {
			return nil, err
		}
		if best == nil || candidate.leaveOneOutError(p.Samples) < best.leaveOneOutError(p.Samples) {
			best = candidate
		}
	}

	probabilities := best.predict()
	balance(probabilities)
	if slices.ContainsFunc(probabilities, floats.HasNaN) {
		return nil, errNotFinite
	}
	return probabilities, nil
}

// embedding has unit vectors about the mean of the labelled images.
type embedding struct {
	labelled, unlabelled mat.Matrix
	cosines              mat.SymDense
}

func (p *Problem) prepare(vectors [][]float32) *embedding {
	count := len(p.Classes)
	size := len(vectors[0])
	all := mat.NewDense(len(vectors), size, nil)
	mean := make([]float64, size)
	for i, vector := range vectors {
		row := all.RawRowView(i)
		for j, value := range vector {
			row[j] = float64(value)
		}
		if i < count {
			floats.AddScaled(mean, 1/float64(count), row)
		}
	}
	for i := range vectors {
		floats.Sub(all.RawRowView(i), mean)
		normalise(all.RawRowView(i))
	}

	e := &embedding{labelled: all.Slice(0, count, 0, size), unlabelled: all.Slice(count, len(vectors), 0, size)}
	e.cosines.SymOuterK(1, e.labelled)
	return e
}

// normalise scales a vector to the length 1. A vector of zeros stays as it is.
func normalise(vector []float64) { floats.Scale(1/(floats.Norm(vector, 2)+1e-9), vector) }

// regression is a fitted ridge regression in its dual form, whose size depends only on the number of labelled images.
type regression struct {
	view    []*embedding
	kernel  mat.Cholesky
	weights mat.Dense
}

func (p *Problem) fit(view []*embedding) (*regression, error) {
	count := len(p.Classes)
	kernel := mat.NewSymDense(count, nil)
	for _, kind := range view {
		kernel.AddSym(kernel, &kind.cosines)
	}
	kernel.ScaleSym(1/float64(len(view)), kernel)

	targets := mat.NewDense(count, p.ClassCount, nil)
	for i, class := range p.Classes {
		penalty := labelPenalty
		if i < p.Samples {
			penalty = samplePenalty
		}
		kernel.SetSym(i, i, kernel.At(i, i)+penalty)
		targets.Set(i, class, 1)
		floats.AddConst(-1/float64(p.ClassCount), targets.RawRowView(i))
	}

	r := &regression{view: view}
	if !r.kernel.Factorize(kernel) {
		return nil, errNotFinite
	}
	return r, r.kernel.SolveTo(&r.weights, targets)
}

// leaveOneOutError returns the squared error on the labelled photographs, of which there must be some. An image's
// residual is its weights, divided by its diagonal element in the inverse of the kernel.
func (r *regression) leaveOneOutError(samples int) (sum float64) {
	count := r.kernel.SymmetricDim()
	var root, inverse mat.TriDense
	r.kernel.LTo(&root)
	_ = inverse.InverseTri(root.SliceTri(samples, count)) // the penalties keep the kernel well conditioned

	for i := range count - samples {
		column := mat.Col(nil, i, &inverse)
		residual := floats.Norm(r.weights.RawRowView(samples+i), 2) / floats.Dot(column, column)
		sum += residual * residual
	}
	return sum
}

func (r *regression) predict() [][]float64 {
	count, _ := r.view[0].unlabelled.Dims()
	_, classes := r.weights.Dims()
	scores := mat.NewDense(count, classes, nil)
	for _, kind := range r.view {
		var primal, product mat.Dense
		primal.Mul(kind.labelled.T(), &r.weights)
		product.Mul(kind.unlabelled, &primal)
		scores.Add(scores, &product)
	}
	scores.Scale(sharpness/float64(len(r.view)), scores)

	return lists.Tabulate(count, func(i int) []float64 {
		row := scores.RawRowView(i)
		total := floats.LogSumExp(row)
		return lists.Map(row, func(score float64) float64 { return math.Exp(score - total) })
	})
}

// balance divides each class's probabilities by the root of their mean, so that rare classes keep their guesses.
func balance(probabilities [][]float64) {
	means := make([]float64, len(probabilities[0]))
	for _, row := range probabilities {
		floats.AddScaled(means, 1/float64(len(probabilities)), row)
	}
	roots := lists.Map(means, func(mean float64) float64 { return math.Sqrt(mean + 1e-4) })
	for _, row := range probabilities {
		floats.Div(row, roots)
		floats.Scale(1/floats.Sum(row), row)
	}
}
