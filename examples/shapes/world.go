package shapes

import "math"

// This file has all parameters of the world. They were fixed before any policy was tuned on it; changing them changes
// every reported result.
//
// An image shows a part, whose shape is the class to predict. In a planted slice, the image shows another class at full
// strength (the decoy), and the true class only faintly (the cue). render.go has the formulas.

// World selects a world.
type World struct {
	// Null removes the misleading slices and the unlearnable one.
	Null bool
}

// The levels that the renderer can draw, by factor. The tables below are parallel to these names.
var levelNames = [...][]string{
	rotation:    {"r0", "r45", "r90", "r135", "r180", "r225", "r270", "r315"},
	background:  {"plain", "gradient", "stripes", "checker", "metal", "foliage"},
	shape:       Classes,
	factorLight: {"low", "dusk", "overcast", "day", "glare"},
	factorScale: {"small", "modest", "medium", "large", "near"},
	occlusion:   {"none", "light", "medium", "strong"},
	factorSide:  {"right", "bottom", "left", "top"},
	blur:        {"none", "soft", "strong", "motion"},
	contrast:    {"full", "mid", "low", "infrared"},
}

var factorNames = [...]string{
	rotation:    "rotation",
	background:  "background",
	shape:       "shape",
	factorLight: "light",
	factorScale: "scale",
	occlusion:   "occlusion",
	factorSide:  "occluder_side",
	blur:        "blur",
	contrast:    "contrast",
}

// The factors of the world, in the renderer's own order.
const (
	rotation = iota
	background
	shape
	factorLight
	factorScale
	occlusion
	factorSide
	blur
	contrast
	numFactors
)

// Levels that the formulas refer to, as positions in levelNames.
const (
	bgGradient = 1
	bgStripes  = 2
	bgChecker  = 3
	bgMetal    = 4
	bgFoliage  = 5

	lightLow      = 0
	lightDusk     = 1
	lightOvercast = 2
	lightDay      = 3
	lightGlare    = 4

	disc     = 0
	ring     = 1
	square   = 2
	triangle = 3
	cross    = 4
	bar      = 5

	rotation225      = 5
	scaleNear        = 4
	occlusionStrong  = 3
	blurMotion       = 3
	contrastInfrared = 3
)

const (
	// edgeWidth is the width of an anti-aliased edge, in half pixels.
	edgeWidth = 1.6
	// occluderUnit is the unit of occluderEdge, in radii.
	occluderUnit = 1.6
	// partGain is the amplitude of a part at full contrast.
	partGain = .55
	// shading along the part's own axis makes the rotation of discs and rings visible too.
	shading = .3
	// cueStrength is the strength of the true cue relative to the decoy.
	cueStrength = .3
	// noise is the standard deviation of the sensor's noise.
	noise = .02
	// decoyShift displaces decoy and cue, in radii, along the rotation.
	decoyShift = .12
	// ghostShift is the downward offset of the stroboscopic ghost, in radii.
	ghostShift = .35
	// engravingScale is the factor by which the engraved shape is smaller.
	engravingScale = 1.6
	// rotationJitter (radians) and centreJitter are half widths.
	rotationJitter = .125
	centreJitter   = .08
	// sideJitter is the half width of the occluder's direction about its side:
	// an eighth of a turn, so that the four sides together cover the circle.
	sideJitter = math.Pi / 4
	// corruptOneIn makes one seed in this many give a uniformly gray image.
	corruptOneIn = 200
)

// These tables are indexed by the levels of scale, occlusion, contrast and blur.
var (
	// radiusByScale is the part's radius, as a fraction of half the image's side.
	radiusByScale = [...]float64{.50, .56, .62, .68, .76}
	// occluderEdge is the distance of the occluder's edge, in multiples of occluderUnit.
	occluderEdge = [...]float64{math.Inf(1), .52, .43, .34}
	// amplitudeByContrast is the part's relative strength at each level of contrast.
	amplitudeByContrast = [...]float64{1, .86, .72, .9}
	// boxBlur is the blend weight of a 3x3 box blur.
	boxBlur = [...]float64{0, .5, .8, 0}
)

// planted identifies a planted slice: a conjunction of levels in which the image is misleading.
type planted int

// The planted slices, in order of precedence.
const (
	ordinary planted = iota
	// saturated: the sensor saturates, and the class is not visible.
	saturated
	// mirrored: the metal mirrors the lit back; the part is a dark silhouette.
	mirrored
	// tipped: the part tips away and shows its flank; only its rim catches light.
	tipped
	// strobed: a stroboscopic double exposure; the front is a ghost, lower down.
	strobed
	// heated: infrared sees the heater behind the face; the class is engraved,
	// small.
	heated
)

// conjunctions are the planted slices, as factors and the renderer's levels.
var conjunctions = [...][]struct{ factor, level int }{
	saturated: {{factorLight, lightGlare}, {factorScale, scaleNear}},
	mirrored:  {{background, bgMetal}, {factorLight, lightLow}},
	tipped:    {{rotation, rotation225}, {occlusion, occlusionStrong}},
	strobed:   {{background, bgStripes}, {factorLight, lightDay}, {blur, blurMotion}},
	heated:    {{background, bgChecker}, {factorLight, lightGlare}, {contrast, contrastInfrared}},
}

// decoyOf gives each slice's decoy class as an offset: the decoy is (true class + offset) modulo the number of classes.
var decoyOf = [...]int{mirrored: 1, tipped: 2, strobed: 4, heated: 5}

// slice returns the planted slice that contains the renderer's levels, or ordinary. If several match, the first
// listed wins.
func (w World) slice(levels *[numFactors]int) planted {
	if w.Null {
		return ordinary
	}

next:
	for candidate := saturated; candidate <= heated; candidate++ {
		for _, condition := range conjunctions[candidate] {
			if levels[condition.factor] != condition.level {
				continue next
			}
		}
		return candidate
	}
	return ordinary
}

// Learnable returns the misleading but learnable planted slices, as maps from factor to level. They are for evaluating
// a learner; the policy never sees them.
func Learnable() []map[string]string {
	var out []map[string]string
	for slice := mirrored; slice <= heated; slice++ {
		out = append(out, slice.named())
	}
	return out
}

// Unlearnable returns the planted slice that no model can learn.
func Unlearnable() map[string]string { return saturated.named() }

func (p planted) named() map[string]string {
	named := map[string]string{}
	for _, condition := range conjunctions[p] {
		named[factorNames[condition.factor]] = levelNames[condition.factor][condition.level]
	}
	return named
}
