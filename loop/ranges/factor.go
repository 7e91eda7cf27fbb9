package ranges

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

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

	strata      []stratum
	accumulated bool
}

// stratum is a factor's distribution in one stratum. Its share is 0 if the factor is never drawn there.
type stratum struct {
	share            float64
	untilted, tilted Histogram
}

// Fit returns the factors that a round's tilt has moved by more than noise, in any stratum.
func Fit(s *space.Space, r *space.Round) ([]*Factor, error) {
	if r.Tilt == nil {
		return nil, nil
	}
	if s.Shares(r.Base) == nil {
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

// fitter holds what the factors of a round share.
type fitter struct {
	space        *space.Space
	round        *space.Round
	feasibility  *space.Feasibility
	distribution *space.Distribution
}

func (x *fitter) fit(t space.TiltedFactor) *Factor {
	f := &Factor{
		Factor:      &x.space.Factors[t.Factor],
		Index:       t.Factor,
		strata:      make([]stratum, max(1, len(x.distribution.Shares))),
		accumulated: x.round.Tilt.Steps > 0,
	}

	total := 0.0
	for i := range f.strata {
		f.strata[i] = x.fitStratum(t, i)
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

func (x *fitter) fitStratum(t space.TiltedFactor, index int) stratum {
	share := 1.0
	var slice space.Slice
	if by := x.distribution.By; by >= 0 {
		when := x.space.Factors[t.Factor].When
		if when != nil && when.Factor == by && !when.Contains(index) {
			return stratum{}
		}
		share = x.distribution.Shares[index]
		slice = space.Slice{{Factor: by, Level: index}}
	}
	base, _ := space.ConditionOn(x.space, x.round.Base, slice)
	if base == nil || share == 0 {
		return stratum{}
	}

	row := min(index, len(t.Odds)-1)
	untilted := space.NodeShares(x.space, base, t.Factor)
	tilted := make([]float64, len(untilted))
	check := len(untilted) <= maxCheckedLevels && Constrained(x.space, t.Factor)
	for l := range untilted {
		untilted[l] = max(0, untilted[l]-x.round.Tilt.Floor/float64(len(untilted)))
		if check && x.forbidden(slice.With(space.Predicate{Factor: t.Factor, Level: l})) {
			untilted[l] = 0 // no sample has informed its odds
		}
		tilted[l] = untilted[l] * t.Odds[row][l]
	}
	if lists.Sum(tilted) == 0 {
		return stratum{}
	}

	var shape []float64
	if t.Shape != nil {
		shape = t.Shape[row]
	}
	parts := max(1, len(shape)/len(tilted))
	return stratum{
		share:    share,
		untilted: newHistogram(untilted, nil, parts),
		tilted:   newHistogram(tilted, shape, parts),
	}
}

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
