package space

import "math"

// Density is a probability with an extended exponent, to avoid underflow: a scenario of 256 factors with 20
// levels each has probability 1e-333. Its value is Scaled·2^(-256·Shift). Scaling by a power of two is exact, so
// within the range of float64, sums, products and quotients are bit-identical to plain float64 arithmetic.
type Density struct {
	Scaled float64
	Shift  int
}

// scaleStep is one step of a density's scale. No multiplier of a density is below 2^-64, so neither applying a
// multiplier nor multiplying two densities underflows to 0.
const scaleStep = 0x1p-256

// Scale multiplies by a factor that is 0, or between 2^-512 and 2^512.
func (d Density) Scale(factor float64) Density {
	d.Scaled *= factor
	if d.Scaled < scaleStep && d.Scaled > 0 {
		d.Scaled /= scaleStep
		d.Shift++
	}
	return d
}

// Mul multiplies by another density.
func (d Density) Mul(e Density) Density {
	d.Shift += e.Shift
	return d.Scale(e.Scaled)
}

// Add adds another density.
func (d Density) Add(e Density) Density {
	switch {
	case e.Scaled == 0:
		return d
	case d.Scaled == 0:
		return e
	case e.Shift < d.Shift:
		d, e = e, d
	}

	// d now has the smaller Shift; bring e to the same scale.
	// Any precision that e loses here is less than half an ULP of the sum.
	for ; e.Shift > d.Shift && e.Scaled > 0; e.Shift-- {
		e.Scaled *= scaleStep
	}
	d.Scaled += e.Scaled
	return d
}

// Div returns d/e, or 0 if e is 0.
func (d Density) Div(e Density) float64 {
	if e.Scaled == 0 {
		return 0
	}
	return min(maxDensityRatio, math.Ldexp(d.Scaled/e.Scaled, 256*(e.Shift-d.Shift)))
}

// maxDensityRatio bounds quotients, so that sums of their squares are finite.
const maxDensityRatio = 0x1p480

// Float64 is the density, or 0 if it is too small for a float64.
func (d Density) Float64() float64 { return math.Ldexp(d.Scaled, -256*d.Shift) }

// effectivePoints is how many draws of the target Effective averages over. The base
// bounds importance weights, so few suffice.
const effectivePoints = 1024

// Effective returns the effective sample size per training sample under the importance weights w = π/q:
// (E w)²/E w², which equals 1 over the mean of w under the target. It is 0 if the target has scenarios that
// the mixture never draws, or if the samples have no weights.
func (s *Sampler) Effective() (float64, error) {
	if s.unweighted {
		return 0, nil
	}

	target := s.target
	target.Sticky = nil

	total := 0.0
	for index := range uint32(effectivePoints) {
		scenario, err := DrawScenario(s.space, &target, index)
		if err != nil {
			return 0, err
		}
		inMixture := MixtureDensityAt(s, scenario)
		if inMixture.Scaled == 0 {
			return 0, nil // the mixture does not cover the target's support
		}
		total += s.target.Density(scenario.Codes).Div(inMixture)
	}
	return min(1, effectivePoints/total), nil
}
