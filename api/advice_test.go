package api

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// bellRound returns a space with a common class, a rare class and a factor from 0 to 8, and a round that tilts the factor
// to a normal distribution around each class's mean.
func bellRound(means []float64, deviation float64) (*loop.Space, *loop.Round) {
	class := loop.Factor{Name: "class", Levels: []loop.Level{{Name: "a", Target: .99}, {Name: "b", Target: .01}}}
	x := loop.Factor{Name: "x", Kind: loop.Numeric}
	for l := range 4 {
		x.Levels = append(x.Levels, loop.Level{Name: fmt.Sprint(l), Low: float64(2 * l), High: float64(2*l + 2), Target: .25})
	}
	s := &loop.Space{Name: "s", Factors: []loop.Factor{class, x}}

	tilted := loop.TiltedFactor{Factor: 1}
	for _, mean := range means {
		odds := make([]float64, 4)
		shape := make([]float64, 32)
		for i := range shape {
			z := ((float64(i)+.5)/4 - mean) / deviation
			shape[i] = max(1e-4, math.Exp(-z*z/2))
			odds[i/8] += shape[i] / 8
		}
		tilted.Odds = append(tilted.Odds, odds)
		tilted.Shape = append(tilted.Shape, shape)
	}
	tilt := &loop.Tilt{By: new(0), Floor: .02, Steps: 4, Factors: []loop.TiltedFactor{tilted}}
	return s, &loop.Round{Base: space.TargetMarginals(s), Tilt: tilt}
}

func TestAdviceOnAnAccumulatedTilt(t *testing.T) {
	for name, c := range map[string]struct {
		means     []float64
		deviation float64
		want      string
	}{
		"a peak narrows both ends":      {[]float64{4}, .5, "narrow to 3..5;"},
		"a rare class keeps its values": {[]float64{4, 7}, .5, "narrow to 3..8;"},
		"a peak near an end is inside":  {[]float64{7}, .5, "narrow to 6..8;"},
		"a pile at an end extends it":   {[]float64{8}, 1, "narrow to 5.8..8;extend to 0..16;"},
		"zero is a natural bound":       {[]float64{0}, 1, "narrow to 0..2.2;"},
		"a slight slope is noise":       {[]float64{9}, 6, ""},
	} {
		got := ""
		if advice := newAdvice(bellRound(c.means, c.deviation)); advice != nil {
			for _, w := range advice.Wide {
				got += fmt.Sprintf("narrow to %.2g..%.2g;", w.Low, w.High)
			}
			for _, n := range advice.Narrow {
				got += fmt.Sprintf("extend to %g..%g;", n.Low, n.High)
			}
		}

		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceToNarrowOneEndAndExtendTheOtherGivesOneRange(t *testing.T) {
	advice := newAdvice(bellRound([]float64{8}, 1))

	want := fmt.Sprintf("Only its lower end is too wide: narrowing that afterwards gives %g to 16.", advice.Wide[0].Low)
	if got := advice.Narrow[0].Sentence; !strings.HasSuffix(got, want) {
		t.Errorf("%q does not end with %q", got, want)
	}
}

func TestAdviceIgnoresTheOddsOfForbiddenLevels(t *testing.T) {
	s, round := bellRound([]float64{8}, 1)
	s.Constraints = []loop.Constraint{{When: []loop.LevelSet{{Factor: 1, Levels: []int{3}}}}}

	advice := newAdvice(s, round)
	if len(advice.Narrow) > 0 || advice.Wide[0].Low > 5 {
		t.Errorf("%+v", advice)
	}
}
