package space

import (
	"math"
	"slices"
	"strconv"

	"gonum.org/v1/gonum/mathext"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file detects drift: a difference between the target, which is the distribution that a space declares for
// deployment, and what is observed there. The tests may be repeated after every observation without raising the false
// alarm rate. Each yields an e-value, here called evidence: if the target is correct, it ever reaches x with a
// probability of at most 1/x. So evidence of 1/α is significant at level α.
//
// The false alarm probability, driftAlpha, is divided as follows:
//
//	80 % single factors (factorAlphaShare)
//	     20 % likelihood ratio (ratioWeight), equally among the factors
//	          10 % unexpected values (unexpectedWeight)
//	          90 % other shares: 10 % of all levels jointly (jointWeight), 90 % of one level at a time
//	     80 % deviation of one level, among all levels in proportion to levelWeight
//	10 % pairs of factors (pairAlphaShare)
//	10 % slices (sliceAlphaShare)
//
// This file tests single factors. drift_pairs.go tests pairs and slices, and drift_target.go updates the target.

// Sighting counts the observations of one factor value in deployment.
type Sighting struct {
	Factor int
	// Value is a level name, a number inside a bin, or a value for which the space has no level.
	Value string
	// Things is the number of independent units observed. A group is one unit in total, and no unit counts
	// more than once, so Things may be fractional.
	Things float64
}

// Drift compares the observed deployment distribution with the target.
type Drift struct {
	// Factors is in the space's order. Factors without observations are omitted.
	Factors []FactorDrift
}

// FactorDrift is the comparison of one factor, among the scenarios in which it is present.
type FactorDrift struct {
	Factor int
	// Things is the number of independent units observed, as in Sighting.
	Things float64
	// Evidence is an anytime-valid measure against the target: if the target is correct, the probability that
	// any factor's Evidence ever reaches x is at most 1/x. It may be infinite.
	Evidence float64
	// Effect is the size of the drift, as the population stability index: Σ (observed - target)·ln(observed/target).
	Effect float64
	// Drifted reports that the drift is both statistically significant and large enough to matter.
	Drifted bool
	// OnlyNew reports that the drift is due only to new values: the relative shares of the existing levels
	// match the target, so updating the target would change nothing.
	OnlyNew bool
	Levels  []LevelDrift
	// New lists the values for which the space has no level, most frequent first. Numbers outside all bins
	// are pooled, as in "below 0" and "above 30".
	New []NewValue
}

// LevelDrift compares one level's target and observed share, among the values that have a level. Next is the
// share that an updated target would give it.
type LevelDrift struct{ Target, Observed, Next float64 }

// NewValue is a value that the space has no level for.
type NewValue struct {
	Value  string
	Things float64
}

const (
	// driftAlpha is the false alarm probability, over all factors and all repeated tests together.
	driftAlpha = 0.05
	// factorAlphaShare is the fraction of driftAlpha spent on single factors; the rest goes to pairs and slices.
	factorAlphaShare = 0.8
	// driftHorizon is the sample size within which a shift of five percentage points should be detected.
	driftHorizon = 2000
	// ratioWeight is the weight of the likelihood ratio test in the evidence.
	ratioWeight = 0.2
	// minDriftEffect is the smallest population stability index that is reported. It corresponds to a shift of
	// two percentage points in a level with a 20 % share.
	minDriftEffect = 0.002
	// driftConcentration is the concentration of the Dirichlet prior around the target. A share of one half then
	// varies by about seven percentage points, the size of an early drift.
	driftConcentration = 200
	// jointWeight is the weight of the test over all levels jointly; the rest tests one level at a time.
	// unexpectedWeight is the weight of the test for values that the target does not expect.
	jointWeight      = 0.1
	unexpectedWeight = 0.1
	// unexpectedShare is the share of unexpected values that is tolerated as noise.
	unexpectedShare = 0.01
	// targetPseudoCount is the weight of the old target, in pseudo-observations, when the target is updated.
	targetPseudoCount = 10
)

// TargetShares returns the shares of each factor's levels in deployment. It is like Census.Levels but ignores
// pins, which restrict generation and do not describe deployment.
func (s *Space) TargetShares() ([][]float64, error) {
	census, err := s.unpinned().Census()
	return census.Levels, err
}

// Drift tests observations against the target of a valid space. It returns an *Error if the constraints
// couple too many factors for the shares to be computed.
//
// Two tests share the false alarm probability. The first is a mixture likelihood ratio of Dirichlet
// alternatives centred on the target against the target itself. It is a test martingale, so it stays valid
// under continuous monitoring and optional stopping (Ville 1939; Lindon and Malek, "Anytime-valid inference
// for multinomial count data", 2022). It detects large drifts early and small ones late. The second bounds
// how far any level ever deviates from its share (see [statistics.Stray]), and detects a shift of five
// percentage points sooner.
//
// Both tests allow arbitrary dependence within a group, because a group counts as one unit, split by the shares of its
// rows. If its two rows alone have the likelihood ratios a and b, it contributes √(ab). That is at most (a+b)/2, whose
// expectation under the target is 1 however the rows depend on each other. Splitting also reduces the deviations.
func (s *Space) Drift(sightings []Sighting) (Drift, error) {
	if len(sightings) == 0 {
		return Drift{}, nil
	}

	target, err := s.TargetShares()
	if err != nil {
		return Drift{}, err
	}

	// Make each factor's shares conditional on its presence, and sum what all levels need of the false alarm
	// probability, so that each level can be given its part of the total.
	totalWeight := 0.0
	for f := range target {
		present := lists.Sum(target[f])
		for l := range target[f] {
			target[f][l] = statistics.Ratio(target[f][l], present)
			if l > 0 || len(target[f]) != 2 { // a binary factor's levels deviate together, so count one
				totalWeight += levelWeight(target[f][l])
			}
		}
	}

	// The evidence is that of the stronger test, each weighted by its part of the false alarm probability. The ratio is
	// corrected for the number of factors, and the p-value for all levels and both directions (Bonferroni).
	eValue := func(ratio, minWeightedP float64) float64 {
		fromRatio := ratioWeight * ratio / float64(len(s.Factors))
		fromDeviation := (1 - ratioWeight) / max(2*totalWeight*minWeightedP, math.SmallestNonzeroFloat64)
		return max(fromRatio, fromDeviation)
	}
	const minEvidence = 1 / (factorAlphaShare * driftAlpha)

	var out Drift
	for f := range s.Factors {
		d, ratio, minWeightedP := s.driftOf(f, target[f], sightings)
		if d.Things == 0 {
			continue
		}

		d.Evidence = eValue(ratio, minWeightedP)
		d.Drifted = d.Evidence >= minEvidence && d.Effect >= minDriftEffect

		// If there are new values, test again without them, to see whether they are the only cause.
		if d.Drifted && len(d.New) > 0 {
			hasLevel := func(v Sighting) bool { return v.Factor == f && s.drawnLevel(f, v.Value) >= 0 }
			// minWeightedP still applies, because it never depends on values without a level.
			withoutNew, ratio, _ := s.driftOf(f, target[f], lists.Filter(sightings, hasLevel))
			d.OnlyNew = withoutNew.Effect < minDriftEffect || eValue(ratio, minWeightedP) < minEvidence
		}
		out.Factors = append(out.Factors, d)
	}

	return out, nil
}

// levelWeight returns the relative false alarm probability that a level with this share needs to detect a shift
// of five percentage points within driftHorizon units with 90 % power. Shares near one half need the most. Every
// level gets a minimum, so that larger shifts can be detected earlier.
func levelWeight(share float64) float64 {
	const shift = .05
	const z90 = 1.2816 // the standard normal's 90th percentile
	const minAlpha = 1e-4

	// signal is the shift in standard errors after driftHorizon units. For 90 % power, the critical value must lie z90
	// below it; the result is the normal tail beyond that value.
	signal := shift * math.Sqrt(driftHorizon/max(share*(1-share), 1e-9))
	return max(minAlpha, math.Erfc((signal-z90)/math.Sqrt2)/2)
}

// driftOf compares factor f with its target. ratio is the mixture likelihood ratio, and minWeightedP is the result
// of smallestWeightedP.
func (s *Space) driftOf(f int, target []float64, sightings []Sighting) (d FactorDrift, ratio, minWeightedP float64) {
	factor := &s.Factors[f]
	d = FactorDrift{Factor: f, Levels: make([]LevelDrift, len(factor.Levels))}
	for l := range d.Levels {
		d.Levels[l].Target = target[l]
	}

	// Count the observations by level. A value without a level is new, and outside the target.
	counts := make([]float64, len(factor.Levels))
	outsideTarget := 0.0
	for _, v := range sightings {
		if v.Factor != f || !(v.Things > 0) || v.Value == AbsentName {
			continue
		}
		d.Things += v.Things
		if l := s.drawnLevel(f, v.Value); l >= 0 {
			counts[l] += v.Things
		} else {
			d.addNew(factor, v)
			outsideTarget += v.Things
		}
	}

	lists.SortByDescending(d.New, func(n NewValue) float64 { return n.Things })
	if d.Things == 0 {
		return d, 1, 1
	}

	// An observation is in the target if its level has a positive target share.
	withLevel := d.Things - outsideTarget
	inTarget := 0.0
	var shares, inTargetCounts []float64 // of the levels with a positive target share
	for l := range d.Levels {
		level := &d.Levels[l]
		if withLevel > 0 {
			level.Observed = counts[l] / withLevel
		}

		level.Next = (counts[l] + targetPseudoCount*level.Target) / (withLevel + targetPseudoCount)
		if level.Target > 0 {
			shares = append(shares, level.Target)
			inTargetCounts = append(inTargetCounts, counts[l])
			inTarget += counts[l]
		} else {
			outsideTarget += counts[l]
		}
	}

	d.Effect = stabilityIndex(counts, target, withLevel)

	// New values beyond the tolerated share add to the effect, like one more level with that share.
	if newShare := (d.Things - withLevel) / d.Things; newShare > unexpectedShare {
		d.Effect += (newShare - unexpectedShare) * math.Log(newShare/unexpectedShare)
	}
	ratio = (1-unexpectedWeight)*dirichletRatio(inTargetCounts, shares, inTarget) +
		unexpectedWeight*unexpectedRatio(outsideTarget, d.Things)
	return d, ratio, smallestWeightedP(inTargetCounts, shares, inTarget)
}

// addNew counts a value that the factor has no level for. Numbers beyond the same end of its range are pooled.
func (d *FactorDrift) addNew(factor *Factor, v Sighting) {
	if x, err := strconv.ParseFloat(v.Value, 64); err == nil && factor.Beyond(x) != "" {
		v.Value = factor.Beyond(x)
		i := slices.IndexFunc(d.New, func(n NewValue) bool { return n.Value == v.Value })
		if i >= 0 {
			d.New[i].Things += v.Things
			return
		}
	}
	d.New = append(d.New, NewValue{v.Value, v.Things})
}

// stabilityIndex returns the population stability index of counts against shares. One pseudo-observation distributed
// as shares keeps the index finite for empty levels.
func stabilityIndex(counts, shares []float64, n float64) (index float64) {
	minShare := unexpectedShare / float64(len(shares)) // keeps the index finite for a level whose share is 0
	for l, share := range shares {
		if observed := (counts[l] + share) / (n + 1); observed > 0 {
			index += (observed - share) * math.Log(observed/max(share, minShare))
		}
	}
	return index
}

// smallestWeightedP returns the minimum over levels of the probability of so large a deviation from the level's share,
// divided by levelWeight(share). Multiplying by the sum of levelWeight over all levels makes it a weighted Bonferroni
// p-value. Stray tests for an excess only, so a level's shortfall is tested as an excess of the other levels.
func smallestWeightedP(counts, shares []float64, n float64) float64 {
	smallest := math.Inf(1)
	for l, p := range shares {
		ofLevel := statistics.Stray(counts[l], n, p, driftHorizon)
		ofOthers := statistics.Stray(n-counts[l], n, 1-p, driftHorizon)
		smallest = min(smallest, min(ofLevel, ofOthers)/levelWeight(p))
	}
	return smallest
}

// dirichletRatio returns the mixture likelihood ratio against the hypothesis that counts follow shares, which must sum
// to 1.
func dirichletRatio(counts, shares []float64, n float64) float64 {
	if len(shares) < 2 {
		return 1
	}

	// Mix two kinds of alternative: all shares have moved (joint, a logarithm), or one level's has (perLevel).
	joint := logGamma(driftConcentration) - logGamma(driftConcentration+n)
	perLevel := 0.0
	for l, p := range shares {
		count := counts[l]
		joint += logGamma(driftConcentration*p+count) - logGamma(driftConcentration*p) - count*math.Log(p)

		// The beta-binomial likelihood of this level against all others, divided by the binomial likelihood.
		posterior := mathext.Lbeta(driftConcentration*p+count, driftConcentration*(1-p)+n-count)
		prior := mathext.Lbeta(driftConcentration*p, driftConcentration*(1-p))
		logRatio := posterior - prior - count*math.Log(p) - (n-count)*math.Log1p(-p)
		perLevel += math.Exp(logRatio) / float64(len(shares))
	}
	return jointWeight*math.Exp(joint) + (1-jointWeight)*perLevel
}

// unexpectedRatio returns the mixture likelihood ratio for the hypothesis that the rate of unexpected values
// (unexpected of n) exceeds unexpectedShare.
func unexpectedRatio(unexpected, n float64) float64 {
	// The alternatives are five higher rates, with equal weights.
	shares := []float64{
		2 * unexpectedShare,
		4 * unexpectedShare,
		10 * unexpectedShare,
		30 * unexpectedShare,
		90 * unexpectedShare,
	}
	sum := lists.SumOf(shares, func(p float64) float64 {
		return math.Exp(unexpected*math.Log(p/unexpectedShare) + (n-unexpected)*math.Log((1-p)/(1-unexpectedShare)))
	})
	return sum / float64(len(shares))
}

func logGamma(x float64) float64 {
	y, _ := math.Lgamma(x)
	return y
}

// drawnLevel is like [Factor.Held], but a retired level counts as a value that the space lacks: no target can give it a
// share.
func (s *Space) drawnLevel(f int, value string) int {
	if l := s.Factors[f].Held(value); l >= 0 && !s.isRetired(f, l) {
		return l
	}
	return -1
}

// Held returns the index of the level that matches an observed value by name, former name or bin, or -1.
func (f *Factor) Held(value string) int {
	l := f.Level(value)
	if l < 0 && value != "" {
		l = slices.IndexFunc(f.Levels, func(level Level) bool { return level.Was == value })
	}
	if x, err := strconv.ParseFloat(value, 64); l < 0 && err == nil {
		if code, ok := f.Code(x); ok {
			l = int(code)
		}
	}
	return l
}
