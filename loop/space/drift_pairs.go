package space

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file extends the drift tests of drift.go to pairs of factors and to slices. It uses these terms of that file:
//
//   - Things counts the independent units observed. A group is one unit in total, so it may be fractional.
//   - Evidence is an e-value: if the target is correct, it ever reaches x with a probability of at most 1/x. So 1/α is
//     significant at level α. A weighted mean of e-values is one too, and dividing by the number of tests corrects for
//     them. driftAlpha is the α of all tests together.
//   - Drifted also needs an effect that matters: a population stability index of at least minDriftEffect.
//   - An unexpected value is one to which the target gives no share. dirichletRatio is the evidence that the expected
//     values have other shares, and unexpectedRatio the evidence that there are too many unexpected ones.

// Presence is a slice's frequency: Count items in the slice, out of Of items for which all of the slice's
// factors are known.
type Presence struct{ Count, Of float64 }

// PresenceAmong computes the Presence of a slice on conditional factors. Of the items that have the factors, recorded
// have known levels and missing do not; absent items lack the factors. Absence is always known, so absent is scaled by
// the recorded fraction. Otherwise a slice would seem rarer the more values are missing.
//
// With 10 items in the slice, 40 recorded, 10 missing and 50 absent, it is 10 of 40 + 50·0.8 = 80.
func PresenceAmong(count, recorded, missing, absent float64) Presence {
	if missing > 0 {
		absent *= recorded / (recorded + missing)
	}
	return Presence{count, recorded + absent}
}

// Share returns Count/Of, or 0 if Of is 0.
func (p Presence) Share() float64 { return statistics.Ratio(p.Count, p.Of) }

// PairSighting counts the joint observations of two factors' levels in deployment, in the same units as
// Sighting.
type PairSighting struct {
	Factors, Levels [2]int
	Things          float64
}

// PairDrift compares the dependence between two factors with the target, regardless of their marginal shares.
type PairDrift struct {
	Factors  [2]int
	Things   float64
	Evidence float64 // as in FactorDrift, corrected over all pairs
	Drifted  bool
	// Cells lists the pairs of levels by descending difference between Observed and Explained.
	Cells []PairCell
}

// PairCell is a pair of levels. Explained is the share that it would have with the target's dependence
// between the two factors and their observed marginal shares.
type PairCell struct {
	Levels                      [2]int
	Target, Observed, Explained float64
}

// SliceSighting is a slice's observed frequency in deployment.
type SliceSighting struct {
	Slice Slice
	Seen  Presence
}

// SliceDrift compares a slice's observed share with its target share.
type SliceDrift struct {
	Slice            Slice
	Target, Observed float64
	Things           float64
	Evidence         float64 // as in FactorDrift, corrected over all slices
	Drifted          bool
}

// PairedLevels is the maximum number of levels of a factor that is tested in pairs.
const PairedLevels = 50

const (
	// pairAlphaShare and sliceAlphaShare are the fractions of driftAlpha for pairs of factors and for slices.
	pairAlphaShare  = 0.1
	sliceAlphaShare = 0.1
	// fitIterations is the number of iterations of proportional fitting to a table's margins.
	fitIterations = 20
	// pairWork limits the constraint evaluations for all pairs together (about one second). Pairs beyond the
	// limit are skipped.
	pairWork = 1 << 24
)

// DriftOfPairs tests the dependence within each pair of factors against the target. It detects a shift that
// leaves both marginals unchanged, and ignores a shift that the marginals explain. It treats the pair as one
// factor whose levels are the cells, and takes the smaller of two likelihood ratios: against the target
// itself, which guarantees the false alarm rate, and against the target fitted to the observed marginals
// (Deming and Stephan 1940).
func (s *Space) DriftOfPairs(sightings []PairSighting) ([]PairDrift, error) {
	unpinned := s.unpinned() // pins restrict generation, and do not describe deployment
	feasibility := NewFeasibility(unpinned)
	target := TargetMarginals(unpinned)

	// Build a contingency table for each pair of factors, with a cell for each pair of levels.
	tables := make(map[[2]int][]float64)
	var pairs [][2]int
	for _, p := range sightings {
		height := len(s.Factors[p.Factors[0]].Levels)
		width := len(s.Factors[p.Factors[1]].Levels)
		if tables[p.Factors] == nil {
			pairs = append(pairs, p.Factors)
			tables[p.Factors] = make([]float64, height*width)
		}
		tables[p.Factors][p.Levels[0]*width+p.Levels[1]] += p.Things
	}

	numPairs := float64(len(s.Factors)*(len(s.Factors)-1)) / 2

	// Measure the work of one acceptance computation, to know how many pairs can be afforded.
	workPerMass := 0
	workLeft := pairWork
	if _, err := feasibility.countedAcceptance(target, &workPerMass); err != nil {
		return nil, err
	}

	var out []PairDrift
	for _, pair := range pairs {
		// The target mass of each cell takes two acceptance computations.
		workLeft -= 2 * workPerMass * len(tables[pair])
		if workLeft < 0 {
			break
		}

		table := pairTable{counts: tables[pair], width: len(s.Factors[pair[1]].Levels)}
		table.shares = make([]float64, len(table.counts))

		// The target's shares of the cells, among the scenarios in which both factors are present.
		sum := 0.0
		for cell := range table.shares {
			share, err := feasibility.Mass(target, Slice{
				{Factor: pair[0], Level: cell / table.width},
				{Factor: pair[1], Level: cell % table.width},
			})
			if err != nil {
				return nil, err
			}
			table.shares[cell] = share
			sum += share
		}

		for cell := range table.shares {
			table.shares[cell] = statistics.Ratio(table.shares[cell], sum)
		}

		d := table.drift(numPairs)
		d.Factors = pair
		out = append(out, d)
	}

	lists.SortByDescending(out, func(p PairDrift) float64 { return p.Evidence })
	return out, nil
}

// pairTable is the contingency table of two factors, in row-major order: the observed counts, and the target's shares.
type pairTable struct {
	counts, shares []float64
	width          int
}

// drift tests the table, as one of numPairs tables.
func (t *pairTable) drift(numPairs float64) (d PairDrift) {
	d.Things = lists.Sum(t.counts)
	if d.Things == 0 {
		return d
	}

	explained := t.fitted(d.Things)
	d.Evidence = min(t.likelihoodRatio(t.shares, d.Things), t.likelihoodRatio(explained, d.Things)) / numPairs
	d.Drifted = d.Evidence >= 1/(pairAlphaShare*driftAlpha) &&
		stabilityIndex(t.counts, explained, d.Things) >= minDriftEffect

	for cell, share := range t.shares {
		d.Cells = append(d.Cells, PairCell{
			Levels:    [2]int{cell / t.width, cell % t.width},
			Target:    share,
			Observed:  t.counts[cell] / d.Things,
			Explained: explained[cell],
		})
	}

	lists.SortByDescending(d.Cells, func(p PairCell) float64 { return math.Abs(p.Observed - p.Explained) })
	return d
}

// likelihoodRatio returns the likelihood ratio against the hypothesis that the counts follow shares, some of which
// may be 0.
func (t *pairTable) likelihoodRatio(shares []float64, n float64) float64 {
	var positiveShares, positiveCounts []float64
	unexpected := 0.0
	for cell, share := range shares {
		if share > 0 {
			positiveShares = append(positiveShares, share)
			positiveCounts = append(positiveCounts, t.counts[cell])
		} else {
			unexpected += t.counts[cell]
		}
	}
	return (1-unexpectedWeight)*dirichletRatio(positiveCounts, positiveShares, n-unexpected) +
		unexpectedWeight*unexpectedRatio(unexpected, n)
}

// fitted returns the target shares adjusted to the observed row and column sums by iterative proportional
// fitting. One pseudo-observation distributed as the target keeps the sums positive.
func (t *pairTable) fitted(n float64) []float64 {
	out := slices.Clone(t.shares)
	height := len(out) / t.width
	for range fitIterations {
		// Scale each row, then each column, to its observed sum. A line is a row or a column.
		for _, axis := range []struct{ count, lineStride, cellStride int }{
			{count: height, lineStride: t.width, cellStride: 1},
			{count: t.width, lineStride: 1, cellStride: t.width},
		} {
			for line := range axis.count {
				observedSum := 0.0
				fittedSum := 0.0
				for i := range len(out) / axis.count {
					cell := line*axis.lineStride + i*axis.cellStride
					observedSum += (t.counts[cell] + t.shares[cell]) / (n + 1)
					fittedSum += out[cell]
				}
				for i := range len(out) / axis.count {
					out[line*axis.lineStride+i*axis.cellStride] *= statistics.Ratio(observedSum, fittedSum)
				}
			}
		}
	}

	sum := lists.Sum(out)
	return lists.Map(out, func(share float64) float64 { return share / sum })
}

// DriftOfSlices tests the observed shares of slices against the target. The slices must be chosen
// independently of the observations.
func (s *Space) DriftOfSlices(sightings []SliceSighting) ([]SliceDrift, error) {
	unpinned := s.unpinned()
	var out []SliceDrift
	for _, sighting := range sightings {
		share, err := unpinned.Mass(sighting.Slice)
		if err != nil {
			return nil, err
		}

		d := SliceDrift{Slice: sighting.Slice, Target: share, Observed: sighting.Seen.Share(), Things: sighting.Seen.Of}
		counts := []float64{sighting.Seen.Count, sighting.Seen.Of - sighting.Seen.Count}
		shares := []float64{share, 1 - share}

		// Apply the two tests of Space.Drift to the counts inside and outside the slice: a likelihood ratio, and
		// Stray's test of an excess in either count, whose p-value is therefore doubled. ratioWeight divides the false
		// alarm probability between the two. They need a target share strictly between 0 and 1; otherwise, test for
		// unexpected values: those inside a slice whose share is 0, or outside one whose share is 1.
		if share > 0 && share < 1 {
			pValue := min(statistics.Stray(counts[0], d.Things, share, driftHorizon),
				statistics.Stray(counts[1], d.Things, 1-share, driftHorizon))
			d.Evidence = max(ratioWeight*dirichletRatio(counts, shares, d.Things),
				(1-ratioWeight)/max(2*pValue, math.SmallestNonzeroFloat64))
		} else {
			d.Evidence = unexpectedRatio(math.Abs(counts[0]-share*d.Things), d.Things)
		}

		d.Evidence /= float64(len(sightings))
		d.Drifted = d.Evidence >= 1/(sliceAlphaShare*driftAlpha) &&
			stabilityIndex(counts, shares, d.Things) >= minDriftEffect
		out = append(out, d)
	}

	return out, nil
}
