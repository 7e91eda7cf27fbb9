package outcomemodel

import (
	"math"
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file has the steps that Reward, Tail and Failures share. Each returns a focus: a random forest that scores
// each scenario (a combination of factor values), and a table that turns the score into the probability of keeping
// the scenario. Rejection sampling with a focus concentrates a round's samples where the model can learn most.

// Row is one model version's result on one example.
type Row struct {
	// Features are those of [space.Features].
	Features []uint32
	// Value is the loss, or the mean reward of the rollouts. Spread is the rollouts' standard deviation, or negative if
	// there was only one.
	Value, Spread float64
	// Weight is the importance weight. Age counts the later model versions. Discount is the row's weight in a fit,
	// which depends on its age.
	Weight, Age, Discount float64
}

// Problem holds the inputs of a focus.
type Problem struct {
	Space *space.Space
	// Rows are ordered by age, and not empty.
	Rows []Row
	// Draws are random scenarios from the target (deployment) distribution.
	Draws []space.Scenario
	// Bans are slices that the focus must avoid.
	Bans   []space.Slice
	Random *rand.Rand
	// Kronecker is set if the round will follow the Kronecker sequence.
	Kronecker bool

	// candidates raises the number of random splits of which a node takes the best.
	candidates int
	// factors, if set, are the only ones that trees split and that descriptions name.
	factors []int
}

func (p *Problem) uses(factor int) bool {
	return p.factors == nil || slices.Contains(p.factors, factor)
}

// column computes a value for each row.
func (p *Problem) column(value func(Row) float64) []float64 { return lists.Map(p.Rows, value) }

// predictions returns a forest's prediction for each draw.
func (p *Problem) predictions(f *forest) []float64 {
	return lists.Map(p.Draws, func(x space.Scenario) float64 { return f.predict(space.Features(p.Space, x)) })
}

func average(values []float64) float64 { return lists.Sum(values) / float64(len(values)) }

// quantile returns the value below which a fraction of the values lie.
func quantile(values []float64, fraction float64) float64 {
	return slices.Sorted(slices.Values(values))[int(fraction*float64(len(values)))]
}

// keepRanges is the length of [space.Focus.Keep].
const keepRanges = 512

// focus makes the density proportional to the odds of a forest's prediction. It caps the odds at limit times their
// mean, which also bounds the cost of a draw.
func (p *Problem) focus(f *forest, limit float64, odds func(prediction float64) float64) *space.Focus {
	return p.focusInRanges(f, keepRanges, limit, odds)
}

// focusInRanges is focus with a given length of [space.Focus.Keep].
func (p *Problem) focusInRanges(f *forest, ranges int, limit float64, odds func(float64) float64) *space.Focus {
	drawnOdds := lists.Map(p.predictions(f), odds)
	maxOdds := min(slices.Max(drawnOdds), limit*average(drawnOdds))
	maxOdds = max(maxOdds, math.SmallestNonzeroFloat64) // avoids a division by zero

	// Keep a draw with the probability odds/maxOdds, taken at the middle of each range of scores. A score is a
	// prediction in fixed point: it goes up to space.FocusScores, and f.unit converts it back.
	f.Keep = lists.Tabulate(ranges, func(i int) uint8 {
		prediction := (float64(i) + 0.5) * space.FocusScores / float64(ranges) * f.unit
		return uint8(math.MaxUint8 * min(1, odds(prediction)/maxOdds))
	})
	f.Bans = p.Bans
	return &f.Focus
}

const (
	// stallLeaves is the greatest number of regions whose progress a tree compares.
	stallLeaves = 6
	// A region is stalled if its progress is significantly less than stallProgress times the mean progress.
	stallProgress = 0.5
	// minStallRows is the number of older rows, and also of newer rows, that a region needs to be tested.
	minStallRows = 20
)

// stalled returns a function that says, from 0 to 1, whether the model has stopped improving on a scenario while it
// improves elsewhere, as with noise or chaos.
//
// targets and quality have a number for each row. Each tree of a small forest, fitted to targets, divides the scenarios
// into regions: its leaves, of which there must be at most stallLeaves. quality rises as the model improves. A region's
// progress is the mean quality of its newer rows minus that of its older rows. The result is the share of the trees in
// which the scenario's region is stalled.
func (p *Problem) stalled(targets, quality []float64, leaves int) func(features []uint32) float64 {
	regions := p.fit(targets, leaves)
	middleAge := (p.Rows[0].Age + p.Rows[len(p.Rows)-1].Age) / 2
	for _, tree := range regions.Trees {
		// Average the quality and its square by node; a tree has fewer than twice as many nodes as leaves. The second
		// index is 0 for the newer rows, and 1 for the older.
		var means, squares [2 * stallLeaves][2]mean
		for i, row := range p.Rows {
			node := tree.Leaf(p.Space, row.Features)
			half := 0
			if row.Age > middleAge {
				half = 1
			}
			means[node][half].add(quality[i], row.Weight)
			squares[node][half].add(quality[i]*quality[i], row.Weight)
		}

		// Bound each region's progress from above, by two standard errors. overall is the regions' mean progress. The
		// conversion to float64 prevents a fused multiply-add, which would differ between machines.
		var overall mean
		upperBounds := map[int]float64{}
		for node, halves := range means {
			if min(halves[0].n, halves[1].n) < minStallRows {
				continue
			}
			variance := 0.0
			for half, m := range halves {
				variance += max(0, squares[node][half].value()-float64(m.value()*m.value())) / m.n
			}
			progress := halves[0].value() - halves[1].value()
			overall.add(progress, halves[0].weight)
			upperBounds[node] = progress + 2*math.Sqrt(variance)
		}

		// Replace each leaf's prediction by its vote: the highest score if it is stalled, and otherwise 0. An inner
		// node has a child, and keeps its threshold.
		for node, child := range tree.Child {
			bound, tested := upperBounds[node]
			if tested && overall.value() > 0 && bound < stallProgress*overall.value() {
				tree.Value[node] = space.FocusScores
			} else if child == 0 { // a leaf
				tree.Value[node] = 0
			}
		}
	}

	regions.unit = 1.0 / space.FocusScores // scales the mean vote to lie between 0 and 1
	return regions.predict
}
