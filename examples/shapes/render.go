package shapes

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"hone/internal/invalid"
	"hone/loop"
)

// An image is computed pixel by pixel, as intensities from 0 to 1: the background, plus the part, covered by the
// occluder, scaled by the light, blurred, and with sensor noise added. The part's outline is a signed distance
// function.
//
// Two coordinate systems are used: (u, v) spans the image from -1 to 1, and (x, y) is centred on the part, rotated with
// it, and measured in its radius. world.go has the named constants; the other numbers only tune the appearance.

// A world plants slices in which a classifier fails, for the loop to find. In most of them the part has the outline of
// a wrong class, the decoy, and only a faint cue shows the true class. In the slice saturated, nothing shows the class.

// Renderer draws the images of one space in one world. It is immutable and safe for concurrent use.
type Renderer struct {
	world World
	// Both are indexed by the renderer's factors. indexInSpace is -1 for a factor that the space lacks.
	indexInSpace [numFactors]int
	levelOfCode  [numFactors][]int
	// lens is the position of the optional factor lens, and smudged that of its level. Each is -1 if it is missing.
	lens, smudged int
}

// NewRenderer binds the renderer to a space by the names of its factors and levels. Their order does not matter, and
// unknown factors are ignored. It rejects a space that lacks a factor, makes one conditional, or has a level that
// cannot be drawn. Only occluder_side may be missing or conditional; occluders then come from any direction. If
// the space has a factor lens, its level smudged is drawn, and any other level leaves the image clear.
func NewRenderer(space *loop.Space, world World) (*Renderer, error) {
	r := &Renderer{world: world, lens: space.Factor("lens"), smudged: -1}
	if r.lens >= 0 {
		isSmudged := func(l loop.Level) bool { return l.Name == "smudged" }
		r.smudged = slices.IndexFunc(space.Factors[r.lens].Levels, isSmudged)
	}

	for f, name := range factorNames {
		position := space.Factor(name)
		r.indexInSpace[f] = position
		if position < 0 {
			if f == factorSide {
				continue
			}
			return nil, invalid.Errorf("factors", "space %q has no factor %q, which the shapes generator draws",
				space.Name, name)
		}

		factor := &space.Factors[position]
		if factor.When != nil && f != factorSide {
			return nil, invalid.Errorf(fmt.Sprintf("factors[%d].when", position),
				"factor %q is conditional, but the shapes generator needs it in every scenario", name)
		}

		r.levelOfCode[f] = make([]int, len(factor.Levels))
		for l := range factor.Levels {
			found := slices.Index(levelNames[f], factor.Levels[l].Name)
			if found < 0 {
				return nil, invalid.Errorf(fmt.Sprintf("factors[%d].levels[%d]", position, l),
					"the shapes generator cannot draw %s=%s", name, factor.Levels[l].Name).
					WithRemedy("one of %v", levelNames[f])
			}
			r.levelOfCode[f][l] = found
		}
	}

	return r, nil
}

// Render draws the image of a scenario. All randomness comes from seed. class is the index in Classes of the true
// shape. It returns an error if codes is not a scenario of the renderer's space.
func (r *Renderer) Render(codes []loop.Code, seed uint64) (picture Picture, class int, err error) {
	var levels [numFactors]int
	for f, position := range r.indexInSpace {
		// Only factorSide may stay without a level.
		levels[f] = -1
		if position < 0 {
			continue
		}
		if position >= len(codes) {
			return picture, 0, fmt.Errorf("render: %d codes, but %s is factor %d", len(codes), factorNames[f], position)
		}

		code := codes[position]
		if f == factorSide && !code.IsLevel() {
			continue
		}
		if int(code) >= len(r.levelOfCode[f]) {
			return picture, 0, fmt.Errorf("render: %s has no level %d", factorNames[f], code)
		}
		levels[f] = r.levelOfCode[f][code]
	}

	r.draw(&picture, &levels, seed)
	if r.smudged >= 0 && r.lens < len(codes) && int(codes[r.lens]) == r.smudged {
		smudge(&picture)
	}
	return picture, levels[shape], nil
}

// smudge adds the stray light of a diagonal smear on the lens.
func smudge(picture *Picture) {
	for i, value := range picture {
		u, v := pixelCentre(i)
		across := u - v - .3
		picture[i] = uint8(math.Round(255 * clamp(float64(value)/255+.4*math.Exp(-6*across*across))))
	}
}

// seedStream separates the renderer's stream from other uses of a sample seed.
const seedStream = 0x7368617065732f31 // "shapes/1"

// scene holds the random parameters of an image. They are drawn in a fixed order regardless of the levels, so that
// changing a level affects nothing else.
type scene struct {
	theta, cx, cy  float64 // the part's rotation in radians, and its centre
	phase          float64 // shifts the background's pattern
	occluder       float64 // direction in radians; near its side, if the scenario has one
	bloomX, bloomY float64 // the brightest point of a saturated image
	texture        uint64  // the key for hash
}

// draw renders an image. levels has the renderer's level of each factor, or -1 for a missing occluder side.
func (r *Renderer) draw(picture *Picture, levels *[numFactors]int, seed uint64) {
	random := rand.New(rand.NewPCG(seed, seedStream))

	// A few images are corrupt on purpose, so that gates have something to reject.
	if random.Uint64N(corruptOneIn) == 0 {
		value := uint8(random.Uint32())
		for i := range picture {
			picture[i] = value
		}
		return
	}

	jitter := func(halfWidth float64) float64 { return halfWidth * (2*random.Float64() - 1) }
	var s scene
	s.theta = float64(levels[rotation])*math.Pi/4 + jitter(rotationJitter)
	s.cx = jitter(centreJitter)
	s.cy = jitter(centreJitter)
	s.phase = random.Float64()
	occluderVariate := random.Float64()
	s.bloomX = jitter(1)
	s.bloomY = jitter(1)
	s.texture = random.Uint64()
	if levels[factorSide] >= 0 {
		s.occluder = float64(levels[factorSide])*math.Pi/2 + sideJitter*(2*occluderVariate-1)
	} else {
		s.occluder = 2 * math.Pi * occluderVariate
	}

	var intensities [Pixels]float64
	deviation := noise
	if slice := r.world.slice(levels); slice == saturated {
		s.saturate(&intensities)
		deviation = 1.5 * noise
	} else {
		s.expose(&intensities, levels, slice)
		applyBlur(&intensities, levels[blur])
	}

	for i, intensity := range intensities {
		intensity += deviation * random.NormFloat64()
		picture[i] = uint8(math.Round(255 * clamp(intensity)))
	}
}

// saturate renders a saturated sensor: a bloom with no trace of the class.
func (s *scene) saturate(out *[Pixels]float64) {
	for i := range out {
		u, v := pixelCentre(i)
		du := u - s.bloomX
		dv := v - s.bloomY
		out[i] = .86 + .2*math.Exp(-2*(du*du+dv*dv))
	}
}

// expose renders background, part, occluder and light.
func (s *scene) expose(out *[Pixels]float64, levels *[numFactors]int, slice planted) {
	size := radiusByScale[levels[factorScale]]
	sin, cos := math.Sincos(s.theta)
	edge := edgeWidth / (Side * size) // in radii
	strength := partGain * amplitudeByContrast[levels[contrast]]

	// In a planted slice, the part shows a decoy class. The decoy and the cue are shifted in opposite directions.
	class := levels[shape]
	shownClass := levels[shape]
	var shiftX, shiftY float64
	if slice != ordinary {
		shownClass = (class + decoyOf[slice]) % len(Classes)
		shiftX = decoyShift * cos
		shiftY = decoyShift * sin
	}

	// The occluder is a half-plane, with this normal and distance from the image's centre.
	normalY, normalX := math.Sincos(s.occluder)
	occluderDistance := occluderUnit * size * occluderEdge[levels[occlusion]]

	for i := range out {
		u, v := pixelCentre(i)

		// (x, y) is the position in the part's own axes, in radii.
		x := (cos*(u-s.cx) + sin*(v-s.cy)) / size
		y := (-sin*(u-s.cx) + cos*(v-s.cy)) / size
		intensity := s.backdrop(i, u, v, levels)
		intensity += strength * cover(distance(shownClass, x-shiftX, y-shiftY), edge) * (1 + shading*x)

		// Add the weak cue of the true class. The leading numbers only tune each cue's visibility.
		switch slice {
		case mirrored: // a dark silhouette
			intensity -= cueStrength * strength * cover(distance(class, x+shiftX, y+shiftY), edge)
		case tipped: // a bright rim, .10 radii to either side of the outline
			intensity += 1.7 * cueStrength * strength * cover(math.Abs(distance(class, x+shiftX, y+shiftY))-.10, edge)
		case strobed: // a dark ghost, lower in the image
			intensity -= .9 * cueStrength * strength * cover(distance(class, x-sin*ghostShift, y-cos*ghostShift), edge)
		case heated: // a small, dark engraving
			intensity -= 1.3 * cueStrength * strength *
				cover(distance(class, engravingScale*x, engravingScale*y), engravingScale*edge)
		default: // ordinary images have no cue, and saturated ones are not drawn here
		}

		if u*normalX+v*normalY > occluderDistance {
			intensity = .32 + .05*hash(s.texture, occluderTexture, i)
		}
		out[i] = illuminate(levels[factorLight], intensity, u, v)
	}
}

// backdrop returns the background's intensity at pixel i, whose centre is (u, v).
func (s *scene) backdrop(i int, u, v float64, levels *[numFactors]int) float64 {
	intensity := .18
	switch levels[background] {
	case bgGradient:
		intensity = .18 + .12*v
	case bgStripes:
		intensity = .16 + .12*wave(2.2*u+s.phase)
	case bgChecker:
		intensity = .14 + .14*math.Abs(wave(1.8*u+s.phase)-wave(1.8*v+s.phase))
	case bgMetal:
		band := u + v - s.phase + .5
		// Brushed rows, and a highlight.
		intensity = .17 + .12*hash(s.texture, metalTexture, i/Side) + .14*math.Exp(-6*band*band)
	case bgFoliage:
		intensity = .10 + .20*hash(s.texture, foliageTexture, i/Side/2*Side+i%Side/2) // random patches of 2 x 2 pixels
	}

	if levels[contrast] == contrastInfrared {
		intensity = .30 + .3*(intensity-.18)
	}
	return intensity
}

// illuminate applies a level of the factor light to the intensity at (u, v).
func illuminate(level int, intensity, u, v float64) float64 {
	switch level {
	case lightLow:
		return .52 * intensity
	case lightDusk:
		return .68 * (1 + .3*u) * intensity
	case lightOvercast:
		return .82 * intensity
	case lightGlare:
		du := u - .8
		dv := v + .8
		return .85*intensity + .35*math.Exp(-1.2*(du*du+dv*dv))
	}
	return intensity
}

// applyBlur applies a three-pixel box blur, replicating the border.
func applyBlur(pixels *[Pixels]float64, level int) {
	original := *pixels
	at := func(row, column int) float64 {
		return original[min(max(row, 0), Side-1)*Side+min(max(column, 0), Side-1)]
	}

	mix := boxBlur[level]
	switch {
	case level == blurMotion: // horizontal only
		for i := range pixels {
			row := i / Side
			column := i % Side
			pixels[i] = (at(row, column-1) + at(row, column) + at(row, column+1)) / 3
		}
	case mix > 0:
		for i := range pixels {
			row := i / Side
			column := i % Side
			sum := 0.0
			for dr := -1; dr <= 1; dr++ {
				for dc := -1; dc <= 1; dc++ {
					sum += at(row+dr, column+dc)
				}
			}
			pixels[i] = (1-mix)*original[i] + mix*sum/9
		}
	}
}

// distance returns the signed distance of a point from a shape's outline, in radii; it is negative inside.
func distance(class int, x, y float64) float64 {
	ax := math.Abs(x)
	ay := math.Abs(y)
	switch class {
	case disc:
		return math.Hypot(x, y) - .85
	case ring:
		return math.Abs(math.Hypot(x, y)-.72) - .2
	case square:
		return math.Max(ax, ay) - .75
	case triangle:
		return math.Max(-y-.6, .866*ax+.5*y-.5)
	case cross:
		return math.Min(math.Max(ax-.95, ay-.27), math.Max(ax-.27, ay-.95))
	case bar:
		return math.Max(ax-1, ay-.3)
	}
	panic("shapes: no such class")
}

// cover returns the fraction of a pixel that is inside an outline at the given distance (anti-aliasing).
func cover(distance, edge float64) float64 { return clamp(.5 - distance/edge) }

func clamp(x float64) float64 { return math.Min(math.Max(x, 0), 1) }

// wave is a square wave of period 1.
func wave(x float64) float64 {
	if x-math.Floor(x) < .5 {
		return 0
	}
	return 1
}

// pixelCentre returns the centre of pixel i, with both coordinates in [-1,1] and v pointing down.
func pixelCentre(i int) (u, v float64) {
	return (float64(i%Side)+.5)*2/Side - 1, (float64(i/Side)+.5)*2/Side - 1
}

// The random textures of an image.
const (
	metalTexture = iota + 1
	foliageTexture
	occluderTexture
)

// hash maps (key, texture, i) to a pseudo-random number in [0,1), with the finaliser of SplitMix64. i selects a pixel,
// a row or a patch.
func hash(key uint64, texture, i int) float64 {
	z := key + uint64(texture)<<32 + uint64(i)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	z ^= z >> 31
	return float64(z>>11) / (1 << 53)
}
