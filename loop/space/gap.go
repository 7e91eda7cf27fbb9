package space

import (
	"cmp"
	"slices"

	"hone/loop/statistics"
)

// Represented compares a slice's frequency in deployment observations, training samples and evaluated
// examples.
type Represented struct {
	Slice                     Slice
	Observed, Made, Evaluated Presence
	// Deployment is the slice's estimated share of deployment: the observed share, shrunk towards the target.
	Deployment float64
}

const (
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
	type pair [2]int // factors; the second is -1 for a level alone
	factorsOf := func(slice Slice) pair {
		if len(slice) == 1 {
			return pair{slice[0].Factor, -1}
		}
		return pair{slice[0].Factor, slice[1].Factor}
	}

	// Index the counts by their factors, and then by their levels. totals holds the denominators (Of) of each pair.
	totals := make(map[pair]*Represented)
	var pairs []pair
	countsOf := make(map[pair]map[[2]Code]Represented)
	key := func(slice Slice) (k [2]Code) {
		for i, p := range slice {
			k[i] = Code(p.Level)
		}
		return k
	}

	for _, c := range counts {
		factors := factorsOf(c.Slice)
		if ContradictedPin(s, c.Slice) != nil || s.Factors[factors[0]].Pin != nil ||
			(factors[1] >= 0 && s.Factors[factors[1]].Pin != nil) {
			continue // a pinned factor is held constant on purpose
		}

		if totals[factors] == nil {
			pairs = append(pairs, factors)
			totals[factors] = new(Represented)
			countsOf[factors] = make(map[[2]Code]Represented)
		}
		countsOf[factors][key(c.Slice)] = c
		t := totals[factors]
		t.Observed.Of, t.Made.Of, t.Evaluated.Of = max(t.Observed.Of,
			c.Observed.Of), max(t.Made.Of, c.Made.Of), max(t.Evaluated.Of, c.Evaluated.Of)
	}

	drawn, err := s.unpinned().Draw(nil, gapDraws, 1)
	if err != nil {
		return nil, err
	}

	var gaps []Represented
	for _, factors := range pairs {
		// Estimate the target share of each combination of the pair's levels from the drawn scenarios.
		target := make(map[[2]Code]float64)
		for i := range drawn {
			codes := [2]Code{drawn[i].Codes[factors[0]]}
			if factors[1] >= 0 {
				codes[1] = drawn[i].Codes[factors[1]]
			}
			if codes[0].IsLevel() && codes[1].IsLevel() {
				target[codes] += 1. / gapDraws
			}
		}

		// Also examine the combinations that were counted but never drawn.
		for codes := range countsOf[factors] {
			target[codes] += 0
		}

		// A combination is a gap if its share falls short even of a lower confidence bound of its share of deployment.
		for codes, share := range target {
			r, ok := countsOf[factors][codes]
			if !ok {
				r.Slice = Slice{{Factor: factors[0], Level: int(codes[0])}}
				if factors[1] >= 0 {
					r.Slice = append(r.Slice, Predicate{Factor: factors[1], Level: int(codes[1])})
				}
			}

			r.Observed.Of, r.Made.Of, r.Evaluated.Of = totals[factors].Observed.Of, totals[factors].Made.Of, totals[factors].Evaluated.Of
			r.Deployment = r.Deployed(share)
			lowerBound := r.Deployment
			if r.Observed.Of > 0 {
				lowerBound, _ = statistics.Wilson(r.Observed.Count+targetPseudoCount*share,
					r.Observed.Of+targetPseudoCount)
			}
			if lowerBound >= minDeployedShare &&
				(r.Made.fallsShortOf(lowerBound*unboosted) || r.Evaluated.fallsShortOf(lowerBound)) {
				gaps = append(gaps, r)
			}
		}
	}

	shortfall := func(r *Represented) float64 {
		deficit := 0.0
		if r.Made.Of > 0 {
			deficit = r.Deployment*unboosted - r.Made.Share()
		}
		if r.Evaluated.Of > 0 {
			deficit = max(deficit, r.Deployment-r.Evaluated.Share())
		}
		return deficit
	}

	slices.SortFunc(gaps, func(a, b Represented) int {
		return cmp.Or(len(a.Slice)-len(b.Slice), cmp.Compare(shortfall(&b), shortfall(&a)),
			CompareSlices(a.Slice, b.Slice))
	})

	// Levels come first, so this omits the pairs that contain a listed level.
	var out []Represented
	for i := range gaps {
		r := &gaps[i]
		if !slices.ContainsFunc(out, func(o Represented) bool {
			return r.Slice.Within(o.Slice) || o.Slice.Within(r.Slice)
		}) {
			out = append(out, *r)
		}
	}
	return out, nil
}

// Deployed estimates the slice's share of deployment from its observations, with its target share as the
// prior.
func (r *Represented) Deployed(target float64) float64 {
	return (r.Observed.Count + targetPseudoCount*target) / (r.Observed.Of + targetPseudoCount)
}

// fallsShortOf reports whether p is below minPresentFraction·share and significantly below share.
func (p Presence) fallsShortOf(share float64) bool {
	return p.Of > 0 && p.Share() < minPresentFraction*share &&
		1-statistics.BinomialTail(p.Count+1, p.Of, share) < gapSignificance
}
