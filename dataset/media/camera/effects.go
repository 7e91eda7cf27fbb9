package camera

import (
	"math"
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
	"hone/loop/sample"
)

// photograph applies all parameters to a picture. f is nil if the geometry stays.
func (p *picture) photograph(s Settings, f *framing, b border, seed uint64) {
	// Each effect has its own random numbers, so that dropping one does not change the others.
	random := func(effect string) *rand.PCG { return rand.NewPCG(sample.HashInts("hone/camera/1/"+effect, seed), 0) }
	value := func(name string) float32 { return float32(s.get(name)) }

	p.applyLens(s, f, b)
	if value("invert") != 0 {
		for _, plane := range p.colours() {
			linearRow(plane, plane, -1, 1)
		}
	}
	p.saturate(value("saturation"))
	p.tone(value("contrast"), value("midtones"))
	p.castShadows(value("shadow_cast"), random("shadow_cast"))
	p.expose(value("exposure"), value("warmth"), value("tint"))
	p.shade(value("shading"), random("shading"))
	p.addNoise(value("noise"), random("noise"+p.view))
	p.compress(s.get("compression"))
}

// applyLens applies the parameters that mix neighbouring pixels.
func (p *picture) applyLens(s Settings, f *framing, b border) {
	lens := func(p *picture) {
		if f != nil {
			p.reframe(f, b)
		}
		p.bloom(float32(s.get("bloom")))
		p.blur(s.get("blur"))
	}
	if !p.original.hasAlpha() {
		lens(p)
		return
	}

	// Multiplying by alpha keeps the colours of transparent pixels out of visible ones.
	opaque := &picture{size: p.size}
	if p.hasHiddenColours() {
		opaque.planes = lists.Map(p.colours(), slices.Clone)
		lens(opaque)
	}
	for _, plane := range p.colours() {
		multiplyRows(plane, plane, p.alpha())
	}
	lens(p)

	divisors := make([]float32, p.size.X)
	for y := range p.size.Y {
		clampRow(divisors, p.row(p.alpha(), y), 1e-6, math.MaxFloat32)
		for _, row := range p.colourRows(y) {
			divideRows(row, row, divisors)
		}
	}

	// Transparent pixels get their colours back, because most loaders drop alpha.
	minOpacity := 0.5 / float32(p.original.maxValue())
	for c, plane := range opaque.planes {
		for i, opacity := range p.alpha() {
			if opacity < minOpacity {
				p.planes[c][i] = plane[i]
			}
		}
	}
}

// hasHiddenColours reports whether a transparent pixel is not black.
func (p *picture) hasHiddenColours() bool {
	for i, opacity := range p.alpha() {
		if opacity == 0 && slices.ContainsFunc(p.planes, func(plane []float32) bool { return plane[i] > 0 }) {
			return true
		}
	}
	return false
}

// bloom mixes each pixel with the brightest of its 3 x 3 neighbours, which thins dark lines, or with the darkest if the
// amount is negative.
func (p *picture) bloom(amount float32) {
	if amount == 0 {
		return
	}
	pick := maxRows
	if amount < 0 {
		pick = minRows
	}
	extreme := func(out []float32, inputs [][]float32) {
		pick(out, inputs[0], inputs[1])
		pick(out, out, inputs[2])
	}

	extremes := make([]float32, p.size.X)
	p.filter(1, extreme, func(row []float32, inputs [][]float32) {
		extreme(extremes, inputs)
		mixRows(row, row, extremes, max(amount, -amount))
	})
}

// blur applies a Gaussian filter with a standard deviation in pixels.
func (p *picture) blur(sigma float64) {
	if sigma == 0 {
		return
	}

	// (1 - x/256)^256 approximates exp(-x). The results of math.Exp depend on the CPU.
	radius := int(math.Ceil(3 * sigma))
	weights := lists.Tabulate(2*radius+1, func(k int) float64 {
		distance := float64(k-radius) / sigma
		weight := max(0, mulAdd(distance, -distance/512, 1))
		for range 8 {
			weight = float64(weight * weight)
		}
		return weight
	})
	total := lists.Sum(weights)

	weightedSum := func(out []float32, inputs [][]float32) {
		clear(out)
		for k, input := range inputs {
			addScaledRow(out, input, float32(weights[k]/total))
		}
	}
	p.filter(radius, weightedSum, weightedSum)
}

// filter applies a separable filter in place. Both passes get the inputs at the offsets from -radius to radius: across
// fills a buffer, and down overwrites a row of the picture. The image's edges are repeated.
func (p *picture) filter(radius int, across, down func(out []float32, inputs [][]float32)) {
	width := p.size.X
	padded := make([]float32, width+2*radius)
	shifted := lists.Tabulate(2*radius+1, func(k int) []float32 { return padded[k:][:width] })
	inputs := make([][]float32, len(shifted))
	ring := newRows[float32](min(len(inputs), p.size.Y), width) // the latest results of across

	for _, plane := range p.planes {
		next := 0
		for y := range p.size.Y {
			for ; next <= min(y+radius, p.size.Y-1); next++ {
				row := p.row(plane, next)
				fill(padded[:radius], row[0])
				copy(padded[radius:], row)
				fill(padded[radius+width:], row[width-1])
				across(ring[next%len(ring)], shifted)
			}

			for k := range inputs {
				inputs[k] = ring[min(max(y+k-radius, 0), p.size.Y-1)%len(ring)]
			}
			down(p.row(plane, y), inputs)
		}
	}
}

// saturate scales each colour's distance from grey.
func (p *picture) saturate(factor float32) {
	if factor == 1 {
		return
	}
	luma := make([]float32, p.size.X)
	for y := range p.size.Y {
		p.readLuma(luma, y)
		for _, row := range p.colourRows(y) {
			mixRows(row, luma, row, factor)
		}
	}
}

// tone scales the distances from the mean brightness by contrast, and then multiplies the odds v/(1-v) of each value
// by midtones. That curve resembles a gamma curve, and keeps black and white.
func (p *picture) tone(contrast, midtones float32) {
	if contrast == 1 && midtones == 1 {
		return
	}

	means := slices.Repeat([]float32{p.meanLuma()}, p.size.X)
	divisors := make([]float32, p.size.X)
	for y := range p.size.Y {
		for _, row := range p.colourRows(y) {
			mixRows(row, means, row, contrast)
			clampRow(row, row, 0, 1)
			linearRow(divisors, row, midtones-1, 1)
			linearRow(row, row, midtones, 0)
			divideRows(row, row, divisors)
		}
	}
}

// meanLuma returns the mean brightness, weighted by opacity.
func (p *picture) meanLuma() float32 {
	luma := make([]float32, p.size.X)
	opacities := slices.Repeat([]float32{1}, p.size.X)
	var sum, weight float64
	for y := range p.size.Y {
		p.readLuma(luma, y)
		if p.original.hasAlpha() {
			opacities = p.row(p.alpha(), y)
		}
		for x, opacity := range opacities {
			sum = mulAdd(float64(luma[x]), float64(opacity), sum)
			weight += float64(opacity)
		}
	}
	return float32(sum / max(weight, 1e-6))
}

// castShadows adds a random colour to the dark parts of the image, so that they differ in hue from the light parts.
func (p *picture) castShadows(strength float32, random *rand.PCG) {
	if strength == 0 || len(p.colours()) == 1 {
		return
	}

	// The colour has no brightness of its own.
	colour := newNormals(random, 3).next()
	mean := lists.Sum(colour) / 3
	darkness := make([]float32, p.size.X)
	for y := range p.size.Y {
		p.readLuma(darkness, y)
		linearRow(darkness, darkness, -1, 1)
		for c, row := range p.colourRows(y) {
			addScaledRow(row, darkness, strength*(colour[c]-mean))
		}
	}
}

// expose multiplies the values by the exposure, and by the white balance: warmth favours red over blue, and tint
// favours green over both.
func (p *picture) expose(exposure, warmth, tint float32) {
	gains := []float32{1}
	if len(p.colours()) == 3 {
		gains = []float32{gain(warmth), gain(tint), gain(-warmth)}
	}
	for y := range p.size.Y {
		for c, row := range p.colourRows(y) {
			linearRow(row, row, exposure, 0)
			linearRow(row, row, gains[c], 0)
		}
	}
}

// gain resembles exp(x): it is positive, and gain(-x) is its reciprocal.
func gain(x float32) float32 {
	if x < 0 {
		return 1 / (1 - x)
	}
	return 1 + x
}

// shade multiplies the image by uneven light: random gains on a coarse grid, smoothly interpolated.
func (p *picture) shade(strength float32, random *rand.PCG) {
	if strength == 0 {
		return
	}

	const side = 4
	normals := newNormals(random, side*side).next()
	grid := lists.Map(normals, func(v float32) float32 { return gain(float32(strength * v)) })
	cell := func(pixel, pixels int) (int, float32) {
		position := float32((side-1)*(2*pixel+1)) / float32(2*pixels)
		t := position - float32(int(position))
		return int(position), t * t * mulAdd(-2, t, 3) // smoothstep
	}

	var across [side - 1][]float32 // the weights of the pixels in each column of cells
	for x := range p.size.X {
		column, weight := cell(x, p.size.X)
		across[column] = append(across[column], weight)
	}

	light := make([]float32, p.size.X)
	for y := range p.size.Y {
		top, down := cell(y, p.size.Y)
		var gains [side]float32
		mixRows(gains[:], grid[top*side:], grid[(top+1)*side:], down)
		rest := light
		for column, weights := range across {
			linearRow(rest[:len(weights)], weights, gains[column+1]-gains[column], gains[column])
			rest = rest[len(weights):]
		}

		for _, row := range p.colourRows(y) {
			multiplyRows(row, row, light)
		}
	}
}

// addNoise adds noise with a standard deviation. As in a photograph, most of it is common to a pixel's colours.
func (p *picture) addNoise(sigma float32, random *rand.PCG) {
	if sigma == 0 {
		return
	}
	const common, own = 0.96, 0.28 // their squares sum to 1
	normals := newNormals(random, p.size.X)
	shared := make([]float32, len(p.planes[0]))
	for y := range p.size.Y {
		copy(p.row(shared, y), normals.next())
	}

	for _, plane := range p.colours() {
		for y := range p.size.Y {
			noise := normals.next()
			linearRow(noise, noise, own, 0)
			addScaledRow(noise, p.row(shared, y), common)
			addScaledRow(p.row(plane, y), noise, sigma)
		}
	}
}

// normalSource draws rows of nearly normal numbers with mean 0 and variance 1: scaled sums of four uniform ones.
type normalSource struct {
	random *rand.PCG
	sums   []int32
	row    []float32
}

func newNormals(random *rand.PCG, width int) *normalSource {
	return &normalSource{random: random, sums: make([]int32, width), row: make([]float32, width)}
}

// next returns a row, which the next call overwrites.
func (n *normalSource) next() []float32 {
	const deviation = (1 << 16) / 1.7320508 // of a sum
	drawSums(n.sums, n.random)
	fractionRow(n.row, n.sums, deviation)
	return n.row
}

// drawSums fills out with sums of four random 16-bit numbers, less their mean.
func drawSums(out []int32, random *rand.PCG) {
	const mask = 0xffff
	const alternate = mask<<32 | mask
	for i := range out {
		bits := random.Uint64()
		pairs := bits&alternate + bits>>16&alternate
		out[i] = int32(pairs+pairs>>32) - 2*mask
	}
}

// compress adds the errors of JPEG compression at the quality 100 - amount. Adding them keeps a 16-bit image's low bits.
func (p *picture) compress(amount float64) {
	if amount < 1 || max(p.size.X, p.size.Y) > maxJPEGSide {
		return
	}

	// Entropy coding loses nothing, so it is left out.
	channels := len(p.colours())
	b := newBand(p.size, channels, newJPEGHeader(p.size, channels, 100-int(amount)))
	read := func(out []int32, c, y int) { roundRow(out, p.row(p.planes[c], y), 0xff) }
	levels := make([]int32, p.size.X)
	changes := make([]float32, p.size.X)
	for y := range p.size.Y {
		if y%b.height == 0 {
			b.quantise(y, read)
			for _, s := range b.strips {
				s.restore()
			}
		}

		after := b.row(y % b.height)
		for c, row := range p.colourRows(y) {
			read(levels, c, y)
			sumRows(levels, after[c], levels, fixedSum{a: 1, b: -1})
			fractionRow(changes, levels, 0xff)
			clampRow(row, row, 0, 1)
			addScaledRow(row, changes, 1)
		}
	}
}
