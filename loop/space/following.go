package space

import (
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// This file computes the target of a round that follows deployment. Unlike a retarget, it needs no test and creates no
// version of the space: it keeps the layout of all tables, so the round's marginals fit the declared space.

// RecentObservations summarises the observations that a round's target follows.
type RecentObservations struct {
	// From and Until bound the observations, in Unix microseconds.
	From  int64 `json:"from"`
	Until int64 `json:"until"`
	// Counts has the observed items by factor and level, discounted by their age. It is empty for an unobserved factor.
	Counts [][]float64 `json:"counts"`
}

const (
	// declaredItems is the weight of the declared shares, in observed items.
	declaredItems = 20
	// The fit ends after maxFollowingPasses, or once no share is further than followingTolerance from the wanted one.
	maxFollowingPasses = 20
	followingTolerance = 1e-4
	// minKeptAcceptance ends a fit to observations that contradict the constraints, in which each pass would make
	// these reject more draws. It is a fraction of the declared target's acceptance.
	minKeptAcceptance = 0.1
)

// Following returns a copy of the space in which each observed factor has the shares of its counts, plus declaredItems
// of its declared shares. Dependent factors keep their odds ratios. A level that the declared target excludes stays
// excluded, and ignored lists those that count at least one item.
func Following(s *Space, recent *RecentObservations) (followed *Space, ignored []Predicate, err error) {
	if err := recent.validate(s); err != nil {
		return nil, nil, err
	}

	// Pins restrict generation, and do not describe deployment.
	followed = s.unpinned()
	declared, err := LevelShares(followed, TargetMarginals(followed))
	if err != nil {
		return nil, nil, err
	}

	wanted := make([][]float64, len(s.Factors))
	for f, counts := range recent.Counts {
		for l, count := range counts {
			if declared[f][l] == 0 && count >= 1 {
				ignored = append(ignored, Predicate{Factor: f, Level: l})
			}
			if declared[f][l] == 0 {
				count = 0
			}
			wanted[f] = append(wanted[f], count+declaredItems*declared[f][l])
		}
		wanted[f] = fractionsOf(wanted[f])
	}

	followed, err = followed.fittedTo(wanted)
	if err != nil {
		return nil, nil, err
	}
	for f := range s.Factors {
		followed.Factors[f].Pin = s.Factors[f].Pin
	}
	return followed, ignored, followed.checkAcceptance()
}

func (r *RecentObservations) validate(s *Space) error {
	isInvalid := func(count float64) bool { return !(count >= 0) || math.IsInf(count, 0) }
	fits := slices.EqualFunc(r.Counts, s.Factors, func(counts []float64, f Factor) bool {
		return len(counts) == 0 || (len(counts) == len(f.Levels) && !slices.ContainsFunc(counts, isInvalid))
	})
	if !fits {
		return invalid.Errorf("budget.observed", "one count for each level of an observed factor is expected")
	}
	return nil
}

// fittedTo returns a copy of the space whose factors have the wanted shares, by iterative proportional fitting.
func (s *Space) fittedTo(wanted [][]float64) (*Space, error) {
	x := NewFeasibility(s)
	declaredAcceptance, err := x.Acceptance(TargetMarginals(s))
	if err != nil {
		return nil, err
	}

	for pass := range maxFollowingPasses {
		next := s.withOwnShares()
		distance, err := next.scaleEachFactor(wanted)
		if err != nil {
			return nil, err
		}
		acceptance, err := x.Acceptance(TargetMarginals(next))
		if err != nil {
			return nil, err
		}

		diverges := acceptance < max(MinAcceptance, minKeptAcceptance*declaredAcceptance)
		if pass > 0 && (distance < followingTolerance || diverges) {
			break
		}
		s = next
	}
	return s, nil
}

// scaleEachFactor gives one factor after another its wanted shares, and returns the largest change of a share.
func (s *Space) scaleEachFactor(wanted [][]float64) (distance float64, _ error) {
	x := NewFeasibility(s)
	for f := range wanted {
		if len(wanted[f]) == 0 {
			continue
		}
		masses, err := x.levelMasses(TargetMarginals(s), f)
		if err != nil {
			return 0, err
		}

		scale := Ones(len(masses))
		for l, share := range fractionsOf(masses) {
			if share > 0 && wanted[f][l] > 0 {
				scale[l] = wanted[f][l] / share
				distance = max(distance, math.Abs(wanted[f][l]-share))
			}
		}
		s.scaleTarget(f, scale)
	}
	return distance, nil
}

// withOwnShares returns a copy of the space whose target may be changed in place.
func (s *Space) withOwnShares() *Space {
	own := s.clone()
	own.Classes = slices.Clone(s.Classes)
	for f := range own.Factors {
		factor := &own.Factors[f]
		factor.Levels = slices.Clone(factor.Levels)
		if g := factor.Given; g != nil {
			factor.Given = &Given{Factor: g.Factor, Of: g.Of, Rows: lists.Map(g.Rows, slices.Clone)}
		}
	}
	return own
}
