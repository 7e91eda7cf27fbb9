package verdicts

import (
	"math"
	"sync"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file concludes whether side 1 is better than side 0, the control. A seed is one training run of each side, and
// its gain is side 1's lead. The confidence interval of the mean gain has two independent sources of error: the
// variation between seeds, and the sampling of the evaluation examples. exampleMargin is the half-width of the latter.

// The conclusions about side 1.
const (
	Better    = "better"
	Worse     = "worse"
	Undecided = "undecided"
)

const (
	// alpha is the two-sided significance level.
	alpha = 0.05
	// minSeeds is the fewest seeds that give an interval. Two gains are too often nearly equal by chance.
	minSeeds = 3
	// usualSeeds is recommended while the variation between runs is unknown.
	usualSeeds = 5
	// MaxSeeds limits the repetitions of an experiment.
	MaxSeeds = 100
)

// gainOf returns by how much the value of side 1 is better than that of side 0.
func (r *Result) gainOf(values [2]float64) float64 {
	if r.Direction == space.Lower {
		return values[0] - values[1]
	}
	return values[1] - values[0]
}

// addRun adds the values of the next seed.
func (r *Result) addRun(values [2]float64) {
	control := r.Sides[0][len(r.Runs)]
	model := r.Sides[1][len(r.Runs)]
	r.Runs = append(r.Runs, api.PairedRun{
		Campaign:        model.Campaign,
		Model:           model.String(),
		ControlCampaign: control.Campaign,
		ControlModel:    control.String(),
		Control:         values[0],
		Value:           values[1],
		Gain:            r.gainOf(values),
	})
}

// summariseRuns computes the means, the interval and the conclusion from the runs.
func (r *Result) summariseRuns(exampleMargin float64) {
	r.Control = stat.Mean(lists.Map(r.Runs, func(run api.PairedRun) float64 { return run.Control }), nil)
	r.Accuracy = stat.Mean(lists.Map(r.Runs, func(run api.PairedRun) float64 { return run.Value }), nil)
	r.Gain = r.gainOf([2]float64{r.Control, r.Accuracy})
	r.exampleMargin = exampleMargin * (criticalValue(r.perArm(alpha), folds) / criticalValue(alpha, folds))

	seeds := len(r.Runs)
	r.hasInterval = seeds >= minSeeds
	if !r.hasInterval {
		r.conclude(0)
		r.MoreSeeds = usualSeeds - seeds
		return
	}

	deviation := stat.StdDev(lists.Map(r.Runs, func(run api.PairedRun) float64 { return run.Gain }), nil)
	r.looks = plannedLooks(r.Sides[1])
	r.conclude(r.margin(r.looks.level(seeds), seeds, deviation))
	if r.Conclusion == Undecided {
		r.MoreSeeds = r.moreSeeds(deviation)
	}
}

// conclude sets the interval and the conclusion. It ignores halfWidth unless the result has an interval.
func (r *Result) conclude(halfWidth float64) {
	// Without enough seeds, the interval is the whole range of possible gains, from -limit to limit.
	limit := math.MaxFloat64 // JSON has no infinity
	if isShare(r.Metric) {
		limit = 1
	}
	r.Interval = [2]float64{-limit, limit}
	if r.hasInterval {
		// Equal values can differ in their last bits, because the database sums in any order.
		halfWidth = max(halfWidth, 1e-12*math.Abs(r.Control))
		r.Interval = [2]float64{max(-limit, r.Gain-halfWidth), min(limit, r.Gain+halfWidth)}
	}
	r.Conclusion = conclusionOf(r.Interval)
}

func conclusionOf(interval [2]float64) string {
	switch {
	case interval[0] > 0:
		return Better
	case interval[1] < 0:
		return Worse
	}
	return Undecided
}

// margin returns the half-width of the interval for the mean of the seeds' gains, given their standard deviation and
// the significance level of this look. The two errors are independent, so their squares add up. The examples are not
// drawn again when seeds are added, so their margin is the same at every look.
func (r *Result) margin(level float64, seeds int, deviation float64) float64 {
	standardError := deviation / math.Sqrt(float64(seeds))
	if r.wholeSet {
		standardError = math.Hypot(standardError, wholeSetError*deviation)
	}
	return math.Hypot(r.exampleMargin, criticalValue(r.perArm(level), seeds)*standardError)
}

// perArm divides a significance level among the arms (Bonferroni), so that it bounds a false conclusion about any.
func (r *Result) perArm(level float64) float64 { return level / float64(max(1, r.arms)) }

// criticalValue returns the two-sided critical value of Student's t for the mean of n values.
func criticalValue(level float64, n int) float64 {
	key := [2]float64{level, float64(n)}
	value, known := criticalValues.Load(key)
	if !known {
		value = distuv.StudentsT{Sigma: 1, Nu: float64(n - 1)}.Quantile(1 - level/2)
		criticalValues.Store(key, value)
	}
	return value.(float64)
}

// criticalValues caches the results of criticalValue, which iterates to find each.
var criticalValues sync.Map

// moreSeeds returns how many further seeds give a conclusion with a probability of 80 %, if the gain and its deviation
// are as observed. It returns 0 if MaxSeeds are too few.
func (r *Result) moreSeeds(deviation float64) int {
	const z80 = 0.84 // the 80th percentile of the standard normal distribution
	seeds := len(r.Runs)
	if r.looks.isInterim(seeds) {
		return r.looks.last() - seeds
	}
	if math.Abs(r.Gain) <= r.exampleMargin {
		return 0
	}

	for total := seeds + 1; total <= MaxSeeds; total++ {
		// drift is the standard deviation of the final mean. Only the further seeds can move it.
		drift := deviation * math.Sqrt(float64(total-seeds)) / float64(total)
		level := r.looks.with(total).level(total)
		if math.Abs(r.Gain)-z80*drift > r.margin(level, total, deviation) {
			return total - seeds
		}
	}
	return 0
}
