package annotation

import (
	"fmt"
	"image"

	"hone/loop"
)

// Geometry says how closely an object's box, mask and keypoints must agree. Of the files that a sample has:
//
//   - The object's mask pixels and visible keypoints lie in its box.
//   - Each visible keypoint lies on one of the object's mask pixels.
//   - A modal box is the bounding box of the mask pixels.
//
// Occluded keypoints may lie anywhere: in COCO they can be outside their boxes.
type Geometry struct {
	// Amodal means that boxes include the occluded parts of their objects, which have no mask pixels.
	Amodal bool
	// Tolerance is the distance that still counts as agreement, as a share of the longer side of the object's box or
	// mask. At least MinTolerance pixels are allowed.
	Tolerance float64
}

// MinTolerance allows for rounding, antialiasing and inclusive corners. It is in pixels.
const MinTolerance = 2

// check takes a picture without derived boxes. The mask and its extents are nil if the sample has no mask.
func (g *Geometry) check(p *Picture, files map[Kind]loop.Member, k *mask, extents []image.Rectangle) error {
	for i := range p.Objects {
		o := &p.Objects[i]
		disagree := func(file Kind, remedy, format string, args ...any) error {
			return fileError(files[file].Ext, fmt.Sprintf("object %d, %s: ", i+1, o.Class)+fmt.Sprintf(format, args...), remedy)
		}
		var pixels Box
		if k != nil {
			r := extents[i]
			pixels = Box{float64(r.Min.X), float64(r.Min.Y), float64(r.Dx()), float64(r.Dy())}
		}
		boxed, masked := o.Box != Box{}, pixels != Box{}
		allowed := max(MinTolerance, g.Tolerance*max(o.Box.Width, o.Box.Height, pixels.Width, pixels.Height))

		const order, occluded = "list the objects in the order of the mask's values", "if boxes include occluded parts, use geometry: amodal"
		switch {
		case k == nil || !boxed:
		case masked && o.Box.overhang(pixels) > allowed:
			return disagree(Mask, order, "its mask extends %.1f pixels beyond its box", o.Box.overhang(pixels))
		case g.Amodal:
		case masked && pixels.overhang(o.Box) > allowed:
			return disagree(Boxes, occluded, "its box extends %.1f pixels beyond its mask", pixels.overhang(o.Box))
		case !masked && min(o.Box.Width, o.Box.Height) > MinTolerance: // a thinner object may cover no pixel
			return disagree(Boxes, occluded, "it has a box but no mask pixels")
		}

		for _, name := range o.Order {
			const remedy = "mark a hidden keypoint as occluded: [x, y, 1]"
			switch point := o.Points[name]; {
			case point == nil || point.Occluded:
			case boxed && o.Box.overhang(Box{X: point.X, Y: point.Y}) > allowed:
				return disagree(Keypoints, remedy, "keypoint %s is %.1f pixels outside its box", name, o.Box.overhang(Box{X: point.X, Y: point.Y}))
			case k == nil || boxed && !masked && min(o.Box.Width, o.Box.Height) <= MinTolerance:
			case !k.near(i+1, image.Pt(int(point.X), int(point.Y)), int(allowed), extents[i]):
				return disagree(Keypoints, remedy, "the visible keypoint %s is more than %d pixels from its mask", name, int(allowed))
			}
		}
	}
	return nil
}

// overhang returns the largest distance by which inner extends beyond a side of b. It is at most 0 if b contains inner.
func (b Box) overhang(inner Box) float64 {
	return max(b.X-inner.X, b.Y-inner.Y, inner.X+inner.Width-b.X-b.Width, inner.Y+inner.Height-b.Y-b.Height)
}

// near reports whether a pixel of the value lies within reach of a point, along both axes. All such pixels are in
// extent. The square that is searched doubles, so a point on or close to its mask costs little.
func (k *mask) near(value int, point image.Point, reach int, extent image.Rectangle) bool {
	for r := 0; ; r = min(reach, 2*r+1) {
		square := image.Rect(-r, -r, r+1, r+1).Add(point).Intersect(extent)
		for y := square.Min.Y; y < square.Max.Y; y++ {
			for x := square.Min.X; x < square.Max.X; x++ {
				if k.at(x, y) == value {
					return true
				}
			}
		}
		if r == reach {
			return false
		}
	}
}
