package space

import (
	"slices"

	"hone/internal/invalid"
)

// A numeric factor's levels are bins, and a scenario's fraction is its position in its bin, from 0 to 2^32. Positions
// are normally uniform. A shape makes them follow a histogram instead: it divides each bin into equal parts with
// weights. For example, the weights {1, 3} put three quarters of a bin's values into its upper half.

// Bounds of a TiltedFactor.Shape: the parts of one bin, and a weight, so that the sum of a bin's weights is finite.
const (
	maxShapeParts  = 256
	maxShapeWeight = 1e300
)

// validateShape checks the shape of a tilted factor whose odds are valid.
func (t *Tilt) validateShape(s *Space, f *TiltedFactor) error {
	if len(f.Shape) == 0 {
		return nil
	}

	factor := &s.Factors[f.Factor]
	stratifies := t.By != nil && *t.By == f.Factor
	if factor.Kind != Numeric || stratifies {
		return invalid.Errorf("round", "factor %q has a shape, but is not numeric or defines the strata", factor.Name)
	}
	if len(f.Shape) != len(f.Odds) {
		return invalid.Errorf("round", "the shape of factor %q has %d rows, not %d",
			factor.Name, len(f.Shape), len(f.Odds))
	}

	for _, row := range f.Shape {
		parts := len(row) / len(factor.Levels)
		if parts < 1 || parts > maxShapeParts || len(row)%len(factor.Levels) != 0 {
			return invalid.Errorf("round", "the shape of factor %q has %d weights", factor.Name, len(row)).
				WithRemedy("the same number for each level, 1 to %d", maxShapeParts)
		}
		if slices.ContainsFunc(row, func(w float64) bool { return !(w > 0 && w <= maxShapeWeight) }) {
			return invalid.Errorf("round", "the shape of factor %q has a weight that is not positive and finite",
				factor.Name)
		}
	}
	return nil
}

// shape is one row of a TiltedFactor.Shape in fixed point. Drawing from it takes only integer arithmetic, so all
// machines draw the same values.
type shape struct {
	factor int
	// parts holds, for each level, the distribution of the equal parts of its bin.
	parts []Marginal
}

// shapes returns the shapes of a stratum.
func (t *Tilt) shapes(s *Space, stratum int) []shape {
	var shapes []shape
	for _, f := range t.Factors {
		if len(f.Shape) == 0 {
			continue
		}

		row := f.Shape[min(stratum, len(f.Shape)-1)] // a single row applies to all strata
		quantised := shape{factor: f.Factor}
		for weights := range slices.Chunk(row, len(row)/len(s.Factors[f.Factor].Levels)) {
			quantised.parts = append(quantised.parts, Quantise(weights))
		}
		shapes = append(shapes, quantised)
	}
	return shapes
}

// partBounds returns the first fraction of a part of a bin, and the number of fractions in that part.
func partBounds(part, parts int) (first, count uint64) {
	start := func(p int) uint64 { return (uint64(p)*Whole + uint64(parts) - 1) / uint64(parts) } // rounded up
	return start(part), start(part+1) - start(part)
}

// apply maps the factor's uniform position in its bin to one that follows the shape. The map is monotonic, so the
// values keep the low discrepancy of their sequence.
func (s *shape) apply(x Scenario) {
	code := x.Codes[s.factor]
	if !code.IsLevel() {
		return
	}

	// The fraction selects a part of the bin, and a position in that part from 0 to 2^32.
	part, position := InverseCDF(s.parts[code], x.Fractions[s.factor])
	first, count := partBounds(part, len(s.parts[code]))
	x.Fractions[s.factor] = uint32(first + (uint64(position)*count)>>32)
}

// density is the density of the factor's position in its bin, relative to a uniform position.
func (s *shape) density(x Scenario) float64 {
	code := x.Codes[s.factor]
	if !code.IsLevel() {
		return 1
	}

	// Divide the probability of the fraction's part by the part's width. Both are in units of 2^-32.
	parts := s.parts[code]
	part := int((uint64(x.Fractions[s.factor]) * uint64(len(parts))) >> 32)
	_, count := partBounds(part, len(parts))
	return float64(LevelMass(parts, part)) / float64(count)
}
