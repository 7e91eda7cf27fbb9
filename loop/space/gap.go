package space

import (
	"cmp"
	"slices"

	"hone/loop/statistics"
)

// Represented compares a slice's frequency in deployment observations, training samples and evaluated
// examples.
type Represented struct {
	Slice Slice
	// Observed, Made and Evaluated are those three frequencies, in that order. Each is a Count out of a total, Of.
	Observed, Made, Evaluated Presence
	// Deployment is the slice's estimated share of deployment: the observed share, shrunk towards the target.
	Deployment float64
}

const (
	// noFactor takes the place of a pair's second factor for a slice of one level.
	noFactor = -1
	// gapDraws is the number of target scenarios drawn to estimate the shares of levels and pairs.
	gapDraws = 20_000
	// minDeployedShare is the share of deployment below which a slice is never reported as underrepresented.
	minDeployedShare = .005
	// minPresentFraction is the fraction of its deployment share below which a slice is underrepresented.
	minPresentFraction = .5
	// gapSignificance is the significance level. It is small because thousands of slices are tested.
	gapSignificance = 1e-5
)

// Underrepresented lists the levels, and pairs of levels of two factors, whose share of the training samples
// or evaluated examples is less than half their share of deployment. Levels come before pairs, each by
// descending shortfall. A pair is omitted if one of its levels is listed.
//
// unboosted is the fraction of training samples not spent on failing slices; boosting deliberately reduces
// the share of everything else. Only the factors and pairs that occur in counts are examined, and their
// missing counts are taken as 0.
func (s *Space) Underrepresented(counts []Represented, unboosted float64) ([]Represented, error) {
	type pair [2]int // factors; the second is noFactor for a level alone
	type table struct {
		// byLevels holds the counts by the levels of the pair's factors. For a level alone, the second code is 0.
		byLevels map[[2]Code]Represented
		// The denominators that all combinations of the pair's levels share. Each is the largest that occurs in counts,
		// so that it also serves the combinations whose counts are missing.
		observed, made, evaluated float64
	}

	// Sort the counts into a table for each pair.
	var pairs []pair
	tables := make(map[pair]*table)
	isPinned := func(p Predicate) bool { return s.Factors[p.Factor].Pin != nil }
	for _, c := range counts {
		if slices.ContainsFunc(c.Slice, isPinned) {
			continue // a pinned factor is held constant on purpose
		}

		factors := pair{noFactor, noFactor}
		var levels [2]Code
		for i, p := range c.Slice {
			factors[i] = p.Factor
			levels[i] = Code(p.Level)
		}

		if tables[factors] == nil {
			pairs = append(pairs, factors)
			tables[factors] = &table{byLevels: make(map[[2]Code]Represented)}
		}
		counted := tables[factors]
		counted.byLevels[levels] = c
		counted.observed = max(counted.observed, c.Observed.Of)
		counted.made = max(counted.made, c.Made.Of)
		counted.evaluated = max(counted.evaluated, c.Evaluated.Of)
	}

	// Draw from the whole target, with a fixed seed. Pins apply to generated samples, not to deployment.
	drawn, err := s.unpinned().Draw(nil, gapDraws, 1)
	if err != nil {
		return nil, err
	}

	var gaps []Represented
	for _, factors := range pairs {
		counted := tables[factors]

		target := drawnPairShares(drawn, factors)

		// Also examine the combinations that were counted but never drawn.
		for codes := range counted.byLevels {
			target[codes] += 0 // adds the key if it is missing
		}

		for codes, share := range target {
			r, ok := counted.byLevels[codes]
			if !ok {
				r.Slice = Slice{{Factor: factors[0], Level: int(codes[0])}}
				if factors[1] != noFactor {
					r.Slice = append(r.Slice, Predicate{Factor: factors[1], Level: int(codes[1])})
				}
			}

			r.Observed.Of = counted.observed
			r.Made.Of = counted.made
			r.Evaluated.Of = counted.evaluated
			r.Deployment = r.Deployed(share)

			if r.isGap(share, unboosted) {
				gaps = append(gaps, r)
			}
		}
	}

	// Levels before pairs, and then the largest shortfall first. The last comparison undoes the map's random order.
	slices.SortFunc(gaps, func(a, b Represented) int {
		return cmp.Or(len(a.Slice)-len(b.Slice), cmp.Compare(b.shortfall(unboosted), a.shortfall(unboosted)),
			CompareSlices(a.Slice, b.Slice))
	})

	// Levels come first, so this omits the pairs that contain a listed level.
	var out []Represented
	for _, gap := range gaps {
		nested := func(r Represented) bool { return gap.Slice.Within(r.Slice) || r.Slice.Within(gap.Slice) }
		if !slices.ContainsFunc(out, nested) {
			out = append(out, gap)
		}
	}
	return out, nil
}

// isGap reports whether the slice's share of the training samples or of the evaluated examples falls short even of a
// lower confidence bound of its share of deployment. share is its target share.
func (r *Represented) isGap(share, unboosted float64) bool {
	// As in Deployed, the target counts as targetPseudoCount further observations. Without real observations
	// there is no sampling error, and the bound is the target share itself.
	lowerBound := r.Deployment
	if r.Observed.Of > 0 {
		lowerBound, _ = statistics.Wilson(r.Observed.Count+targetPseudoCount*share,
			r.Observed.Of+targetPseudoCount)
	}
	return lowerBound >= minDeployedShare &&
		(r.Made.fallsShortOf(lowerBound*unboosted) || r.Evaluated.fallsShortOf(lowerBound))
}

// shortfall is how much share a slice lacks: in the training samples or the evaluated examples, whichever is more.
func (r *Represented) shortfall(unboosted float64) float64 {
	deficit := 0.0
	if r.Made.Of > 0 {
		deficit = r.Deployment*unboosted - r.Made.Share()
	}
	if r.Evaluated.Of > 0 {
		deficit = max(deficit, r.Deployment-r.Evaluated.Share())
	}
	return deficit
}

// drawnPairShares returns the share of gapDraws drawn scenarios that has each combination of two factors' levels. If
// the second factor is noFactor, the second code of each combination is 0.
func drawnPairShares(drawn []Scenario, factors [2]int) map[[2]Code]float64 {
	shares := make(map[[2]Code]float64)
	for i := range drawn {
		codes := [2]Code{drawn[i].Codes[factors[0]]}
		if factors[1] != noFactor {
			codes[1] = drawn[i].Codes[factors[1]]
		}
		if codes[0].IsLevel() && codes[1].IsLevel() {
			shares[codes] += 1. / gapDraws
		}
	}
	return shares
}

// Deployed estimates the slice's share of deployment from its observations, with its target share as the
// prior.
func (r *Represented) Deployed(target float64) float64 {
	return (r.Observed.Count + targetPseudoCount*target) / (r.Observed.Of + targetPseudoCount)
}

// fallsShortOf reports whether p is below minPresentFraction·share and significantly below share. The p-value is the
// binomial probability of at most Count items: 1 minus that of at least Count+1.
func (p Presence) fallsShortOf(share float64) bool {
	return p.Of > 0 && p.Share() < minPresentFraction*share &&
		1-statistics.BinomialTail(p.Count+1, p.Of, share) < gapSignificance
}
