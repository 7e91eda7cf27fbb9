package camera

import (
	"image"
	"slices"

	"hone/internal/lists"
	"hone/media/imagefile"
)

// picture is an image while the camera changes it.
type picture struct {
	size image.Point
	// planes holds grey, or red, green and blue, and then alpha if there is any. Values run from 0 to 1, row by row.
	planes [][]float32
	// original gives the type in which the picture is stored, and white the stored value that stands for 1.
	original *raster
	white    float32
	// view is the file name of a second view, which gets noise of its own. It is empty for the sample's image.
	view string
}

// newPicture converts a raster without a palette.
func newPicture(r *raster) *picture {
	p := &picture{size: r.size, original: r, white: float32(r.maxValue())}
	p.planes = lists.Tabulate(r.channels, func(c int) []float32 {
		plane := make([]float32, r.size.X*r.size.Y)
		for i := range plane {
			plane[i] = float32(r.values[i*r.channels+c])
		}
		return plane
	})

	// Sensors often fill only the low bits of 16, and the result must stay in that range.
	if r.depth == 16 {
		brightest := slices.Max(lists.Map(p.colours(), slices.Max))
		p.white = float32(imagefile.WhiteFor(int(brightest)))
	}
	for c, plane := range p.planes {
		scale := p.scale(c)
		for i := range plane {
			plane[i] /= scale
		}
	}
	return p
}

// scale returns the stored value that stands for 1 in a plane.
func (p *picture) scale(plane int) float32 {
	if plane == len(p.colours()) {
		return float32(p.original.maxValue()) // alpha
	}
	return p.white
}

// colours returns the planes other than alpha.
func (p *picture) colours() [][]float32 {
	if p.original.hasAlpha() {
		return p.planes[:len(p.planes)-1]
	}
	return p.planes
}

// opacity returns a pixel's alpha.
func (p *picture) opacity(i int) float32 {
	if p.original.hasAlpha() {
		return p.planes[len(p.planes)-1][i]
	}
	return 1
}

// luma returns a pixel's brightness, by ITU-R BT.601.
func (p *picture) luma(i int) float32 {
	if len(p.planes) < 3 {
		return p.planes[0][i]
	}
	return mulAdd(0.299, p.planes[0][i], mulAdd(0.587, p.planes[1][i], float32(0.114*p.planes[2][i])))
}

// mapColours replaces each value of the colour planes. change gets the numbers of the plane and the pixel.
func (p *picture) mapColours(change func(value float32, plane, i int) float32) {
	for c, plane := range p.colours() {
		for i, value := range plane {
			plane[i] = change(value, c, i)
		}
	}
}

// raster rounds the picture to the type of the original.
func (p *picture) raster() *raster {
	r := *p.original
	r.values = make([]uint16, len(r.values))
	for c, plane := range p.planes {
		scale := p.scale(c)
		for i, value := range plane {
			r.values[i*r.channels+c] = uint16(mulAdd(clip(value), scale, 0.5))
		}
	}
	return &r
}

// clip limits a value to the range from black to white.
func clip(value float32) float32 {
	switch {
	case value < 0:
		return 0
	case value > 1:
		return 1
	}
	return value
}
