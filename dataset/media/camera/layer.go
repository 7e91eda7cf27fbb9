package camera

import (
	"image"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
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

// staysTrue reports whether the layer is a mask or depth map of an image, whose values do not depend on the framing.
func (l *layer) staysTrue(of *raster) bool {
	if l.isDepth() || maskWords.hasLastOf(stem(l.name)) {
		return true
	}
	if measureWords.hasAnyOf(stem(l.name)) {
		return false
	}
	looksLikeMask := len(l.distinct()) <= maxClasses && !l.hasMostlyDots() && !l.hasColoursOf(of)
	return maskWords.hasAnyOf(stem(l.name)) || looksLikeMask
}

// hasMostlyDots reports whether most pixels other than 0 stand alone, as in the map of a crowd's heads.
func (l *layer) hasMostlyDots() bool {
	width := l.size.X
	pixels := width * l.size.Y
	isSet := func(i int) bool { return i >= 0 && i < pixels && l.pixel(i) != 0 }

	var set, alone int
	for i := range pixels {
		if !isSet(i) {
			continue
		}
		set++
		if !isSet(i-1) && !isSet(i+1) && !isSet(i-width) && !isSet(i+width) {
			alone++
		}
	}
	return 2*alone > set
}

// hasColoursOf reports whether the layer has the few colours of an image, as another view of a flat-shaded scene does.
// A binary mask may equal its image.
func (l *layer) hasColoursOf(other *raster) bool {
	own := l.distinct()
	others := other.distinct()
	shared := lists.Count(own, func(pixel uint64) bool { return slices.Contains(others, pixel) })
	return len(own) > 2 && len(others) <= maxClasses && shared == len(own)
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

// keepsContent reports whether the moved layer still shows an object. With needsAll, every value must remain.
func (l *layer) keepsContent(moved *raster, needsAll bool) bool {
	isSet := func(value uint16) bool { return value > 0 }
	if slices.ContainsFunc(l.values, isSet) && !slices.ContainsFunc(moved.values, isSet) {
		return false
	}
	if needsAll && l.isStandardMask() && l.channels == 1 { // it may have any number of instances
		var remaining [1 << 16]bool
		for _, value := range moved.values {
			remaining[value] = true
		}
		return !slices.ContainsFunc(l.values, func(value uint16) bool { return !remaining[value] })
	}
	before := l.distinct()
	if l.isDepth() || len(before) == 1 || len(before) > maxClasses {
		return true
	}

	after := moved.distinct()
	remains := func(value uint64) bool { return slices.Contains(after, value) }
	if needsAll {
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
	for i := 0; i < r.size.X*r.size.Y && len(pixels) <= maxClasses; i = r.endOfRun(i) {
		pixels = lists.AppendUnique(pixels, r.pixel(i))
	}
	slices.Sort(pixels)
	return pixels
}

// endOfRun returns the first pixel after i that differs from it, or the number of pixels.
func (r *raster) endOfRun(i int) int {
	const chunk = 32 // arrays are compared many values at a time
	values := r.values[i*r.channels:]
	next := values[r.channels:]
	equal := 0
	for equal+chunk <= len(next) && [chunk]uint16(values[equal:]) == [chunk]uint16(next[equal:]) {
		equal += chunk
	}
	for equal < len(next) && values[equal] == next[equal] {
		equal++
	}
	return i + 1 + equal/r.channels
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
