package looptest

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/sample"
	"hone/loop/space"
)

// Line is a line of test evidence. Package evidence uses this package in its own tests, so this
// package cannot import its Line.
type Line struct {
	Codes          []space.Code
	Age            uint8
	Source         space.Source
	Real           bool
	Rows, Failures int64
}

// PlantedLines returns the given number of rows of the newest version, drawn from the base. They fail at the given
// rate, except in the slices that are keys of sliceRates, such as "light=low blur=soft". Those must not overlap unless
// their rates are equal, because a map has no order.
func PlantedLines(t testing.TB, s *space.Space, rows int, rate float64, sliceRates map[string]float64) (lines []Line) {
	t.Helper()
	base := space.BaseMarginals(s, .2) // a fifth of the base is uniform
	r := &space.Round{
		Number:     1,
		Seed:       99,
		Base:       base,
		Target:     space.TargetMarginals(s),
		Components: []space.Component{{Share: space.Whole, Over: space.OverBase}},
	}
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	for i := range uint64(rows) {
		x, err := sampler.Scenario(sample.Train, 0, i)
		if err != nil {
			t.Fatal(err)
		}

		p := rate
		for name, r := range sliceRates {
			var slice space.Slice
			for _, term := range strings.Fields(name) {
				factor, level, _ := strings.Cut(term, "=")
				f := s.Factor(factor)
				slice = slice.With(space.Predicate{Factor: f, Level: s.Factors[f].Level(level)})
			}
			if slice.Matches(x.Codes) {
				p = r
			}
		}

		l := Line{Codes: x.Codes, Source: space.SourceTarget, Rows: 1}

		// The top 53 bits of the hash give a uniform number in [0, 1).
		if float64(sample.Mix64(i)>>11)/(1<<53) < p {
			l.Failures = 1
		}
		lines = append(lines, l)
	}

	return lines
}

// DrawLines draws random lines of evidence over a space: arbitrary codes, including unknown and absent ones, several
// model versions, and one slice with a failure rate of its own.
func DrawLines(t *rapid.T, s *space.Space, maxLines int) (lines []Line) {
	failing := DrawSlice(t, s, 3) // of up to three factors
	rate := rapid.SampledFrom([]float64{0, .02, .1, .5, 1}).Draw(t, "rate")
	sliceRate := rapid.SampledFrom([]float64{0, .3, .9, 1}).Draw(t, "worse")
	seed := rapid.Uint64().Draw(t, "evidence")

	// draw returns a pseudo-random number below n. All lines follow from the one seed.
	draw := func(n uint64) uint64 {
		seed = sample.Mix64(seed)
		return seed % n
	}
	for range rapid.SampledFrom([]int{maxLines, maxLines / 2, 30, 1, 0}).Draw(t, "lines") {
		l := Line{Age: uint8(draw(4)), Source: space.SourceTarget, Rows: 1 + int64(draw(6))}
		if draw(2) == 0 {
			l.Source = space.SourceMixture
		}
		if draw(8) == 0 {
			l.Real = true
		}

		for f := range s.Factors {
			code := space.Code(draw(uint64(len(s.Factors[f].Levels))))

			// Of twelve codes, one is unknown, one is absent, and three are moved into the failing slice.
			switch draw(12) {
			case 0:
				code = space.Unknown
			case 1:
				code = space.Absent
			case 2, 3, 4:
				if p := failing.Of(f); p != nil {
					code = space.Code(p.Level)
					if p.Run > 0 {
						code += space.Code(draw(uint64(p.Run + 1)))
					}
				}
			}
			l.Codes = append(l.Codes, code)
		}

		p := rate
		if failing.Matches(l.Codes) {
			p = sliceRate
		}

		for range l.Rows {
			if float64(draw(1<<20))/(1<<20) < p {
				l.Failures++
			}
		}
		lines = append(lines, l)
	}

	return lines
}
