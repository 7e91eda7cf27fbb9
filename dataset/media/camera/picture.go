package camera

import (
	"image"
	"iter"

	"hone/dataset/media/imagefile"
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
	pixels := r.size.X * r.size.Y
	for range r.channels {
		p.planes = append(p.planes, make([]float32, pixels, pixels+r.size.X+1)) // with room for reframe's padding
	}

	// Sensors often fill only the low bits of 16, and the result must stay in that range.
	if r.depth == 16 {
		var brightest uint16
		for c := range p.colours() {
			for i := c; i < len(r.values); i += r.channels {
				brightest = max(brightest, r.values[i])
			}
		}
		p.white = float32(imagefile.WhiteFor(int(brightest)))
	}

	levels := make([]int32, r.size.X)
	for y := range r.size.Y {
		for c, plane := range p.planes {
			r.readRow(levels, c, y)
			fractionRow(p.row(plane, y), levels, p.scale(c))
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

// alpha returns the opacities of a picture that has them.
func (p *picture) alpha() []float32 { return p.planes[len(p.colours())] }

func (p *picture) row(plane []float32, y int) []float32 { return plane[y*p.size.X:][:p.size.X] }

// colourRows yields a row of each colour plane, with the plane's number.
func (p *picture) colourRows(y int) iter.Seq2[int, []float32] {
	return func(yield func(int, []float32) bool) {
		for c, plane := range p.colours() {
			if !yield(c, p.row(plane, y)) {
				return
			}
		}
	}
}

// readLuma fills out with the brightness of a row, by ITU-R BT.601.
func (p *picture) readLuma(out []float32, y int) {
	if len(p.planes) < 3 {
		copy(out, p.row(p.planes[0], y))
		return
	}
	linearRow(out, p.row(p.planes[2], y), 0.114, 0)
	addScaledRow(out, p.row(p.planes[1], y), 0.587)
	addScaledRow(out, p.row(p.planes[0], y), 0.299)
}

// raster rounds the picture, overwrites the original with it, and returns that.
func (p *picture) raster() *raster {
	r := p.original
	levels := make([]int32, r.size.X)
	for y := range r.size.Y {
		for c, plane := range p.planes {
			roundRow(levels, p.row(plane, y), p.scale(c))
			interleave(r.row(y)[c:], levels, r.channels)
		}
	}
	return r
}
