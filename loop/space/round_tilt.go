package space

import (
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// Tilt reweights the base of a round towards levels whose training samples scored high.
// Every component over the base is drawn from the tilted base. Within a stratum, a level
// has the share
//
//	Floor/levels + (1-Floor) · target·odds / Σ target·odds
//
// so the policy's floor holds for any scores. The strata are the levels of one factor, By. They keep their shares
// from the untilted base, and each may have its own odds for the other factors.
type Tilt struct {
	// By is the factor whose levels are the strata, typically the class; nil if there is
	// a single stratum.
	By *int `json:"by,omitempty"`
	// Floor is copied from the policy.
	Floor float64 `json:"floor"`
	// Factors are the tilted factors, ascending.
	Factors []TiltedFactor `json:"factors"`
	// Models are the model versions, LINE@VERSION, whose scores were used.
	Models []string `json:"models"`
	// Scores is the number of scores that the tilt was fitted to. Explained is the fraction of the variance
	// of their ranks that the fitted effects explain.
	Scores    int     `json:"scores"`
	Explained float64 `json:"explained"`
	// Steps counts the updates in the odds. It is 0 in the rounds of early releases, which fitted each tilt afresh.
	Steps int `json:"steps,omitempty"`
}

// TiltedFactor is the tilt of one factor.
type TiltedFactor struct {
	Factor int `json:"factor"`
	// Odds multiply the target share of each level. There is a row for each stratum, or
	// one row for all of them.
	Odds [][]float64 `json:"odds"`
	// Shape distributes the values of a numeric factor inside its bins. It is nil if they are uniform on the factor's
	// scale, and otherwise has as many rows as Odds. A row divides each bin into len(row)/levels equal parts on that
	// scale, and holds the positive weight of each part relative to the other parts of its bin. It does not change the
	// shares of the levels.
	Shape [][]float64 `json:"shape,omitempty"`
	// Ranks holds, for each level, the mean within-stratum percentile (0 to 1) of its samples' scores, or 0.5
	// if it has none. Ranks are only for explanation and do not affect sampling.
	Ranks []float64 `json:"ranks"`
	// Failing lists the levels or, for a numeric factor, the parts of bins in which samples have failed, and none has
	// been scored since. Only a tilt with Budget.Forget has it. It does not affect sampling.
	Failing []int `json:"failing,omitempty"`
}

// maxOdds bounds the odds of a level in both directions.
const maxOdds = 1e4

// odds returns the odds for a stratum: its own row, or the only row if all strata share one.
func (f *TiltedFactor) odds(stratum int) []float64 { return f.Odds[min(stratum, len(f.Odds)-1)] }

// strata is the number of strata in a space.
func (t *Tilt) strata(s *Space) int {
	if t.By == nil {
		return 1
	}
	return len(s.Factors[*t.By].Levels)
}

// validate checks that the tilt matches the space.
func (t *Tilt) validate(s *Space) error {
	isFactor := func(f int) bool { return f >= 0 && f < len(s.Factors) }
	validFloor := t.Floor >= 0 && t.Floor <= 1
	// The stratifying factor must be unconditional, so that every scenario belongs to a stratum.
	validStrata := t.By == nil || (isFactor(*t.By) && s.Factors[*t.By].When == nil)
	if !validFloor || !validStrata {
		return invalid.Errorf("round", "the tilt has an invalid floor or stratifying factor")
	}

	for _, f := range t.Factors {
		valid := isFactor(f.Factor) && (len(f.Odds) == 1 || len(f.Odds) == t.strata(s))
		for _, row := range f.Odds {
			valid = valid && len(row) == len(s.Factors[f.Factor].Levels) &&
				!slices.ContainsFunc(row, func(odds float64) bool { return !(odds > 0 && odds <= maxOdds) })
		}

		if !valid {
			return invalid.Errorf("round", "the tilt of factor %d does not fit the space", f.Factor)
		}
		if err := t.validateShape(s, &f); err != nil {
			return err
		}
	}
	return nil
}

// apply tilts the base for one stratum. It avoids fused multiply-add, so the result is the same on every
// architecture (I4).
func (t *Tilt) apply(s *Space, base []Marginal, stratum int) []Marginal {
	out := slices.Clone(base)
	for i := range t.Factors {
		f := t.Factors[i].Factor
		odds := t.Factors[i].odds(stratum)
		floorShare := t.Floor / float64(len(odds))
		out[f] = base[f].mapRows(len(odds), func(_ int, row Marginal) Marginal {
			// Only the part of each share above the floor is tilted. It is multiplied by the odds, and then rescaled so
			// that these parts keep their total, tiltable.
			weights := make([]float64, len(odds))
			tiltable := 0.0
			total := 0.0
			for l := range weights {
				above := max(0, LevelShare(row, l)-floorShare)
				weights[l] = float64(above * odds[l])
				tiltable += above
				total += weights[l]
			}

			if total == 0 {
				return row
			}
			for l := range weights {
				weights[l] = min(floorShare, LevelShare(row, l)) + float64(weights[l]*(tiltable/total))
			}
			return Quantise(weights)
		})
	}

	return out
}

// Distribution is the distribution that a component is drawn over: one tree of marginals, or one tree per
// level of a stratifying factor.
type Distribution struct {
	// By is the stratifying factor, or -1.
	By int
	// trees holds each stratum's marginals, and Shares each stratum's probability under the constraints.
	trees  [][]Marginal
	Shares []float64
	// shapes holds each stratum's distributions of numeric values inside their bins (see TiltedFactor.Shape).
	shapes [][]shape
}

// Distribution applies a tilt, which may be nil, to marginals.
func (x *Feasibility) Distribution(marginals []Marginal, t *Tilt) (*Distribution, error) {
	if t == nil {
		return &Distribution{By: -1, trees: [][]Marginal{marginals}, shapes: [][]shape{nil}}, nil
	}
	if err := t.validate(x.space); err != nil {
		return nil, err
	}
	if t.By == nil {
		tree := t.apply(x.space, marginals, 0)
		return &Distribution{By: -1, trees: [][]Marginal{tree}, shapes: [][]shape{t.shapes(x.space, 0)}}, nil
	}

	d := &Distribution{By: *t.By}
	for stratum := range t.strata(x.space) {
		share, err := x.Mass(marginals, Slice{{Factor: d.By, Level: stratum}})
		if err != nil {
			return nil, err
		}
		d.trees = append(d.trees, t.apply(x.space, marginals, stratum))
		d.Shares = append(d.Shares, share)
		d.shapes = append(d.shapes, t.shapes(x.space, stratum))
	}
	return d, nil
}

// stratumSlice is the part of a slice that lies in one stratum.
type stratumSlice struct {
	Stratum int
	slice   Slice
	// marginals are conditioned on the slice. acceptance is the fraction of their draws that satisfy the
	// constraints, and Mass is the probability of the slice in the distribution.
	marginals        []Marginal
	acceptance, Mass float64
}

// stratified reports whether the distribution has a stratifying factor.
func (d *Distribution) stratified() bool { return d.By >= 0 }

// stratum returns the slice and the share of a stratum. Without a stratifying factor, the only stratum is everything.
func (d *Distribution) stratum(i int) (slice Slice, share float64) {
	if !d.stratified() {
		return nil, 1
	}
	return Slice{{Factor: d.By, Level: i}}, d.Shares[i]
}

// Within splits a slice by stratum. Strata in which the slice cannot be drawn are left
// out.
func (d *Distribution) Within(x *Feasibility, slice Slice) ([]stratumSlice, error) {
	var out []stratumSlice
	fixedStrata := slice.Of(d.By) // the slice's predicate on the stratifying factor, or nil
	for stratum, tree := range d.trees {
		part := stratumSlice{Stratum: stratum, slice: slice}

		// Narrow the slice to this stratum.
		wholeStratum, share := d.stratum(stratum)
		if d.stratified() {
			if share == 0 || (fixedStrata != nil && !fixedStrata.Holds(Code(stratum))) {
				continue
			}
			part.slice = slice.With(wholeStratum[0])
		}

		var err error
		var unconstrainedMass float64
		part.marginals, unconstrainedMass = ConditionOn(x.space, tree, part.slice)
		if part.marginals == nil {
			continue
		}

		part.acceptance, err = x.Acceptance(part.marginals)
		if err != nil {
			return nil, err
		}
		if part.acceptance < MinAcceptance {
			continue
		}

		stratumMarginals, stratumMass := ConditionOn(x.space, tree, wholeStratum)
		stratumAcceptance, err := x.Acceptance(stratumMarginals)
		if err != nil {
			return nil, err
		}

		// The stratum's share, times the slice's probability within the stratum under the constraints. The slice can be
		// drawn, so its mass must stay positive even if the product underflows.
		part.Mass = max(math.SmallestNonzeroFloat64,
			share*unconstrainedMass*part.acceptance/(stratumMass*stratumAcceptance))
		out = append(out, part)
	}

	return out, nil
}

// Mass is the probability of a slice, with constraints.
func (d *Distribution) Mass(x *Feasibility, slice Slice) (total float64, err error) {
	if !d.stratified() {
		return x.Mass(d.trees[0], slice)
	}
	parts, err := d.Within(x, slice)
	return lists.SumOf(parts, func(p stratumSlice) float64 { return p.Mass }), err
}

// Drawable reports whether a component that fixes the slice can be drawn.
func (d *Distribution) Drawable(x *Feasibility, slice Slice) (bool, error) {
	if !d.stratified() {
		return x.Drawable(d.trees[0], slice)
	}
	parts, err := d.Within(x, slice)
	return len(parts) > 0, err
}

// Tilted reports whether either arm of the round has a tilt. Workers from releases that predate tilts would
// draw different scenarios and must not be given such a round.
func (r *Round) Tilted() bool { return r.Tilt != nil || (r.Canary != nil && r.Canary.Tilt != nil) }

// TiltedLevel is a tilt's effect on the share of one level in the base.
type TiltedLevel struct {
	Factor, Level int
	// Stratum is a level of Tilt.By, or -1 for the whole base.
	Stratum int
	// From and To are the shares without and with the tilt, before constraints.
	From, To float64
}

// Levels lists the share of each level of the tilted factors: first in the whole base,
// then in each stratum for the factors whose odds differ between strata. It is nil if the
// tilt or the base does not fit the space.
func (t *Tilt) Levels(s *Space, base []Marginal) []TiltedLevel {
	if s.checkMarginals(base) != nil {
		return nil
	}

	d, err := NewFeasibility(s).Distribution(base, t)
	if err != nil {
		return nil
	}

	var overall, stratified []TiltedLevel
	for _, f := range t.Factors {
		// sums accumulates each level's share over the strata, weighted by their shares.
		sums := make([]TiltedLevel, len(s.Factors[f.Factor].Levels))
		for stratum, tree := range d.trees {
			slice, share := d.stratum(stratum)
			before, _ := ConditionOn(s, base, slice)
			after, _ := ConditionOn(s, tree, slice)
			if before == nil || after == nil {
				continue
			}

			from := NodeShares(s, before, f.Factor)
			to := NodeShares(s, after, f.Factor)
			for l := range sums {
				overallLevel := &sums[l]
				overallLevel.Factor = f.Factor
				overallLevel.Level = l
				overallLevel.Stratum = -1
				overallLevel.From += share * from[l]
				overallLevel.To += share * to[l]

				if len(f.Odds) > 1 {
					stratified = append(stratified, TiltedLevel{
						Factor:  f.Factor,
						Level:   l,
						Stratum: stratum,
						From:    from[l],
						To:      to[l],
					})
				}
			}
		}
		overall = append(overall, sums...)
	}

	return append(overall, stratified...)
}
