package camera

import (
	"image"
	"slices"

	"hone/internal/lists"
	"hone/media/annotation"
)

const (
	// A layer with more distinct values than maxClasses has instances or shades, and so does mask.png with more than
	// maxStandardClasses: the background, two classes and the void value.
	maxClasses         = 32
	maxStandardClasses = 4
	// A mask's greatest value may mark unlabelled pixels if it is at least minVoid.
	minVoid = 250
)

// layer is an image or array with data for each pixel of the sample's image, such as a mask or a depth map.
type layer struct {
	*raster
	name string
	// encode returns the file for other values.
	encode func(*raster) []byte
}

func (l *layer) isDepth() bool { return depthWords.hasAnyOf(stem(l.name)) }

func (l *layer) isStandardMask() bool { return annotation.KindOf(l.name) == annotation.Mask }

// staysTrue reports whether the layer is a mask or depth map, whose values do not depend on the framing.
func (l *layer) staysTrue() bool {
	if l.isDepth() || maskWords.hasLastOf(stem(l.name)) {
		return true
	}
	return !measureWords.hasAnyOf(stem(l.name)) && (maskWords.hasAnyOf(stem(l.name)) || len(l.distinct()) <= maxClasses)
}

// allowsZeroPadding reports whether 0 is known to mean nothing, as opposed to a class such as road. A background
// surrounds the objects: it touches each side of the image, and covers most of its edge.
func (l *layer) allowsZeroPadding() bool {
	if l.isDepth() || (l.isStandardMask() && len(l.distinct()) <= 2 && slices.Contains(l.values, 0)) {
		return true
	}

	width := l.size.X
	height := l.size.Y
	zeros := func(first, step, count int) int {
		return lists.Count(lists.Indices(count), func(i int) bool { return l.pixel(first+i*step) == 0 })
	}
	sides := []int{
		zeros(0, 1, width), zeros((height-1)*width, 1, width), zeros(0, width, height), zeros(width-1, width, height),
	}
	return slices.Min(sides) > 0 && lists.Sum(sides) > width+height
}

// keepsContent reports whether the moved layer still shows an object. If the sample has a class, any of a mask's
// classes may be the reason for it, so all must remain.
func (l *layer) keepsContent(moved *raster, hasClass bool) bool {
	if slices.Max(l.values) > 0 && slices.Max(moved.values) == 0 {
		return false
	}
	before := l.distinct()
	if l.isDepth() || len(before) == 1 || len(before) > maxClasses {
		return true
	}

	after := moved.distinct()
	remains := func(value uint64) bool { return slices.Contains(after, value) }
	hasInstances := l.isStandardMask() && len(before) > maxStandardClasses
	if hasClass && !hasInstances {
		return lists.Count(before, remains) == len(before)
	}

	objects := before[1:] // without the background
	if last := len(objects) - 1; last > 0 && objects[last] >= minVoid {
		objects = objects[:last]
	}
	return slices.ContainsFunc(objects, remains)
}

// pixel returns a hash of a pixel's channels. It equals the first channel if the others are 0.
func (r *raster) pixel(i int) (hash uint64) {
	const prime = 65599
	for _, value := range slices.Backward(r.values[i*r.channels:][:r.channels]) {
		hash = hash*prime + uint64(value)
	}
	return hash
}

// distinct returns the distinct pixels, sorted. It stops once it has more than maxClasses.
func (r *raster) distinct() (pixels []uint64) {
	for i := 0; i < r.size.X*r.size.Y && len(pixels) <= maxClasses; i++ {
		pixels = lists.AppendUnique(pixels, r.pixel(i))
	}
	slices.Sort(pixels)
	return pixels
}

// arrayLayer returns a NumPy file as a layer with a channel for each byte, or nil unless it has the given size.
func arrayLayer(name string, file []byte, size image.Point) *layer {
	header, values, ok := splitArray(file, size)
	if !ok || len(values) == 0 {
		return nil
	}

	r := &raster{size: size, channels: len(values) / (size.X * size.Y), depth: 8}
	r.values = lists.Map(values, func(b byte) uint16 { return uint16(b) })
	encode := func(r *raster) []byte {
		return slices.Concat(header, lists.Map(r.values, func(v uint16) byte { return byte(v) }))
	}
	return &layer{raster: r, name: name, encode: encode}
}
