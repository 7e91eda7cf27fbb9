package camera

import (
	"bytes"
	"image/jpeg"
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
		p.mapColours(func(v float32, _, _ int) float32 { return 1 - v })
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
	opaque := &picture{size: p.size, planes: lists.Map(p.colours(), slices.Clone)}
	hasHiddenColours := false
	p.mapColours(func(v float32, _, i int) float32 {
		hasHiddenColours = hasHiddenColours || (v > 0 && p.opacity(i) == 0)
		return v * p.opacity(i)
	})
	lens(p)
	if hasHiddenColours {
		lens(opaque)
	}

	// Transparent pixels get their colours back, because most loaders drop alpha.
	minOpacity := 0.5 / float32(p.original.maxValue())
	p.mapColours(func(v float32, c, i int) float32 {
		if hasHiddenColours && p.opacity(i) < minOpacity {
			return opaque.planes[c][i]
		}
		return v / max(p.opacity(i), 1e-6)
	})
}

// bloom mixes each pixel with the brightest of its 3 x 3 neighbours, which thins dark lines, or with the darkest if the
// amount is negative.
func (p *picture) bloom(amount float32) {
	if amount == 0 {
		return
	}
	sign := float32(math.Copysign(1, float64(amount)))
	extreme := func(out []float32, inputs [][]float32) {
		copy(out, inputs[0])
		for _, input := range inputs[1:] {
			for i, v := range input {
				if sign*v > sign*out[i] {
					out[i] = v
				}
			}
		}
	}

	for _, plane := range p.planes {
		for i, v := range p.filter(plane, 1, extreme) {
			plane[i] = mix(plane[i], v, sign*amount)
		}
	}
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
		for k, input := range inputs {
			weight := float32(weights[k] / total)
			for i, v := range input {
				out[i] = mulAdd(weight, v, out[i])
			}
		}
	}
	for c, plane := range p.planes {
		p.planes[c] = p.filter(plane, radius, weightedSum)
	}
}

// filter applies a separable filter along the rows, and then along the columns. For each row, combine gets a row of
// zeros to fill, and the inputs at the offsets from -radius to radius. The image's edges are repeated.
func (p *picture) filter(plane []float32, radius int, combine func(out []float32, inputs [][]float32)) []float32 {
	width := p.size.X
	inputs := make([][]float32, 2*radius+1)

	across := make([]float32, len(plane))
	padded := make([]float32, width+2*radius)
	for y := range p.size.Y {
		for x := range padded {
			padded[x] = plane[y*width+min(max(x-radius, 0), width-1)]
		}
		for k := range inputs {
			inputs[k] = padded[k:][:width]
		}
		combine(across[y*width:][:width], inputs)
	}

	out := make([]float32, len(plane))
	for y := range p.size.Y {
		for k := range inputs {
			inputs[k] = across[min(max(y+k-radius, 0), p.size.Y-1)*width:][:width]
		}
		combine(out[y*width:][:width], inputs)
	}
	return out
}

// saturate scales each colour's distance from grey.
func (p *picture) saturate(factor float32) {
	if factor != 1 {
		luma := lists.Tabulate(len(p.planes[0]), p.luma)
		p.mapColours(func(v float32, _, i int) float32 { return mix(luma[i], v, factor) })
	}
}

// tone scales the distances from the mean brightness by contrast, and then multiplies the odds v/(1-v) of each value
// by midtones. That curve resembles a gamma curve, and keeps black and white.
func (p *picture) tone(contrast, midtones float32) {
	if contrast == 1 && midtones == 1 {
		return
	}

	var sum, weight float64
	for i := range p.planes[0] {
		sum = mulAdd(float64(p.luma(i)), float64(p.opacity(i)), sum)
		weight += float64(p.opacity(i))
	}
	mean := float32(sum / max(weight, 1e-6))

	p.mapColours(func(v float32, _, _ int) float32 {
		v = clip(mix(mean, v, contrast))
		return midtones * v / mulAdd(midtones-1, v, 1)
	})
}

// castShadows adds a random colour to the dark parts of the image, so that they differ in hue from the light parts.
func (p *picture) castShadows(strength float32, random *rand.PCG) {
	if strength == 0 || len(p.colours()) == 1 {
		return
	}

	// The colour has no brightness of its own.
	colour := lists.Tabulate(3, func(int) float32 { return normal(random) })
	mean := lists.Sum(colour) / 3
	darkness := lists.Tabulate(len(p.planes[0]), func(i int) float32 { return 1 - p.luma(i) })
	p.mapColours(func(v float32, c, i int) float32 { return mulAdd(strength*(colour[c]-mean), darkness[i], v) })
}

// expose multiplies the values by the exposure, and by the white balance: warmth favours red over blue, and tint
// favours green over both.
func (p *picture) expose(exposure, warmth, tint float32) {
	gains := []float32{1}
	if len(p.colours()) == 3 {
		gains = []float32{gain(warmth), gain(tint), gain(-warmth)}
	}
	p.mapColours(func(v float32, c, _ int) float32 { return v * exposure * gains[c] })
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
	grid := lists.Tabulate(side*side, func(int) float32 { return gain(float32(strength * normal(random))) })
	cell := func(pixel, pixels int) (int, float32) {
		position := float32((side-1)*(2*pixel+1)) / float32(2*pixels)
		t := position - float32(int(position))
		return int(position), t * t * mulAdd(-2, t, 3) // smoothstep
	}

	light := make([]float32, 0, len(p.planes[0]))
	for y := range p.size.Y {
		row, down := cell(y, p.size.Y)
		gains := lists.Tabulate(side, func(i int) float32 { return mix(grid[row*side+i], grid[(row+1)*side+i], down) })
		for x := range p.size.X {
			column, across := cell(x, p.size.X)
			light = append(light, mix(gains[column], gains[column+1], across))
		}
	}
	p.mapColours(func(v float32, _, i int) float32 { return v * light[i] })
}

// addNoise adds noise with a standard deviation. As in a photograph, most of it is common to a pixel's colours.
func (p *picture) addNoise(sigma float32, random *rand.PCG) {
	if sigma == 0 {
		return
	}
	const common, own = 0.96, 0.28 // their squares sum to 1
	shared := lists.Tabulate(len(p.planes[0]), func(int) float32 { return common * normal(random) })
	p.mapColours(func(v float32, _, i int) float32 { return mulAdd(sigma, mulAdd(own, normal(random), shared[i]), v) })
}

// normal returns a nearly normal number with mean 0 and variance 1: the scaled sum of four uniform ones.
func normal(random *rand.PCG) float32 {
	const mask = 0xffff
	const deviation = (mask + 1) / 1.7320508 // of the sum
	bits := random.Uint64()
	sum := int(bits&mask + bits>>16&mask + bits>>32&mask + bits>>48)
	return float32(sum-2*mask) / deviation
}

// compress adds the errors of JPEG compression at the quality 100 - amount. Adding them keeps a 16-bit image's low bits.
func (p *picture) compress(amount float64) {
	if amount < 1 {
		return
	}

	opaque := &raster{size: p.size, channels: len(p.colours()), depth: 8}
	opaque.values = make([]uint16, opaque.channels*len(p.planes[0]))
	before := (&picture{planes: slices.Clone(p.colours()), original: opaque, white: 0xff}).raster()
	after, err := decode(before.jpeg(100-int(amount)), false /* exact */)
	if err != nil { // JPEG cannot store a side above 65,535 pixels
		return
	}

	p.mapColours(func(v float32, c, i int) float32 {
		at := i*opaque.channels + c
		return clip(v) + (float32(after.values[at])-float32(before.values[at]))/0xff
	})
}

// jpeg encodes an 8-bit raster without alpha. The result is empty if the format cannot store its size.
func (r *raster) jpeg(quality int) []byte {
	var out bytes.Buffer
	_ = jpeg.Encode(&out, r.image(), &jpeg.Options{Quality: quality})
	return out.Bytes()
}
