package neighbours

import (
	"image"
	"math"
	"slices"

	"golang.org/x/image/draw"
)

// The views of an image. Each is compared on its own, so that a large difference in one does not hide the others. Those
// before viewTone are maps, which suit centred objects and fixed cameras. The others are statistics, which do not
// depend on positions.
const (
	viewLayout       = iota // the luma at 16 x 16
	viewDetail              // the layout minus its blurred copy
	viewColourLayout        // the red and blue colour differences
	viewEdges               // where edges are strong
	viewOrientation         // the direction of edges
	viewTone                // percentiles of the luma, and the contrast
	viewColour              // percentiles of the colour differences
	viewTexture             // the strength of detail, by direction and by scale
	viewLevels              // the brightness, the contrast and the noise, not relative to each other
	numViews

	// MapViews is the number of views that are maps.
	MapViews = viewTone
)

var viewNames = [numViews]string{
	"layout", "detail", "colour layout", "edges", "orientation", "tone", "colour", "texture", "levels",
}

// Views holds a feature vector for each view of an image.
type Views [numViews][]float32

// Statistics returns the values of the views that are not maps.
func (v *Views) Statistics() []float32 { return slices.Concat(v[MapViews:]...) }

// Describe computes the views of an image that is not empty, at the framing's resolution of f.side pixels square. It
// works on three planes: the luma (brightness), and the red and blue colour differences, which are 0 for grey.
//
// A server shares its views with clients, so a change of them needs a new methodFormat in package description.
func (f Framing) Describe(img image.Image) *Views {
	if size := img.Bounds().Size(); min(size.X, size.Y) < f.side { // averaging would enlarge pixels to blocks
		enlarged := image.NewRGBA64(image.Rect(0, 0, f.side, f.side))
		draw.BiLinear.Scale(enlarged, enlarged.Rect, img, img.Bounds(), draw.Src, nil)
		img = enlarged
	}
	t := NewThumbnail(img, f.side)
	luma := plane{f.side, t.luma}
	red := plane{f.side, t.red}
	blue := plane{f.side, t.blue}

	v := new(Views)
	v.setMaps(luma, red, blue)
	v.setStatistics(luma, red, blue)
	return v
}

// setMaps sets the views that are small images. Each is scaled to length 1, so that contrast does not count.
func (v *Views) setMaps(luma, red, blue plane) {
	const fine = 16
	const coarse = 8
	layout := luma.shrink(fine)
	v[viewLayout] = centredUnitVector(layout)
	v[viewDetail] = centredUnitVector(layout.plus(-1, layout.blur(1.0/3)))
	v[viewColourLayout] = centredUnitVector(red.shrink(fine), blue.shrink(coarse))

	edgeStrength, straight, diagonal := luma.shrink(min(luma.side, 4*fine)).edges()
	v[viewEdges] = centredUnitVector(edgeStrength.shrink(fine))
	v[viewOrientation] = slices.Concat(straight.shrink(coarse).values, diagonal.shrink(coarse).values)
	scaleToUnit(v[viewOrientation])
}

// These floors are added before a ratio or a logarithm is taken. Below them, a difference is invisible.
const (
	lumaFloor      = 0.02
	contrastFloor  = 0.004
	gradientFloor  = 0.002
	roughnessFloor = 0.01
	detailFloor    = 0.001
)

// setStatistics sets the views that are statistics of the whole image. Most are logarithms, so that a distance measures
// a ratio.
func (v *Views) setStatistics(luma, red, blue plane) {
	add := func(view int, value float64) { v[view] = append(v[view], float32(value)) }
	mean, variance := moments(luma.values)
	brightness := mean + lumaFloor
	contrast := math.Sqrt(variance) + contrastFloor

	for _, q := range luma.quantiles() {
		add(viewTone, math.Log(q+lumaFloor))
	}
	add(viewTone, math.Log(contrast/brightness))

	// Colour is measured along four axes: red, blue, and the two diagonals between them.
	for _, chroma := range []plane{red, blue, red.plus(1, blue), red.plus(-1, blue)} {
		// Asinh is like a logarithm, but allows negative values.
		q := chroma.quantiles()
		for _, value := range []float64{q[p1], q[p50], q[p99]} {
			add(viewColour, math.Asinh(4*value/brightness))
		}
	}

	// Texture: horizontal against vertical detail, and the fine detail of each colour relative to the contrast.
	across, down := luma.gradient()
	add(viewTexture, math.Log((across.deviation()+gradientFloor)/(down.deviation()+gradientFloor)))
	add(viewTexture, math.Log(red.roughness()/contrast+roughnessFloor))
	add(viewTexture, math.Log(blue.roughness()/contrast+roughnessFloor))

	// The other views hold mostly ratios, such as that of noise to brightness. Those alone would let a tilt settle on
	// samples that are both too bright and too noisy.
	add(viewLevels, math.Log(brightness))
	add(viewLevels, math.Log(contrast))
	finest := luma.side

	// Build a Laplacian pyramid: each band is the image minus its blurred copy, at half the previous resolution. Record
	// each band's typical detail (the interquartile range), its darkest and its brightest. The first measures noise.
	for luma.side >= 3 {
		smooth := luma.blur(0.25)
		q := luma.plus(-1, smooth).quantiles()
		typical := q[p75] - q[p25]
		darkest := q[p50] - q[p1]
		brightest := q[p99] - q[p50]
		for _, detail := range []float64{typical, darkest, brightest} {
			add(viewTexture, math.Log((detail+detailFloor)/contrast))
		}
		if luma.side == finest {
			add(viewLevels, math.Log(typical+detailFloor))
		}
		luma = smooth.shrink(luma.side / 2)
	}
}

// centredUnitVector centres planes, and joins them to a vector of length 1, or 0 if they are flat.
func centredUnitVector(planes ...plane) (vector []float32) {
	for _, p := range planes {
		vector = append(vector, p.values...)
		centre(vector[len(vector)-len(p.values):])
	}
	scaleToUnit(vector)
	return vector
}
