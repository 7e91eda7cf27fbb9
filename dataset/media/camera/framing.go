package camera

import (
	"image"
	"math"

	"hone/internal/lists"
)

// Positions are in pixels from the image's top left corner, so the centre of the first pixel is (0.5, 0.5).

// affine maps (x, y) to (xx·x + xy·y + x0, yx·x + yy·y + y0).
type affine struct{ xx, xy, x0, yx, yy, y0 float64 }

func (a *affine) apply(x, y float64) (float64, float64) {
	return mulAdd(a.xx, x, mulAdd(a.xy, y, a.x0)), mulAdd(a.yx, x, mulAdd(a.yy, y, a.y0))
}

// sending returns the map that has the linear part of a, and sends one point to another.
func (a affine) sending(fromX, fromY, toX, toY float64) affine {
	x, y := a.apply(fromX, fromY)
	a.x0 += toX - x
	a.y0 += toY - y
	return a
}

// framing moves the content of an image, and keeps its size.
type framing struct {
	size image.Point
	// forward maps a position in the generator's image to the camera's, and backward is its inverse.
	forward, backward affine
	mirrors           bool
}

// newFraming shifts the content, and then mirrors, scales and rotates it about the image's centre.
func newFraming(size image.Point, s Settings) *framing {
	f := &framing{size: size, mirrors: s.get("mirror") != 0}
	stretch := math.Sqrt(s.get("aspect"))
	scaleX := s.get("zoom") * stretch
	scaleY := s.get("zoom") / stretch
	if f.mirrors {
		scaleX = -scaleX
	}
	sin, cos := sinCos(s.get("rotation"))

	// The point of the generator's image that ends up at the centre.
	centreX := float64(0.5 * float64(size.X))
	centreY := float64(0.5 * float64(size.Y))
	aimX := mulAdd(-s.get("shift_x"), float64(size.X), centreX)
	aimY := mulAdd(-s.get("shift_y"), float64(size.Y), centreY)

	forward := affine{xx: cos * scaleX, xy: -sin * scaleY, yx: sin * scaleX, yy: cos * scaleY}
	backward := affine{xx: cos / scaleX, xy: sin / scaleX, yx: -sin / scaleY, yy: cos / scaleY}
	f.forward = forward.sending(aimX, aimY, centreX, centreY)
	f.backward = backward.sending(centreX, centreY, aimX, aimY)
	return f
}

// sinCos sums the Taylor series for an angle of up to 180 degrees. The results of math.Sincos depend on the CPU.
func sinCos(degrees float64) (sin, cos float64) {
	angle := degrees * (math.Pi / 180)
	term := 1.0 // ±angle^n / n!
	for n := 0.0; n < 30; n += 2 {
		cos += term
		term = term * angle / (n + 1)
		sin += term
		term = -term * angle / (n + 2)
	}
	return sin, cos
}

// source returns the position in the generator's image that a pixel of the camera's image shows.
func (f *framing) source(x, y int) (sourceX, sourceY float64, inside bool) {
	sourceX, sourceY = f.backward.apply(float64(x)+0.5, float64(y)+0.5)
	insideX := sourceX >= 0 && sourceX < float64(f.size.X)
	insideY := sourceY >= 0 && sourceY < float64(f.size.Y)
	return sourceX, sourceY, insideX && insideY
}

// insideSpan returns the pixels of a row whose sources are inside the image. They are adjacent, since it is convex.
func (f *framing) insideSpan(y int) (start, end int) {
	isOutside := func(x int) bool {
		_, _, inside := f.source(x, y)
		return !inside
	}
	end = f.size.X
	for start < end && isOutside(start) {
		start++
	}
	for start < end && isOutside(end-1) {
		end--
	}
	return start, end
}

// axis computes one coordinate of [framing.source] for whole rows.
type axis struct {
	// terms has the part of the coordinate that depends on the column.
	terms          []float64
	perRow, offset float64
	pixels         int
}

func (f *framing) axes() (horizontal, vertical *axis) {
	terms := func(perColumn float64) []float64 {
		return lists.Tabulate(f.size.X, func(x int) float64 { return perColumn * (float64(x) + 0.5) })
	}
	a := f.backward
	horizontal = &axis{terms: terms(a.xx), perRow: a.xy, offset: a.x0, pixels: f.size.X}
	vertical = &axis{terms: terms(a.yx), perRow: a.yy, offset: a.y0, pixels: f.size.Y}
	return horizontal, vertical
}

func (a *axis) rowTerm(y int) float64 { return mulAdd(a.perRow, float64(y)+0.5, a.offset) }

// enclose finds the two pixels whose centres enclose each source of a row: the first, and the weight of the second.
func (a *axis) enclose(firsts []int32, weights []float32, y int, b border) {
	terms := a.terms
	rowTerm := a.rowTerm(y)
	if b == reflected {
		terms = lists.Map(terms, func(term float64) float64 { return reflection(term+rowTerm, float64(a.pixels)) })
		rowTerm = 0
	}
	splitRow(firsts, weights, terms, rowTerm, 0.5, float64(a.pixels-1))
}

// reflection folds a position into the range from 0 to length.
func reflection(position, length float64) float64 {
	if math.Abs(position) > length {
		position = math.Remainder(position, 2*length)
	}
	return math.Abs(position)
}

// nearest reframes pixels that are data, and so must not be mixed. Pixels from outside the image repeat its edge, or
// are zero.
func (f *framing) nearest(r *raster, repeatEdge bool) *raster {
	out := *r
	out.values = make([]uint16, len(r.values))
	horizontal, vertical := f.axes()
	sources := make([]int32, f.size.X)
	rows := make([]int32, f.size.X)
	unused := make([]float32, f.size.X)

	for y := range f.size.Y {
		splitRow(sources, unused, horizontal.terms, horizontal.rowTerm(y), 0, float64(f.size.X-1))
		splitRow(rows, unused, vertical.terms, vertical.rowTerm(y), 0, float64(f.size.Y-1))
		sumRows(sources, rows, sources, fixedSum{a: int32(f.size.X), b: 1})

		row := out.row(y)
		for c := range r.channels {
			for x, source := range sources {
				row[x*r.channels+c] = r.values[int(source)*r.channels+c]
			}
		}
		if !repeatEdge {
			start, end := f.insideSpan(y)
			clear(row[:start*r.channels])
			clear(row[end*r.channels:])
		}
	}
	return &out
}

// border says what a picture shows beyond the edges of the generator's image.
type border int

const (
	// repeated continues the nearest edge.
	repeated border = iota
	// flat is the mean colour of the edges. Repeating would draw out an object at the edge beyond its label.
	flat
	// reflected is the image in a mirror, which looks like more of the scene, but has objects without labels.
	reflected
)

// reframe interpolates a picture bilinearly.
func (p *picture) reframe(f *framing, b border) {
	width := p.size.X
	out := newRows[float32](len(p.planes), width*p.size.Y)
	means := lists.Map(p.planes, p.edgeMean)
	horizontal, vertical := f.axes()
	corners := make([]int32, width)
	tops := make([]int32, width)
	across := make([]float32, width)
	down := make([]float32, width)

	// The squares at the last row reach into the padding, with the weight 0.
	padded := lists.Map(p.planes, func(plane []float32) []float32 { return append(plane, make([]float32, width+1)...) })
	for y := range p.size.Y {
		horizontal.enclose(corners, across, y, b)
		vertical.enclose(tops, down, y, b)
		sumRows(corners, tops, corners, fixedSum{a: int32(width), b: 1})
		for c, plane := range padded {
			interpolateRow(p.row(out[c], y), plane, width, corners, across, down)
		}

		if b == flat {
			start, end := f.insideSpan(y)
			for c, plane := range out {
				fill(p.row(plane, y)[:start], means[c])
				fill(p.row(plane, y)[end:], means[c])
			}
		}
	}
	p.planes = out
}

func (p *picture) edgeMean(plane []float32) float32 {
	width := p.size.X
	var sum float32
	for x := range width {
		sum += plane[x] + plane[len(plane)-1-x]
	}
	for y := range p.size.Y {
		sum += plane[y*width] + plane[y*width+width-1]
	}
	return sum / float32(2*(width+p.size.Y))
}
