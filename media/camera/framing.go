package camera

import (
	"image"
	"math"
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

// nearest reframes pixels that are data, and so must not be mixed. Pixels from outside the image repeat its edge, or
// are zero.
func (f *framing) nearest(r *raster, repeatEdge bool) *raster {
	out := *r
	out.values = make([]uint16, len(r.values))
	for y := range f.size.Y {
		for x := range f.size.X {
			if sourceX, sourceY, inside := f.source(x, y); inside || repeatEdge {
				column := min(max(int(sourceX), 0), f.size.X-1)
				row := min(max(int(sourceY), 0), f.size.Y-1)
				copy(out.values[(y*f.size.X+x)*r.channels:], r.values[(row*f.size.X+column)*r.channels:][:r.channels])
			}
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
	out := make([][]float32, len(p.planes))
	fill := make([]float32, len(p.planes))
	for c, plane := range p.planes {
		out[c] = make([]float32, len(plane))
		fill[c] = p.edgeMean(plane)
	}

	for y := range p.size.Y {
		for x := range width {
			sourceX, sourceY, inside := f.source(x, y)
			if b == reflected && !inside {
				sourceX = math.Abs(math.Remainder(sourceX, float64(2*width)))
				sourceY = math.Abs(math.Remainder(sourceY, float64(2*p.size.Y)))
			}

			left, right, across := neighbouringPixels(sourceX, width)
			top, bottom, down := neighbouringPixels(sourceY, p.size.Y)
			for c, plane := range p.planes {
				upper := mix(plane[top*width+left], plane[top*width+right], across)
				lower := mix(plane[bottom*width+left], plane[bottom*width+right], across)
				out[c][y*width+x] = mix(upper, lower, down)
				if b == flat && !inside {
					out[c][y*width+x] = fill[c]
				}
			}
		}
	}
	p.planes = out
}

// neighbouringPixels returns the two of n pixels whose centres enclose a position, and the weight of the second.
func neighbouringPixels(position float64, n int) (first, second int, weight float32) {
	position -= 0.5
	switch {
	case position <= 0:
		return 0, 0, 0
	case position >= float64(n-1):
		return n - 1, n - 1, 0
	}
	first = int(position)
	return first, first + 1, float32(position - float64(first))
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
