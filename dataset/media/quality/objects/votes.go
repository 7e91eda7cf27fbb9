package objects

import (
	"math"
	"slices"

	"hone/internal/lists"
)

const (
	// MinObjects is the fewest objects on each side of a comparison.
	MinObjects = 10
	// MaxPhotographs is the most labelled photographs that are worth reading.
	MaxPhotographs = 250
	// maxVoters bounds the real objects that vote. Each sorts the generated objects once per view.
	maxVoters = 300

	// reach is the share of the generated objects over which a vote falls to 1/e.
	reach = 0.1
	// voteFloor bounds what one view can subtract from a score.
	voteFloor = 0.2
	// pooledWeight is the weight of all real objects together, where each of an object's own class adds 1. So a class
	// with many labels follows its own, and one with few borrows from the others.
	pooledWeight = 20
)

// side holds the real or the generated objects of a comparison, and the number of each one's class.
type side struct {
	objects []Object
	classes []int
}

// Scores returns the mean score of each sample's objects, or NaN if none of them is compared: see [Classes]. Objects
// that are distributed like the real ones score about equally. It returns nil if a side has too few objects.
func Scores(samples [][]Object, real []Object) []float64 {
	generated := slices.Concat(samples...)
	classes := SharedClasses(lists.Map(generated, ClassOf), lists.Map(real, ClassOf))
	isCompared := func(o Object) bool { return classes.Compares(o.Class) }
	generated = lists.Filter(generated, isCompared)
	real = Subset(lists.Filter(real, isCompared), maxVoters, ClassOf)
	if min(len(generated), len(real)) < MinObjects {
		return nil
	}

	remaining := objectScores(
		side{generated, lists.Map(generated, classes.numberOf)},
		side{real, lists.Map(real, classes.numberOf)})

	scores := slices.Repeat([]float64{math.NaN()}, len(samples))
	for i, objects := range samples {
		if n := lists.Count(objects, isCompared); n > 0 {
			scores[i] = math.Round(mean(remaining[:n])*1e6) / 1e6 // so that equal samples tie
			remaining = remaining[n:]
		}
	}
	return scores
}

// objectScores sums the log votes of each generated object over the views.
func objectScores(generated, real side) []float64 {
	scores := make([]float64, len(generated.objects))
	for view := viewSize + 1; view < numViews; view++ {
		addScaled(scores, 1, logVotes(generated, real, view))
	}

	// Only one view may judge size. Small objects hide the generator's flaws, so the others would favour them.
	sizes, _ := standardise(generated, real, viewSize, 0)
	removeCubicTrend(scores, sizes)
	addScaled(scores, 1, logVotes(generated, real, viewSize))

	// A class that is rendered badly must not become rare.
	subtractByClass(scores, generated.classes, classMeans(scores, generated.classes))
	return scores
}

// standardise returns one dimension of a view for both sides, as deviations from the generated objects of the same
// class. A real object that is darker than those can then vote for the darker objects of every class.
func standardise(generated, real side, view, dimension int) (ofGenerated, ofReal []float64) {
	value := func(o Object) float64 { return o.Views[view][dimension] }
	ofGenerated = lists.Map(generated.objects, value)
	ofReal = lists.Map(real.objects, value)

	means := classMeans(ofGenerated, generated.classes)
	subtractByClass(ofGenerated, generated.classes, means)
	subtractByClass(ofReal, real.classes, means)

	spread := deviation(ofGenerated) + 1e-6
	scaled := func(x float64) float64 { return x / spread }
	return lists.Map(ofGenerated, scaled), lists.Map(ofReal, scaled)
}

// logVotes returns the logarithm of each generated object's votes in a view, relative to the mean of its class.
func logVotes(generated, real side, view int) []float64 {
	dimensions := len(real.objects[0].Views[view])
	ofGenerated := make([][]float64, dimensions)
	ofReal := make([][]float64, dimensions)
	for d := range dimensions {
		ofGenerated[d], ofReal[d] = standardise(generated, real, view, d)
	}

	votes := make([]float64, len(generated.objects))
	distances := make([]float64, len(votes))
	totalWeights := make([]float64, len(votes))
	for voter, class := range real.classes {
		clear(distances)
		for d, column := range ofGenerated {
			for i, x := range column {
				difference := x - ofReal[d][voter]
				distances[i] += difference * difference
			}
		}

		for i, vote := range votesByRank(distances) {
			weight := pooledWeight / float64(len(real.objects))
			if generated.classes[i] == class {
				weight++
			}
			votes[i] += weight * vote
			totalWeights[i] += weight
		}
	}

	for i := range votes {
		votes[i] /= totalWeights[i]
	}
	means := classMeans(votes, generated.classes)
	return lists.Tabulate(len(votes), func(i int) float64 {
		return math.Log(votes[i]/means[generated.classes[i]] + voteFloor)
	})
}

// votesByRank returns one real object's votes. Equal distances get equal votes, so the order of samples has no effect.
func votesByRank(distances []float64) []float64 {
	sorted := slices.Clone(distances)
	slices.Sort(sorted)
	return lists.Map(distances, func(distance float64) float64 {
		rank, _ := slices.BinarySearch(sorted, distance)
		return math.Exp(-float64(rank) / (reach * float64(len(distances))))
	})
}

// removeCubicTrend subtracts the least-squares cubic in x, which must be standardised. It orthogonalises the powers of x
// by the Gram-Schmidt process, and skips those that add nothing because x has too few distinct values.
func removeCubicTrend(values, x []float64) {
	var basis [][]float64
	for degree := range 4 {
		power := lists.Map(x, func(x float64) float64 { return math.Pow(x, float64(degree)) })
		for _, earlier := range basis {
			addScaled(power, -dot(power, earlier)/dot(earlier, earlier), earlier)
		}
		if squares := dot(power, power); squares > 1e-6 {
			addScaled(values, -dot(values, power)/squares, power)
			basis = append(basis, power)
		}
	}
}

func addScaled(sums []float64, scale float64, values []float64) {
	for i, x := range values {
		sums[i] += scale * x
	}
}
