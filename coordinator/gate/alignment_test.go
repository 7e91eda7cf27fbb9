package gate

import (
	"math"
	"slices"
	"testing"

	"hone/loop"
)

func TestAlignmentRejectsForeignImagesButNotAHardSlice(t *testing.T) {
	c := newClinic(t)

	// The factor light is the class: a horizontal or a vertical bar. Valid far images are much noisier.
	const near, far = 0, 1
	bar := func(drawn, class, distance loop.Code) *Sample {
		at := 4 + 3*c.random.Float64()
		s := c.sample(func(x, y int) float64 {
			return 0.5 * math.Exp(-math.Pow(float64([]int{x, y}[drawn])-at, 2)/4)
		}, []float64{0.01, 0.1}[distance])
		s.Scenario.Codes = []loop.Code{class, distance}
		return s
	}

	for i := range 1200 {
		class, distance := loop.Code(i%2), loop.Code(min(1, i/2%3)^1)
		c.data["real"] = append(c.data["real"], bar(class, class, distance))
	}

	count := func(g Gate, draw func() *Sample) (rejected, suspected int) {
		for range 100 {
			ok, _, scores := judge(t, g, draw())
			if !ok {
				rejected++
			} else if slices.Contains(scores, loop.Score{Name: ScoreSuspectedLabel, Value: 1}) {
				suspected++
			}
		}
		return rejected, suspected
	}

	_, _, g := c.load("alignment", `{"reference":"real","class":"light","by":["light","distance"]}`)
	for _, distance := range []loop.Code{near, far} {
		if rejected, suspected := count(g, func() *Sample { return bar(day, day, distance) }); rejected > 5 || suspected > 0 {
			t.Errorf("valid images at distance %d: %d rejected, %d suspected", distance, rejected, suspected)
		}
	}

	if rejected, _ := count(g, func() *Sample { return c.sample(blobs(c.random), 0) }); rejected < 100 {
		t.Errorf("%d of 100 foreign images were rejected", rejected)
	}

	// The label check rejects nothing by itself.
	_, _, g = c.load("alignment", `{"reference":"real","class":"light","thresholds":{"distance":9}}`)
	if rejected, suspected := count(g, func() *Sample { return bar(low, day, near) }); rejected > 0 || suspected < 100 {
		t.Errorf("wrong labels: %d rejected, %d suspected", rejected, suspected)
	}

	c.data["real"] = slices.DeleteFunc(c.data["real"], func(s *Sample) bool { return s.Scenario.Codes[0] == low })
	_, _, g = c.load("alignment", `{"reference":"real","class":"light","by":[]}`)
	if ok, _, scores := judge(t, g, bar(low, low, near)); !ok || !slices.Equal(scores, []loop.Score{{Name: ScoreReview, Value: 1}}) {
		t.Errorf("a class without references: %v, %v", ok, scores)
	}
}
