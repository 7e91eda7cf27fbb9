package camera

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// minVisible is the width and height, in pixels, below which an object that the framing has cut counts as gone.
const minVisible = 2

// objectFile is a boxes or keypoints file: a list of objects, whose other fields are kept as they are.
type objectFile []map[string]json.RawMessage

// extendsBeyondEdge reports whether an object touches an edge of the render beyond which the framing looks. Repeating
// that edge would draw the object out of its box.
func (f *framing) extendsBeyondEdge(o annotation.Object) bool {
	width := float64(f.size.X)
	height := float64(f.size.Y)
	inverse := framing{forward: f.backward}
	seen := inverse.box(annotation.Box{Width: width, Height: height})

	left := o.Box.X < 1 && seen.X < 0
	top := o.Box.Y < 1 && seen.Y < 0
	right := o.Box.X+o.Box.Width > width-1 && seen.X+seen.Width > width
	bottom := o.Box.Y+o.Box.Height > height-1 && seen.Y+seen.Height > height
	return left || top || right || bottom
}

// moveObjects returns the objects after the framing, and nil for each that has left the image. before and after are
// the sample's mask, in which the value N belongs to the N-th object, or nil.
func moveObjects(f *framing, objects []annotation.Object, before, after *raster) []*annotation.Object {
	oldExtents := extents(before, len(objects))
	newExtents := extents(after, len(objects))
	moved := make([]*annotation.Object, len(objects))
	for i, o := range objects {
		// A box that fits the object's mask is measured again, because a rotated box has grown.
		box := f.box(o.Box)
		if fitsMask(o.Box, oldExtents[i]) {
			box = boxOf(newExtents[i])
		}
		o.Points = f.points(o.Points)
		o.Skeleton = nil
		if f.mirrors {
			swapSides(&o, objects[i].Skeleton)
		}
		o.Box = f.clipped(box)

		wasCut := o.Box != f.box(objects[i].Box)
		isSliver := wasCut && min(o.Box.Width, o.Box.Height) < min(minVisible, objects[i].Box.Width, objects[i].Box.Height)
		lostPixels := !oldExtents[i].Empty() && newExtents[i].Empty()
		lostPoints := !objects[i].HasArea() && objects[i].HasPoints() && !o.HasPoints()
		if !isSliver && !lostPixels && !lostPoints {
			moved[i] = &o
		}
	}
	return moved
}

// extents returns the bounding rectangle of each object's pixels in a mask, which may be nil.
func extents(mask *raster, objects int) []image.Rectangle {
	out := make([]image.Rectangle, objects)
	if mask == nil {
		return out
	}
	for i, value := range mask.values {
		if value > 0 {
			x := i % mask.size.X
			y := i / mask.size.X
			out[value-1] = out[value-1].Union(image.Rect(x, y, x+1, y+1))
		}
	}
	return out
}

func boxOf(r image.Rectangle) annotation.Box {
	return annotation.Box{X: float64(r.Min.X), Y: float64(r.Min.Y), Width: float64(r.Dx()), Height: float64(r.Dy())}
}

// fitsMask reports whether a box is the bounding box of an object's pixels, as opposed to including hidden parts.
func fitsMask(b annotation.Box, extent image.Rectangle) bool {
	m := boxOf(extent)
	overhang := max(m.X-b.X, m.Y-b.Y, b.X+b.Width-m.X-m.Width, b.Y+b.Height-m.Y-m.Height)
	return !extent.Empty() && overhang <= annotation.MinTolerance
}

// box returns the smallest upright box around a moved box.
func (f *framing) box(b annotation.Box) annotation.Box {
	var xs, ys []float64
	for _, x := range []float64{b.X, b.X + b.Width} {
		for _, y := range []float64{b.Y, b.Y + b.Height} {
			movedX, movedY := f.forward.apply(x, y)
			xs = append(xs, movedX)
			ys = append(ys, movedY)
		}
	}
	return boxBetween(slices.Min(xs), slices.Min(ys), slices.Max(xs), slices.Max(ys))
}

// clipped returns the part of a box that lies in the image.
func (f *framing) clipped(b annotation.Box) annotation.Box {
	right := min(b.X+b.Width, float64(f.size.X))
	bottom := min(b.Y+b.Height, float64(f.size.Y))
	return boxBetween(max(b.X, 0), max(b.Y, 0), right, bottom)
}

func boxBetween(left, top, right, bottom float64) annotation.Box {
	return annotation.Box{
		X:      rounded(left),
		Y:      rounded(top),
		Width:  rounded(max(0, rounded(right)-rounded(left))),
		Height: rounded(max(0, rounded(bottom)-rounded(top))),
	}
}

// rounded keeps two decimals of a position.
func rounded(x float64) float64 { return math.Round(x*100) / 100 }

// points moves keypoints. Those that leave the image become unlabelled.
func (f *framing) points(points map[string]*annotation.Point) map[string]*annotation.Point {
	out := map[string]*annotation.Point{}
	for name, point := range points {
		out[name] = nil
		if point == nil {
			continue
		}
		x, y := f.forward.apply(point.X, point.Y)
		if x >= 0 && y >= 0 && x <= float64(f.size.X) && y <= float64(f.size.Y) {
			out[name] = &annotation.Point{X: rounded(x), Y: rounded(y), Occluded: point.Occluded}
		}
	}
	return out
}

// swapSides gives each keypoint the name of the other side. If the object lacks such a name, its list of names changes
// too, and it gets the mirror image of its skeleton.
func swapSides(o *annotation.Object, skeleton [][2]string) {
	names := o.Order
	other := func(name string) string { return annotation.OtherSide(name, names) }

	points := map[string]*annotation.Point{}
	for name, point := range o.Points {
		points[other(name)] = point
	}
	o.Points = points
	o.Order = lists.Map(names, func(name string) string {
		if _, ok := points[name]; ok {
			return name
		}
		return other(name)
	})

	if !slices.Equal(o.Order, names) {
		o.Skeleton = lists.Map(skeleton, func(e [2]string) [2]string { return [2]string{other(e[0]), other(e[1])} })
	}
}

// encode returns the file with the moved objects, and without those that are nil. geometryKey is "box" or "points".
func (f objectFile) encode(geometryKey string, moved []*annotation.Object) []byte {
	kept := objectFile{}
	for i, o := range moved {
		if o == nil {
			continue
		}
		f[i][geometryKey] = marshal(o.Box)
		if geometryKey == "points" { // exports keep the order of the names, which a map would lose
			entries := lists.Map(o.Order, func(name string) []byte {
				return fmt.Appendf(nil, "%s:%s", marshal(name), marshal(o.Points[name]))
			})
			f[i][geometryKey] = fmt.Appendf(nil, "{%s}", bytes.Join(entries, []byte(",")))
			if len(o.Skeleton) > 0 { // swapSides has changed it
				f[i]["skeleton"] = marshal(o.Skeleton)
			}
		}
		kept = append(kept, f[i])
	}
	return marshal(kept)
}

// marshal encodes a value that was decoded from JSON, or that holds finite numbers, and so cannot fail.
func marshal(value any) []byte {
	text, _ := json.Marshal(value)
	return text
}

// renumber changes a mask's values to the objects' positions in the list without those that are nil.
func renumber(mask *raster, moved []*annotation.Object) {
	numbers := make([]uint16, len(moved)+1)
	var count uint16
	for i, o := range moved {
		if o != nil {
			count++
			numbers[i+1] = count
		}
	}
	for i, value := range mask.values {
		mask.values[i] = numbers[value]
	}
}

// geometryKeys has the field that holds the positions in each kind of objectFile.
var geometryKeys = map[annotation.Kind]string{annotation.Boxes: "box", annotation.Keypoints: "points"}
