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
	x := loop.Factor{Name: "x", Kind: space.Numeric}
	for l := range 4 {
		x.Levels = append(x.Levels, loop.Level{Name: fmt.Sprint(l), Low: float64(2 * l), High: float64(2*l + 2), Target: .25})
	}
	s := &loop.Space{Name: "s", Factors: []loop.Factor{class, x}}

	tilted := space.TiltedFactor{Factor: 1}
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
	tilt := &space.Tilt{By: new(0), Floor: .02, Steps: 4, Factors: []space.TiltedFactor{tilted}}
	return s, &loop.Round{Base: space.TargetMarginals(s), Tilt: tilt}
}

// summarise lists the ranges that advice, which may be nil, suggests for the generator's factors.
func summarise(advice *Advice) (summary string) {
	if advice == nil {
		return ""
	}
	for _, w := range advice.Wide {
		summary += fmt.Sprintf("narrow to %.2g..%.2g;", w.Low, w.High)
	}
	for _, n := range advice.Narrow {
		summary += fmt.Sprintf("extend to %.2g..%.2g;", n.Low, n.High)
	}
	return summary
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
		"a pile at an end moves it":     {[]float64{8}, 1, "extend to 5.8..16;"},
		"zero is a natural bound":       {[]float64{0}, 1, "narrow to 0..2.2;"},
		"a slight slope is noise":       {[]float64{9}, 6, ""},
	} {
		if got := summarise(newAdvice(bellRound(c.means, c.deviation))); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceStaysWithinLimits(t *testing.T) {
	for name, c := range map[string]struct {
		mean   float64
		limits space.Limits
		want   string
	}{
		"an extension stops at the limit": {8, space.Limits{High: new(10.0)}, "extend to 5.8..10;"},
		"an end at its limit stays":       {8, space.Limits{High: new(8.0)}, "narrow to 5.8..8;"},
		"an open end may pass 0":          {0, space.Limits{High: new(8.0)}, "extend to -8..2.2;"},
	} {
		s, round := bellRound([]float64{c.mean}, 1)
		s.Factors[1].Limits = &c.limits
		if got := summarise(newAdvice(s, round)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceKeepsBinsThatTheSpaceRefersTo(t *testing.T) {
	s, round := bellRound([]float64{8}, 1)
	s.Risks = []space.Risk{{Slice: loop.Slice{{Factor: 1, Level: 0}}, Weight: 2}}

	if got, want := summarise(newAdvice(s, round)), "extend to 0..16;"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestCameraFactorGetsOneRangeWithinTheCameraLimits(t *testing.T) {
	s, round := bellRound([]float64{8}, 1)
	x := &s.Factors[1]
	x.Camera = "blur"
	limit := space.FindCameraParameter(x.Camera).Max
	for l := range x.Levels { // the range ends just below the limit
		x.Levels[l].Low *= limit / 9
		x.Levels[l].High *= limit / 9
	}

	advice := newAdvice(s, round)
	if summarise(advice) != "" || len(advice.Camera) != 1 || advice.Camera[0].High != limit {
		t.Fatalf("%+v", advice)
	}
	if got := advice.CameraSentence(); !strings.HasSuffix(got, fmt.Sprintf(" to %g.", limit)) {
		t.Errorf("%q does not end at the limit", got)
	}
}

func TestAdviceIgnoresTheOddsOfForbiddenLevels(t *testing.T) {
	s, round := bellRound([]float64{8}, 1)
	s.Constraints = []space.Constraint{{When: []space.LevelSet{{Factor: 1, Levels: []int{3}}}}}

	advice := newAdvice(s, round)
	if len(advice.Narrow) > 0 || advice.Wide[0].Low > 5 {
		t.Errorf("%+v", advice)
	}
}
