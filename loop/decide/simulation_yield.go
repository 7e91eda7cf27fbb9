package decide

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file estimates a mixture's yield, the rate at which the newest model would fail on its samples, from outcomes
// of other samples (see OffPolicy). It works in four steps:
//
//  1. estimate weights each row of evidence for each part of the mixture by w = q_j/p: the part's density at the row's
//     scenario, divided by the density that the rows were drawn from. A part's rate is its weighted mean.
//  2. computeInfluences finds how much each row, or group of correlated rows, moves those rates. That gives variances.
//  3. estimateOptimism measures by cross-validation the bias from choosing and evaluating slices on the same rows.
//  4. intervalAbove merges the parts' confidence intervals into one.
//
// "Yield" always means this failure rate. A yieldPool holds the rows of one objective, divided into folds for the
// cross-validation. Each of its lines has n rows and k failures, and group -1 if its rows are independent. A yieldPart
// accumulates the weighted sums of one part, and a SliceYield is that part's result.

// Yield is the estimated failure rate of a mixture's samples.
type Yield struct {
	// Rate has a 95 % confidence interval.
	Rate evidence.Interval
	// Effective is the effective sample size, (Σw)²/Σw² with w = q/p. Largest is the largest fraction of Σw
	// held by a single row or group.
	Effective float64
	Largest   float64
	// Optimism is the bias correction subtracted from Rate, because the rows that evaluate the mixture also
	// chose its slices.
	Optimism float64
	// Slices has an entry for each part of the mixture.
	Slices []SliceYield

	space *space.Space
	pool  *yieldPool
	// uncorrected is Rate before that correction.
	uncorrected float64
	// failInfluence and passInfluence hold, per line, the influence of a failed and of a passed row on Rate;
	// groupInfluence holds the influence of each group.
	failInfluence, passInfluence, groupInfluence []float64
}

// SliceYield is the yield of one part of a mixture: the components of a slice, or the
// part that completes a coverage.
type SliceYield struct {
	Slice space.Slice
	// Over is the distribution that the slice is drawn from. Cover marks the coverage part.
	Over  space.Over
	Cover bool
	// Replay marks the part that replays failures on real examples.
	Replay bool
	Share  float64
	// Rate is nil if the slice has fewer than 30 effective rows. It is not corrected for optimism.
	Rate      *evidence.Interval
	Effective float64

	// rawRate is the estimate even when it is too uncertain to report as Rate, and variance is its variance.
	rawRate  evidence.Interval
	variance float64
}

// Yield estimates the failure rate of a training mixture's samples for the objective Learned[from]. If the
// mixture was decided from the same rows, heldOut has the mixtures decided with each fold held out; with any other
// number of them than o.Folds, the rate is not corrected for optimism. Yield
// returns an *Error if the rows are insufficient for a reliable interval.
//
// Each slice of the mixture has its own self-normalised estimate, Σ(w·error)/Σw with w = q_j/p, and the total is
// their sum weighted by share. This stratification removes the noise in how much weight falls into each
// slice. The variance is a jackknife estimate over rows and groups.
func (o *OffPolicy) Yield(from int, mixture *space.Sampler, heldOut ...*space.Sampler) (*Yield, error) {
	// The estimate uses all rows: the same mixture is evaluated on every fold.
	pool := &o.pools[from]
	y := pool.estimate(slices.Repeat([]*space.Sampler{mixture}, o.Folds))
	y.space = space.Of(mixture)
	if err := y.checkEvidence(); err != nil {
		return nil, err
	}
	if o.Folds > 1 && len(heldOut) == o.Folds {
		y.estimateOptimism(heldOut)
	}

	exactlyZero := &Yield{} // has no parts and no variance
	y.Rate = y.intervalAbove(exactlyZero, y.uncorrected-y.Optimism)

	// So far the parts without rows count as never failing. Their true rate could be anywhere from 0 to 1, so the upper
	// limit grows by their share. The expected rate assumes that they fail like the other parts.
	shareWithRows := y.shareWithRows()
	y.Rate.Lower = max(0, y.Rate.Lower)
	y.Rate.Expected = min(1, max(0, y.Rate.Expected)/shareWithRows)
	y.Rate.Upper = min(1, y.Rate.Upper+1-shareWithRows)
	return y, nil
}

// estimate returns the mean yield of several mixtures, where mixtures[f] is evaluated on the rows of fold f. Folds
// whose mixture is nil are skipped. With three folds, it is used in these ways:
//
//	[m, m, m]      m on all rows
//	[h0, h1, h2]   each mixture on the fold that was held out when it was decided
//	[nil, h0, h0]  h0 on the rows that it was decided from
func (p *yieldPool) estimate(mixtures []*space.Sampler) *Yield {
	y := &Yield{pool: p}
	parts := yieldParts(mixtures, p.groups)
	total := yieldPart{share: 1, groups: make([]float64, p.groups)}
	maxWeight := 0.0

	// Weight each line for every part, and by the parts' shares for the whole mixture.
	for i := range p.lines {
		line := &p.lines[i]
		weight := 0.0
		if mixtures[line.fold] == nil {
			continue
		}

		for s := range parts {
			part := &parts[s]
			partWeight := part.rowWeight(line)
			part.add(line, partWeight)
			weight += part.share * partWeight
		}
		total.add(line, weight)
		if line.group < 0 { // rows with a group are compared below, by their group's total
			maxWeight = max(maxWeight, weight)
		}
	}

	for s := range parts {
		parts[s].addGroupSquares()
	}

	total.addGroupSquares()
	for _, weight := range total.groups {
		maxWeight = max(maxWeight, weight)
	}

	y.Effective = total.effective()
	y.Largest = statistics.Ratio(maxWeight, total.weight)

	// Estimate each part's rate and interval. The mixture's rate is their sum, weighted by share.
	y.computeInfluences(parts)
	for i := range parts {
		part := &parts[i]
		out := SliceYield{
			Slice:     part.slice,
			Over:      part.over,
			Cover:     part.cover,
			Replay:    part.replay,
			Share:     part.share,
			Effective: part.effective(),
			variance:  part.variance,
		}

		if part.weight > 0 {
			out.rawRate = evidence.IntervalFromVariance(part.rate(), part.variance, out.Effective)
			y.uncorrected += part.share * part.rate()
		}
		if out.Effective >= minEffectiveSliceRows {
			out.Rate = new(out.rawRate)
		}
		y.Slices = append(y.Slices, out)
	}

	return y
}

// estimateOptimism estimates the optimism from choosing slices and evaluating them on the same rows. For the mixtures
// decided with a fold held out, it is their yield on the rows that chose them minus their yield on the
// held-out fold (the cross-validation estimate of optimism: Efron 1983). It is 0 if the choice does not
// depend on individual rows.
//
// Optimism is subtracted from the rate, so each term's influences are added with the opposite sign.
func (y *Yield) estimateOptimism(heldOut []*space.Sampler) {
	onHeldOutFold := y.pool.estimate(heldOut)
	y.Optimism -= onHeldOutFold.uncorrected
	y.addInfluences(onHeldOutFold, 1)

	foldWeight := 1 / float64(len(heldOut))
	for f, mixture := range heldOut {
		others := slices.Repeat([]*space.Sampler{mixture}, len(heldOut))
		others[f] = nil
		onOtherFolds := y.pool.estimate(others)
		y.Optimism += foldWeight * onOtherFolds.uncorrected
		y.addInfluences(onOtherFolds, -foldWeight)
	}
}

// addInfluences adds the influences of another yield, multiplied by scale.
func (y *Yield) addInfluences(other *Yield, scale float64) {
	for i := range y.failInfluence {
		y.failInfluence[i] += scale * other.failInfluence[i]
		y.passInfluence[i] += scale * other.passInfluence[i]
	}
	for g := range y.groupInfluence {
		y.groupInfluence[g] += scale * other.groupInfluence[g]
	}
}

// shareWithRows returns the share of the mixture for which there are any rows.
func (y *Yield) shareWithRows() float64 {
	share := 0.0
	for i := range y.Slices {
		if y.Slices[i].Effective > 0 {
			share += y.Slices[i].Share
		}
	}
	return min(1, share)
}

const (
	// minEffectiveRows is the minimum effective sample size of an estimate, in groups if rows have groups.
	// minEffectiveSliceRows is the same for a slice's own rate.
	minEffectiveRows      = 100
	minEffectiveSliceRows = 30
	// maxWeightShare limits the fraction of the total weight held by a single row or group. maxUnseenShare
	// limits the share of a mixture for which there are no rows.
	maxWeightShare = .05
	maxUnseenShare = .05
)

// checkEvidence returns an error if the estimate rests on too little evidence.
func (y *Yield) checkEvidence() error {
	const field = "evidence"
	rows := y.pool.rows
	remedy := fmt.Sprintf(
		"evaluate the newest model on more samples of the target and of the mixture: at least %d with a known level for every factor",
		minEffectiveRows)
	if rows.Used < minEffectiveRows {
		return invalid.Errorf(field, "only %d of %d rows of the newest model can be used", rows.Used, rows.Total()).
			WithRemedy("%s", remedy)
	}

	worst := slices.MinFunc(y.Slices, func(a, b SliceYield) int { return cmp.Compare(a.Effective, b.Effective) })
	worstName := "the mixture"
	if len(worst.Slice) > 0 {
		worstName = y.space.Describe(worst.Slice)
	}

	switch unseen := 1 - y.shareWithRows(); {
	case unseen > maxUnseenShare:
		return invalid.Errorf(field, "no rows cover %s of the mixture, for example %s",
			display.Percent(unseen), worstName).
			WithRemedy("%s", remedy)
	case y.Effective < minEffectiveRows:
		return invalid.Errorf(field, "the effective sample size is %.0f of %d rows; at least %d is needed",
			y.Effective, rows.Used, minEffectiveRows).
			WithRemedy("evaluate the newest model on more samples, especially of %s", worstName)
	case y.Largest > maxWeightShare:
		return invalid.Errorf(field, "one row or group has %s of all the weight, more than %s",
			display.Percent(y.Largest), display.Percent(maxWeightShare)).
			WithRemedy("evaluate the newest model on more samples, especially of %s", worstName)
	}

	return nil
}

// computeInfluences computes the influence of every row and group on the rates: how much a rate would change without
// it. A row's influence is weight·residual, divided by the part's weight without that row or its group (see
// simulation_yield_part.go). The variance of a rate is the sum of the squared influences. Rows of a group are summed
// before squaring.
func (y *Yield) computeInfluences(parts []yieldPart) {
	lines := y.pool.lines
	y.failInfluence = make([]float64, len(lines))
	y.passInfluence = make([]float64, len(lines))
	y.groupInfluence = make([]float64, y.pool.groups)
	for i := range lines {
		line := &lines[i]
		for s := range parts {
			part := &parts[s]
			if part.samplers[line.fold] == nil {
				continue
			}

			weight := part.rowWeight(line)
			if weight == 0 {
				continue
			}

			// The residual is 1-rate for a failed row, and -rate for a passed one. A line has k failed rows of n.
			fail := part.influence(line, weight, 1-part.rate())
			pass := part.influence(line, weight, -part.rate())
			if line.group >= 0 { // squared below, once the group is complete
				part.groupInfluence[line.group] += line.k*fail + (line.n-line.k)*pass
				continue
			}
			part.variance += line.k*fail*fail + (line.n-line.k)*pass*pass
			y.failInfluence[i] += part.share * fail
			y.passInfluence[i] += part.share * pass
		}
	}

	for s := range parts {
		for g, influence := range parts[s].groupInfluence {
			parts[s].variance += influence * influence
			y.groupInfluence[g] += parts[s].share * influence
		}
	}
}

// Above returns y's rate minus other's, with a 95 % confidence interval. Both must be estimated from the same
// rows. Their errors are then correlated, so the interval is narrower than the two separate intervals
// suggest.
func (y *Yield) Above(other *Yield) evidence.Interval {
	return y.intervalAbove(other, y.Rate.Expected-other.Rate.Expected)
}

// intervalAbove returns the confidence interval of y's rate minus other's, placed around expected.
//
// That difference is a weighted sum Σ a_j r_j of the parts' rates. Each limit's distance from the estimate is
//
//	sqrt(Σ (a_j·d_j)² + z²·(covariance + (optimism/2)²))
//
// where d_j is the distance from r_j to its own limit (method of variance estimates recovery, MOVER: Zou and Donner
// 2008). This preserves the asymmetry of the parts' intervals, which matters when a slice with few rows always or never
// fails. The optimism is itself only an estimate, so half of it is treated as a standard error.
func (y *Yield) intervalAbove(other *Yield, expected float64) evidence.Interval {
	// add accumulates one part: its squared distances to its limits, and its variance. A negative share subtracts the
	// part, which swaps its limits.
	squaresBelow := 0.0
	squaresAbove := 0.0
	ownVariance := 0.0
	add := func(part *SliceYield, share float64) {
		below := share * (part.rawRate.Expected - part.rawRate.Lower)
		above := share * (part.rawRate.Upper - part.rawRate.Expected)
		if share < 0 {
			below, above = above, below
		}
		squaresBelow += below * below
		squaresAbove += above * above
		ownVariance += share * share * part.variance
	}

	// A part that both mixtures have enters once, with the difference of its shares.
	for i := range y.Slices {
		part := &y.Slices[i]
		share := part.Share
		if match := other.matchingSlice(part); match != nil {
			share -= match.Share
		}
		add(part, share)
	}

	for i := range other.Slices {
		if part := &other.Slices[i]; y.matchingSlice(part) == nil {
			add(part, -part.Share)
		}
	}

	// The total variance minus the parts' own variances leaves their covariance.
	z := statistics.NormalQuantile(.025) // 1.96, for a 95 % interval
	halfOptimism := (y.Optimism - other.Optimism) / 2
	covarianceTerm := z * z * (y.variance(other) + halfOptimism*halfOptimism - ownVariance)
	return evidence.Interval{
		Lower:    max(-1, expected-math.Sqrt(max(0, squaresBelow+covarianceTerm))),
		Expected: expected,
		Upper:    min(1, expected+math.Sqrt(max(0, squaresAbove+covarianceTerm))),
	}
}

// matchingSlice returns the part of y that corresponds to a part of another yield, or nil.
func (y *Yield) matchingSlice(part *SliceYield) *SliceYield {
	return lists.Find(y.Slices, func(s *SliceYield) bool {
		return s.Over == part.Over && s.Cover == part.Cover && s.Replay == part.Replay && s.Slice.Equal(part.Slice)
	})
}

// variance returns the variance of y's rate minus other's, from the same rows. other may be an empty Yield.
func (y *Yield) variance(other *Yield) float64 {
	sum := 0.0
	valueAt := func(values []float64, i int) float64 {
		if values == nil {
			return 0
		}
		return values[i]
	}

	for i := range y.failInfluence {
		line := &y.pool.lines[i]
		fail := y.failInfluence[i] - valueAt(other.failInfluence, i)
		pass := y.passInfluence[i] - valueAt(other.passInfluence, i)
		sum += line.k*fail*fail + (line.n-line.k)*pass*pass
	}

	for i := range y.groupInfluence {
		influence := y.groupInfluence[i] - valueAt(other.groupInfluence, i)
		sum += influence * influence
	}
	return sum
}
