package tilting_test

import (
	"math"
	"strings"
	"testing"

	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// protection is a reason not to tilt the factor size.
type protection struct {
	setUp func(*campaign)
	// note is a part of the note that gives the reason, or "" if the user has chosen the protection.
	note string
}

func protections() map[string]protection {
	label := func(property string, m measure) func(*campaign) {
		return func(c *campaign) { c.labels = map[string]measure{property: m} }
	}
	grade := space.Derived{
		Name:   "grade",
		Levels: []string{"bad", "good"},
		Rules:  []space.DerivedRule{{When: []space.LevelSet{{Factor: size, Levels: []int{0}}}, Level: 1}},
	}
	deriveGrade := func(c *campaign) { c.space.Derived = []space.Derived{grade} }
	forbidTilt := func(c *campaign) { c.space.Factors[size].Tilt = new(false) }

	return map[string]protection{
		"it sets object presence":    {label(evidence.LabelPresence, between(size, 0.3, 1)), "whether a sample has"},
		"it sets object size":        {label(evidence.LabelSize, value(size)), "minimise the size"},
		"it sets object contrast":    {label(evidence.LabelContrast, value(size)), "minimise the contrast"},
		"it sets a derived label":    {deriveGrade, "derived label grade"},
		"the space says tilt: false": {forbidTilt, ""},
	}
}

func TestAProtectedFactorIsNotTiltedWhileOthersAre(t *testing.T) {
	for name, p := range protections() {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)
			p.setUp(c)

			c.run(5, prefersDarkAndSmall)

			c.checkMean("mean size", value(size), 0.48, 0.52)
			c.checkMean("mean light", value(light), 0, 0.15)
			if p.note != "" {
				c.checkNote(p.note)
			}
		})
	}
}

func TestTiltTrueOverridesTheProtectionOfAFactor(t *testing.T) {
	for name, p := range protections() {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)
			p.setUp(c)
			c.run(5, prefersDarkAndSmall)
			c.space.Factors[size].Tilt = new(true)

			c.run(3, prefersDarkAndSmall)

			c.checkMean("mean size", value(size), 0, 0.3)
		})
	}
}

func TestLabelledObjectsLiftOnlyTheProtectionOfSizeAndContrast(t *testing.T) {
	for name, p := range protections() {
		t.Run(name, func(t *testing.T) {
			c := newCampaign(t, 1)
			p.setUp(c)

			c.run(5, prefersDarkAndSmall, func(s *evidence.SampleScores) { s.Model = evidence.LabelledObjects })

			if strings.HasPrefix(p.note, "minimise") {
				c.checkMean("mean size", value(size), 0, 0.3)
			} else {
				c.checkMean("mean size", value(size), 0.48, 0.52)
			}
		})
	}
}

func TestWholeScenesGiveNoAdviceToExtendARange(t *testing.T) {
	for objects, wantsAdvice := range map[float64]bool{1: true, 4: false} {
		c := newCampaign(t, 1)
		c.labels = map[string]measure{
			evidence.LabelSize:   value(size),
			evidence.LabelNumber: func([]float64) float64 { return objects },
		}
		c.space.Factors[light].Limits = &space.Limits{High: new(3.0)}

		c.run(5, scaled(5, value(light)), asView(1))

		if advice := decide.NarrowRanges(c.space, c.round); (advice != nil) != wantsAdvice {
			t.Errorf("with %g objects in an image, got the advice %+v", objects, advice)
		}
	}
}

// Only a step that would minimise the size is rejected.
func TestTheSizeOfObjectsFollowsScoresThatPeakInsideItsRange(t *testing.T) {
	c := newCampaign(t, 1)
	c.labels = map[string]measure{evidence.LabelSize: value(size)}

	c.run(5, func(v []float64) float64 { return -10 * math.Abs(v[size]-0.4) })

	c.checkMean("share near the best size", between(size, 0.25, 0.55), 0.75, 1)
}

// steerSmallObjectsByView returns a campaign with small objects, whose view prefers low light and a size of 0.4. The
// light sets both the contrast of the objects and their background, as an exposure does.
func steerSmallObjectsByView(t *testing.T) *campaign {
	c := newCampaign(t, 1)
	c.labels = map[string]measure{
		evidence.LabelSize:       func(v []float64) float64 { return v[size] / 20 },
		evidence.LabelContrast:   value(light),
		evidence.LabelBackground: value(light),
	}
	c.run(4, func(v []float64) float64 { return -5*v[light] - 10*math.Abs(v[size]-0.4) }, asView(1))
	return c
}

func TestAViewDoesNotTiltTheSizeOfSmallObjects(t *testing.T) {
	c := steerSmallObjectsByView(t)

	c.checkMean("share of the largest objects", between(size, 0.75, 1), 0.23, 0.27)
}

func TestAViewTiltsAFactorThatChangesObjectsAndBackgroundAlike(t *testing.T) {
	c := steerSmallObjectsByView(t)

	c.checkMean("mean light", value(light), 0, 0.2)
}

func TestProtectionsListsTheProtectedFactorsAndOneHint(t *testing.T) {
	c := steerSmallObjectsByView(t)

	got := roundnote.Protections(c.notesWith(""), nil)

	if len(got) != 2 || !strings.HasPrefix(got[0], "Factor size") {
		t.Errorf("got %q, want a sentence on size and a hint", got)
	}
}

func TestAViewDoesNotTiltAFactorThatOnlySomeClassesHave(t *testing.T) {
	c := newCampaign(t, 1)
	c.space.Factors[size].When = &space.LevelSet{Factor: class, Levels: []int{1}}

	c.run(3, func(v []float64) float64 { return -5 * (v[light] + v[class]*v[size]) }, asView(1))

	c.checkMean("share of large objects", between(size, 0.5, 1), 0.24, 0.26)
	c.checkNote("only some classes")
}

func TestAViewOfAppearanceTiltsAllClassesAlike(t *testing.T) {
	c := newCampaign(t, 1)
	signedLight := func(v []float64) float64 { return (2*v[class] - 1) * v[light] }

	c.run(4, func(v []float64) float64 { return 5 * (signedLight(v) - v[size]) }, asView(1))

	c.checkMean("half the difference in light between the classes", signedLight, -0.04, 0.04)
	c.checkMean("size", value(size), 0, 0.3)
}

func TestAViewDoesNotTiltTheSizeOfObjectsInScenes(t *testing.T) {
	c := newCampaign(t, 1)
	c.labels = map[string]measure{
		evidence.LabelSize:   scaled(0.25, value(size)),
		evidence.LabelNumber: func([]float64) float64 { return 3 },
	}

	c.run(4, func(v []float64) float64 { return -5*v[light] - 10*math.Abs(v[size]-0.4) }, asView(1))

	c.checkMean("share of the largest objects", between(size, 0.75, 1), 0.23, 0.27)
	c.checkMean("mean light", value(light), 0, 0.2)
}
