package annotation

import (
	"fmt"

	"hone/internal/lists"
	"hone/loop"
)

// roundingSlack is the distance in pixels by which rounding alone can put a label outside its image.
const roundingSlack = 1

// OutOfBounds counts labels that lay outside their image by more than rounding explains.
type OutOfBounds struct {
	// Boxes were clipped, and Keypoints were made unlabelled.
	Boxes     int `json:"boxes,omitempty"`
	Keypoints int `json:"keypoints,omitempty"`
}

// Add adds other counts to these.
func (n *OutOfBounds) Add(other OutOfBounds) {
	n.Boxes += other.Boxes
	n.Keypoints += other.Keypoints
}

// Clip restricts an object to an image of that size, as in COCO: the box is clipped, and a keypoint outside the image
// becomes unlabelled. An object whose box lies wholly outside then fails [Object.HasArea], and is not counted.
func (o *Object) Clip(width, height int) (outside OutOfBounds) {
	w := float64(width)
	h := float64(height)
	for name, p := range o.Points {
		switch {
		case p == nil: // already unlabelled
		case p.within(w, h):
			p.X = min(max(0, p.X), w)
			p.Y = min(max(0, p.Y), h)
		default:
			o.Points[name] = nil
			outside.Keypoints++
		}
	}

	crosses := !o.Box.within(w, h)
	o.Box.X, o.Box.Width = clipSpan(o.Box.X, o.Box.Width, w)
	o.Box.Y, o.Box.Height = clipSpan(o.Box.Y, o.Box.Height, h)
	if !o.HasArea() {
		return OutOfBounds{}
	}
	if crosses {
		outside.Boxes++
	}
	return outside
}

// clipSpan clips an interval to the range from 0 to size, and returns its new start and length.
func clipSpan(from, length, size float64) (float64, float64) {
	if from >= 0 && from+length <= size {
		return from, length
	}
	start := min(max(0, from), size)
	return start, max(0, min(size, from+length)-start)
}

// within reports whether the point lies in an image of w x h pixels, allowing for rounding.
func (p Point) within(w, h float64) bool {
	return p.X >= -roundingSlack && p.Y >= -roundingSlack && p.X <= w+roundingSlack && p.Y <= h+roundingSlack
}

func (b Box) within(w, h float64) bool {
	return Point{X: b.X, Y: b.Y}.within(w, h) && Point{X: b.X + b.Width, Y: b.Y + b.Height}.within(w, h)
}

// requireInside returns an error for the first box or keypoint that lies outside the image, and removes the effects of
// rounding from the others. files has the sample's file of each kind, which an error names.
func (p *Picture) requireInside(files map[Kind]loop.Member) error {
	w := float64(p.Width)
	h := float64(p.Height)
	for i := range p.Objects {
		o := &p.Objects[i]
		outside := func(file Kind, label, remedy string) error {
			return fileError(files[file].Ext, fmt.Sprintf(
				"%s of object %d, %s, is outside the image of %d x %d pixels", label, i+1, o.Class, p.Width, p.Height),
				"give it in pixels, from the top left corner; "+remedy)
		}

		// Reject a box that crosses the border by more than rounding explains, or that clipping would leave with no
		// area.
		clipped := Object{Box: o.Box}
		clipped.Clip(p.Width, p.Height)
		if !o.Box.within(w, h) || (o.HasArea() && !clipped.HasArea()) {
			return outside(Boxes, "the box", "clip a box that crosses the border")
		}

		for _, name := range lists.SortedKeys(o.Points) {
			if point := o.Points[name]; point != nil && !point.within(w, h) {
				return outside(Keypoints, "the point "+name, "write null for a point beyond the border")
			}
		}
		o.Clip(p.Width, p.Height)
	}

	return nil
}
