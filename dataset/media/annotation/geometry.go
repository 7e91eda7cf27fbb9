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

// check returns an error for the first object whose box, mask and keypoints disagree. The boxes of p must be those of
// the boxes file, not derived ones. extents has the bounding rectangle of each object's mask pixels. It and mask are
// nil if the sample has no mask.
func (g *Geometry) check(p *Picture, files map[Kind]loop.Member, mask *instanceMask, extents []image.Rectangle) error {
	for i := range p.Objects {
		o := &p.Objects[i]
		mismatch := func(file Kind, remedy, format string, args ...any) error {
			return fileError(files[file].Ext,
				fmt.Sprintf("object %d, %s: ", i+1, o.Class)+fmt.Sprintf(format, args...), remedy)
		}

		var maskBox Box // the bounding box of the object's mask pixels
		if mask != nil {
			r := extents[i]
			maskBox = Box{float64(r.Min.X), float64(r.Min.Y), float64(r.Dx()), float64(r.Dy())}
		}

		hasBox := o.Box != Box{}
		hasPixels := maskBox != Box{}
		isThin := min(o.Box.Width, o.Box.Height) <= MinTolerance // such an object may cover no pixel
		tolerance := max(MinTolerance, g.Tolerance*max(o.Box.Width, o.Box.Height, maskBox.Width, maskBox.Height))

		// Compare the box with the mask. An empty case skips the checks below it.
		const orderRemedy = "list the objects in the order of the mask's values"
		const amodalRemedy = "if boxes include occluded parts, use geometry: amodal"
		switch {
		case mask == nil || !hasBox: // there is nothing to compare
		case hasPixels && o.Box.overhang(maskBox) > tolerance:
			return mismatch(Mask, orderRemedy, "its mask extends %.1f pixels beyond its box", o.Box.overhang(maskBox))
		case g.Amodal: // the box may be larger than the mask
		case hasPixels && maskBox.overhang(o.Box) > tolerance:
			return mismatch(Boxes, amodalRemedy, "its box extends %.1f pixels beyond its mask", maskBox.overhang(o.Box))
		case !hasPixels && !isThin:
			return mismatch(Boxes, amodalRemedy, "it has a box but no mask pixels")
		}

		// Compare each visible keypoint with the box and the mask.
		for _, name := range o.Order {
			const remedy = "mark a hidden keypoint as occluded: [x, y, 1]"
			point := o.Points[name]
			if point == nil || point.Occluded {
				continue
			}

			// A point is a box without a size. In the mask, object i has the value i+1.
			outsideBox := o.Box.overhang(Box{X: point.X, Y: point.Y})
			switch {
			case hasBox && outsideBox > tolerance:
				return mismatch(Keypoints, remedy, "keypoint %s is %.1f pixels outside its box", name, outsideBox)
			case mask == nil, hasBox && !hasPixels && isThin: // there are no pixels to compare with
			case !mask.near(i+1, image.Pt(int(point.X), int(point.Y)), int(tolerance), extents[i]):
				return mismatch(Keypoints, remedy, "the visible keypoint %s is more than %d pixels from its mask",
					name, int(tolerance))
			}
		}
	}

	return nil
}

// overhang returns the largest distance by which inner extends beyond a side of b. It is at most 0 if b contains inner.
func (b Box) overhang(inner Box) float64 {
	return max(b.X-inner.X, b.Y-inner.Y, inner.X+inner.Width-b.X-b.Width, inner.Y+inner.Height-b.Y-b.Height)
}

// near reports whether a pixel with the value lies within maxDistance of a point, along both axes. All pixels with the
// value are in extent. The square that is searched doubles, so a point on or close to its mask costs little.
func (m *instanceMask) near(value int, point image.Point, maxDistance int, extent image.Rectangle) bool {
	for radius := 0; ; radius = min(maxDistance, 2*radius+1) {
		square := image.Rect(-radius, -radius, radius+1, radius+1).Add(point).Intersect(extent)
		for y := square.Min.Y; y < square.Max.Y; y++ {
			for x := square.Min.X; x < square.Max.X; x++ {
				if m.at(x, y) == value {
					return true
				}
			}
		}

		if radius == maxDistance {
			return false
		}
	}
}
