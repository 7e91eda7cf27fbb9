package neighbours

import (
	"image"
	"math"
	"slices"

	"golang.org/x/image/draw"

	"hone/internal/lists"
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
	numViews

	numMapViews = viewTone
)

var viewNames = [numViews]string{
	"layout", "detail", "colour layout", "edges", "orientation", "tone", "colour", "texture",
}

// Views holds a feature vector for each view of an image.
type Views [numViews][]float32

// plane is a square of values in row-major order.
type plane struct {
	side   int
	values []float32
}

// Describe computes the views of an image that is not empty, at the framing's resolution of f.side pixels square. It
// works on three planes: the luma (brightness), and the red and blue colour differences, which are 0 for grey.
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
	v[viewDetail] = centredUnitVector(layout.combine(layout.blur(1.0/3), subtract))
	v[viewColourLayout] = centredUnitVector(red.shrink(fine), blue.shrink(coarse))

	// The orientation is the gradient with its angle θ doubled, so that both sides of a line agree. For a gradient of
	// length r, straight is r·cos 2θ and diagonal is r·sin 2θ.
	across, down := luma.shrink(min(luma.side, 4*fine)).gradient()
	straight := across.combine(down, func(x, y float32) float32 { return (x*x - y*y) / gradientMagnitude(x, y) })
	diagonal := across.combine(down, func(x, y float32) float32 { return 2 * x * y / gradientMagnitude(x, y) })
	edgeStrength := across.combine(down, gradientMagnitude)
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
	magenta := red.combine(blue, func(r, b float32) float32 { return r + b })
	for _, chroma := range []plane{red, blue, magenta, red.combine(blue, subtract)} {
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

	// Build a Laplacian pyramid: each band is the image minus its blurred copy, at half the previous resolution. Record
	// each band's typical detail (the interquartile range), its darkest and its brightest. The first measures noise.
	for luma.side >= 3 {
		smooth := luma.blur(0.25)
		q := luma.combine(smooth, subtract).quantiles()
		typical := q[p75] - q[p25]
		darkest := q[p50] - q[p1]
		brightest := q[p99] - q[p50]
		for _, detail := range []float64{typical, darkest, brightest} {
			add(viewTexture, math.Log((detail+detailFloor)/contrast))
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

// gradientMagnitude is a gradient's length, and never 0.
func gradientMagnitude(x, y float32) float32 { return float32(math.Sqrt(float64(x*x+y*y))) + 1e-6 }

func subtract(a, b float32) float32 { return a - b }

func (p plane) shrink(side int) plane {
	if side == p.side {
		return p
	}
	return plane{side, shrink(p.values, p.side, side)}
}

// combine applies f to the corresponding values of two planes of the same side.
func (p plane) combine(other plane, f func(a, b float32) float32) plane {
	return plane{p.side, lists.Tabulate(len(p.values), func(i int) float32 { return f(p.values[i], other.values[i]) })}
}

// filter applies three weights to each value and its neighbours in the direction (dx, dy). The border is repeated.
func (p plane) filter(dx, dy int, weights [3]float32) plane {
	out := plane{p.side, make([]float32, len(p.values))}
	last := p.side - 1
	for y := range p.side {
		before := p.values[max(0, y-dy)*p.side:]
		after := p.values[min(last, y+dy)*p.side:]
		for x := range p.side {
			at := y*p.side + x
			out.values[at] = weights[0]*before[max(0, x-dx)] + weights[1]*p.values[at] +
				weights[2]*after[min(last, x+dx)]
		}
	}
	return out
}

// blur mixes each value with its neighbours, which get the given weight.
func (p plane) blur(weight float32) plane {
	weights := [3]float32{weight, 1 - 2*weight, weight}
	return p.filter(1, 0, weights).filter(0, 1, weights)
}

// gradient returns the horizontal and the vertical derivative, as central differences.
func (p plane) gradient() (across, down plane) {
	weights := [3]float32{-0.5, 0, 0.5}
	return p.filter(1, 0, weights), p.filter(0, 1, weights)
}

func (p plane) deviation() float64 {
	_, variance := moments(p.values)
	return math.Sqrt(variance)
}

// roughness is the mean absolute difference between horizontal neighbours.
func (p plane) roughness() float64 {
	differences := p.filter(1, 0, [3]float32{0, -1, 1}).values
	return lists.SumOf(differences, func(d float32) float64 { return math.Abs(float64(d)) }) / float64(len(differences))
}

// The indexes of the percentiles in the result of quantiles.
const (
	p1 = iota
	p25
	p50
	p75
	p99
)

// quantiles returns the percentiles 1, 25, 50, 75 and 99, of a subsample if the plane is large.
func (p plane) quantiles() []float64 {
	// The stride is a prime above any side, so it visits all rows and columns and no value twice.
	const most = 1024
	const stride = 7919
	values := lists.Tabulate(min(most, len(p.values)), func(i int) float32 { return p.values[i*stride%len(p.values)] })
	slices.Sort(values)
	return lists.Map([]int{1, 25, 50, 75, 99}, func(percent int) float64 {
		return float64(values[percent*len(values)/100])
	})
}
