package inspect

import (
	"errors"
	"image"
	"image/color"
	"math"
	"slices"

	"hone/loop/statistics"
)

type vector [3]float64

// plus returns v + factor × w.
func (v vector) plus(factor float64, w vector) vector {
	return vector{v[0] + factor*w[0], v[1] + factor*w[1], v[2] + factor*w[2]}
}

func (v vector) length() float64 { return math.Hypot(math.Hypot(v[0], v[1]), v[2]) }

// maxDrawn bounds the triangles that a thumbnail shows; a larger model has none.
const maxDrawn = 1_000_000

// mesh collects the geometry of a model, with y up.
type mesh struct {
	// low and high are opposite corners of the bounding box, and points counts the points included in it.
	low, high vector
	points    int
	triangles int64
	// drawn holds the triangles for the thumbnail, up to maxDrawn.
	drawn [][3]vector
	// unmeasured is set if the extent is unknown, because the geometry's position depends on compressed data.
	unmeasured bool
}

// include extends the bounding box.
func (m *mesh) include(p vector) {
	m.points++
	if m.points == 1 {
		m.low = p
		m.high = p
	}
	for axis := range p {
		m.low[axis] = min(m.low[axis], p[axis])
		m.high[axis] = max(m.high[axis], p[axis])
	}
}

// report records a model's measurements and preview. Its extent is the longest side of the bounding box. report returns
// an error if the geometry is empty or not finite, or if a referenced file is missing.
func (m *mesh) report(f *file) error {
	for axis := range m.low {
		f.Extent = max(f.Extent, m.high[axis]-m.low[axis])
	}

	if m.points == 0 {
		return errors.New("it has no geometry")
	}
	if !statistics.Finite(f.Extent) {
		return errors.New("its coordinates are not finite")
	}

	f.setInt("triangles", m.triangles)
	if m.unmeasured {
		f.Extent = -1 // unknown
		f.Note = "its skin or instances are compressed, so it has no extent or thumbnail, and its scale was not checked"
		return f.referenceErr
	}

	f.setFloat("extent", f.Extent)
	hasAllTriangles := int64(len(m.drawn)) == m.triangles // a preview of only some would mislead
	if m.triangles > 0 && hasAllTriangles && f.Extent > 0 {
		f.preview = m.render()
	}
	return f.referenceErr
}

// render draws the triangles with flat shading, from the front, right and above. It is a rasteriser with an
// orthographic projection and a depth buffer, which tests each pixel in a triangle's bounding rectangle.
func (m *mesh) render() image.Image {
	const side = thumbnailSide
	const maxFilled = 1 << 27 // bounds the pixels tested, and so the time, however large the triangles are

	// The viewing angles, in radians: yaw about the vertical axis, then tilt about the horizontal one.
	sinYaw, cosYaw := math.Sincos(-0.6)
	sinTilt, cosTilt := math.Sincos(0.45)

	// Scale the bounding box's diagonal to just fit the image. project returns a point's pixel column, its row, and a
	// depth that grows towards the viewer.
	diagonal := m.high.plus(-1, m.low)
	scale := 0.98 * side / diagonal.length()
	project := func(p vector) vector {
		for axis := range p {
			p[axis] = (p[axis] - (m.low[axis]+m.high[axis])/2) * scale
		}
		x := cosYaw*p[0] + sinYaw*p[2]
		z := cosYaw*p[2] - sinYaw*p[0]
		return vector{side/2 + x, side/2 - (cosTilt*p[1] - sinTilt*z), sinTilt*p[1] + cosTilt*z}
	}

	pixel := func(x float64) int { return int(min(max(x, 0), side-1)) }
	out := blankThumbnail(side, side)
	depthBuffer := slices.Repeat([]float64{math.Inf(-1)}, side*side)
	filled := 0
	for _, t := range m.drawn {
		// a, b and c are the projected corners, and u and v the edges from a. Their cross product is the normal.
		a := project(t[0])
		b := project(t[1])
		c := project(t[2])
		u := b.plus(-1, a)
		v := c.plus(-1, a)
		normal := vector{u[1]*v[2] - u[2]*v[1], u[2]*v[0] - u[0]*v[2], u[0]*v[1] - u[1]*v[0]}

		// Skip a triangle that is seen edge-on or is not finite, and all triangles once maxFilled is exceeded.
		if !(math.Abs(normal[2]) > 0) || math.IsInf(normal[2], 0) || filled > maxFilled {
			continue
		}

		// 30% ambient light, plus diffuse light on either side of the triangle. That comes from the upper left, along
		// the unit vector (-0.36, -0.48, 0.8). The surface is light blue.
		light := 0.3 + 0.7*math.Abs(-0.36*normal[0]-0.48*normal[1]+0.8*normal[2])/normal.length()

		shade := color.RGBA{uint8(130 * light), uint8(160 * light), uint8(205 * light), 255}
		for y := pixel(min(a[1], b[1], c[1])); y <= pixel(max(a[1], b[1], c[1])); y++ {
			for x := pixel(min(a[0], b[0], c[0])); x <= pixel(max(a[0], b[0], c[0])); x++ {
				filled++
				dx := float64(x) + 0.5 - a[0]
				dy := float64(y) + 0.5 - a[1]

				// The pixel's centre is at a + s×u + r×v. Draw it if that is inside the triangle and the nearest so
				// far.
				s := (dx*v[1] - dy*v[0]) / normal[2]
				r := (dy*u[0] - dx*u[1]) / normal[2]
				z := a[2] + s*u[2] + r*v[2]
				if s >= 0 && r >= 0 && s+r <= 1 && z > depthBuffer[y*side+x] {
					depthBuffer[y*side+x] = z
					out.SetRGBA(x, y, shade)
				}
			}
		}
	}

	return out
}
