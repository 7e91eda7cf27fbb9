package ranges

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file computes a factor's distribution with and without a round's tilt. A tilt multiplies the share of each level
// by odds that were learned from sample scores. It may have different odds in each stratum: each level of a stratifying
// factor, such as the class. Its floor is a share that is spread evenly over the levels, so that none dies out.

// minDistance is the total variation distance below which a difference between distributions counts as noise.
const minDistance = 0.05

// maxCheckedLevels bounds the work of finding a factor's forbidden levels, which grows with the square of their number.
const maxCheckedLevels = 100

// Factor is the distribution of a tilted factor, without the tilt's floor and without forbidden levels.
type Factor struct {
	*space.Factor
	// Index is the factor's position in the space.
	Index int
	// Untilted and Tilted cover all strata.
	Untilted, Tilted Histogram

	strata []stratum
	// accumulated is set if the tilt is the sum of steps over the rounds, not a single fit.
	accumulated bool
}

// stratum is a factor's distribution in one stratum. Its share is 0 if the factor is never drawn there.
type stratum struct {
	share            float64
	untilted, tilted Histogram
}

// Fit returns the factors that a round's tilt has moved by more than noise, in any stratum. It omits pinned factors,
// which are fixed at one level.
func Fit(s *space.Space, r *space.Round) ([]*Factor, error) {
	if r.Tilt == nil {
		return nil, nil
	}
	if s.Shares(r.Base) == nil { // the round's marginals do not fit the space's factors
		return nil, invalid.Errorf("round", "round %d does not belong to this version of space %s", r.Number, s.Name)
	}

	x := &fitter{space: s, round: r, feasibility: space.NewFeasibility(s)}
	var err error
	x.distribution, err = x.feasibility.Distribution(r.Base, r.Tilt)
	if err != nil {
		return nil, err
	}

	var moved []*Factor
	for _, t := range r.Tilt.Factors {
		f := x.fit(t)
		hasMoved := slices.ContainsFunc(f.strata, func(s stratum) bool {
			return s.tilted.distance(s.untilted) > minDistance
		})
		if hasMoved && f.Pin == nil {
			moved = append(moved, f)
		}
	}
	return moved, nil
}

// In returns the tilted distribution in a stratum, or that of all strata if the factor is never drawn in it.
func (f *Factor) In(stratum int) Histogram {
	if f.strata[stratum].share == 0 {
		return f.Tilted
	}
	return f.strata[stratum].tilted
}

// Stratified reports whether the tilted distribution differs between strata by more than noise.
func (f *Factor) Stratified() bool {
	return slices.ContainsFunc(f.strata, func(s stratum) bool { return s.tilted.distance(f.Tilted) > minDistance })
}

// fitter holds what the factors of a round share. distribution is the tilted base: its By is the stratifying factor,
// or -1, and its Shares are the strata's shares.
type fitter struct {
	space        *space.Space
	round        *space.Round
	feasibility  *space.Feasibility
	distribution *space.Distribution
}

// fit computes a factor's distribution in each stratum, and their mixture by the strata's shares.
func (x *fitter) fit(tilt space.TiltedFactor) *Factor {
	f := &Factor{
		Factor:      &x.space.Factors[tilt.Factor],
		Index:       tilt.Factor,
		strata:      make([]stratum, max(1, len(x.distribution.Shares))),
		accumulated: x.round.Tilt.Steps > 0,
	}

	total := 0.0
	for i := range f.strata {
		f.strata[i] = x.fitStratum(tilt, i)
		total += f.strata[i].share
	}

	for _, s := range f.strata {
		if s.share > 0 {
			f.Untilted.add(s.untilted, s.share/total)
			f.Tilted.add(s.tilted, s.share/total)
		}
	}
	return f
}

// fitStratum computes a factor's distribution in one stratum. It returns the zero value if the factor is never drawn
// there.
func (x *fitter) fitStratum(tilt space.TiltedFactor, index int) stratum {
	// Restrict the base, the round's distribution before the tilt, to the stratum.
	share := 1.0
	var slice space.Slice
	if stratifier := x.distribution.By; stratifier >= 0 {
		// A factor that exists only at some levels of the stratifier is absent in the other strata.
		when := x.space.Factors[tilt.Factor].When
		if when != nil && when.Factor == stratifier && !when.Contains(index) {
			return stratum{}
		}
		share = x.distribution.Shares[index]
		slice = space.Slice{{Factor: stratifier, Level: index}}
	}
	base, _ := space.ConditionOn(x.space, x.round.Base, slice)
	if base == nil || share == 0 {
		return stratum{}
	}

	// Remove the floor and the forbidden levels, and apply the odds. A single row of odds serves all strata.
	row := min(index, len(tilt.Odds)-1)
	untilted := space.NodeShares(x.space, base, tilt.Factor)
	tilted := make([]float64, len(untilted))
	checkConstraints := len(untilted) <= maxCheckedLevels && Constrained(x.space, tilt.Factor)
	for level := range untilted {
		untilted[level] = max(0, untilted[level]-x.round.Tilt.Floor/float64(len(untilted)))
		if checkConstraints && x.forbidden(slice.With(space.Predicate{Factor: tilt.Factor, Level: level})) {
			untilted[level] = 0 // no sample has informed its odds
		}
		tilted[level] = untilted[level] * tilt.Odds[row][level]
	}
	if lists.Sum(tilted) == 0 {
		return stratum{}
	}

	// A shape divides each bin of a numeric factor into parts of different weight.
	var shape []float64
	if tilt.Shape != nil {
		shape = tilt.Shape[row]
	}
	parts := max(1, len(shape)/len(tilted))
	return stratum{
		share:    share,
		untilted: newHistogram(untilted, nil, parts),
		tilted:   newHistogram(tilted, shape, parts),
	}
}

// forbidden reports whether the constraints are known to exclude a slice. After an error that is unknown, so the slice
// counts as allowed.
func (x *fitter) forbidden(slice space.Slice) bool {
	drawable, err := x.feasibility.Drawable(x.round.Base, slice)
	return err == nil && !drawable
}

// Constrained reports whether a constraint names levels of a factor.
func Constrained(s *space.Space, factor int) bool {
	names := func(set space.LevelSet) bool { return set.Factor == factor }
	return slices.ContainsFunc(s.Constraints, func(c space.Constraint) bool {
		return slices.ContainsFunc(c.When, names) || slices.ContainsFunc(c.Then, names)
	})
}

// CanRebin reports whether the bins of a factor can be replaced: it has no conditional shares, and no other part of the
// space refers to its levels.
func CanRebin(s *space.Space, factor int) bool {
	named := s.Factors[factor].Given != nil || Constrained(s, factor)
	isOnFactor := func(set space.LevelSet) bool { return set.Factor == factor }
	for _, other := range s.Factors {
		named = named || (other.When != nil && other.When.Factor == factor)
		named = named || (other.Given != nil && other.Given.Factor == factor)
	}

	for _, label := range s.Derived {
		for _, rule := range label.Rules {
			named = named || slices.ContainsFunc(rule.When, isOnFactor)
		}
	}

	for _, risk := range s.Risks {
		named = named || risk.Slice.Of(factor) != nil
	}
	for _, protected := range s.Protected {
		named = named || protected.Slice.Of(factor) != nil
	}
	for _, limit := range s.FailureLimits {
		named = named || limit.Slice.Of(factor) != nil
	}
	return !named
}
