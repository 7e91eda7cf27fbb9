package inspect

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sort"
	"strconv"
)

// glTF stores numbers in three layers: a buffer is raw bytes, a buffer view is a range of a buffer, and an accessor
// reads a view as an array of elements. An element, such as a position, consists of components, such as x, y and z.
// Malformed input is recorded in gltf.err, which callers check afterwards.

// gltfUint is an index, a count or an offset. glTF allows it to be written as 4.0 or 4e0.
type gltfUint uint32

// UnmarshalJSON implements [json.Unmarshaler].
func (n *gltfUint) UnmarshalJSON(text []byte) error {
	x, err := strconv.ParseFloat(string(text), 64)
	*n = gltfUint(x)
	isUint := err == nil && float64(*n) == x // false for a fraction, a negative number, or one that overflows
	if !isUint && string(text) != "null" {
		return fmt.Errorf("%.20s is not an index or a count", text)
	}
	return nil
}

// lookup returns an element of a list. For a missing one it records an error, and returns a zero value.
func lookup[T any](g *gltf, list []T, i gltfUint) *T {
	if int(i) >= len(list) {
		g.err = cmp.Or(g.err, fmt.Errorf("there is no mesh, skin, joint, accessor or buffer view %d", i))
		return new(T)
	}
	return &list[i]
}

// gltfArray locates numbers in a buffer view.
type gltfArray struct {
	BufferView                *gltfUint
	ByteOffset, ComponentType gltfUint
}

// gltfAccessor describes a typed array, such as vertex positions. Sparse, if present, overrides some of its elements.
type gltfAccessor struct {
	gltfArray
	Count      gltfUint
	Normalized bool
	Min, Max   []float64
	Sparse     struct {
		Count           gltfUint
		Indices, Values gltfArray
	}
}

// components has the size in bytes, the value that stands for 1 when normalised, and the decoder of each component
// type. The keys are OpenGL's codes for int8, uint8, int16, uint16, uint32 and float32.
var components = map[gltfUint]struct {
	size   int
	unit   float64
	decode func([]byte) float64
}{
	5120: {1, 127, func(b []byte) float64 { return float64(int8(b[0])) }},
	5121: {1, 255, func(b []byte) float64 { return float64(b[0]) }},
	5122: {2, 32767, func(b []byte) float64 { return float64(int16(binary.LittleEndian.Uint16(b))) }},
	5123: {2, 65535, func(b []byte) float64 { return float64(binary.LittleEndian.Uint16(b)) }},
	5125: {4, 1, func(b []byte) float64 { return float64(binary.LittleEndian.Uint32(b)) }},
	5126: {4, 1, func(b []byte) float64 { return float64(math.Float32frombits(binary.LittleEndian.Uint32(b))) }},
}

// unit returns the stored value that stands for 1.
func (a *gltfAccessor) unit() float64 {
	if a.Normalized {
		return components[a.ComponentType].unit
	}
	return 1
}

// element holds the components of a scalar, vector or matrix. The largest is a 4×4 matrix.
type element = [16]float64

// elementFunc returns element i of an accessor.
type elementFunc func(i int) element

// array returns a reader for count elements of width components each, which it divides by unit. It returns nil if no
// buffer holds them uncompressed, or after an error.
func (g *gltf) array(location gltfArray, count gltfUint, width int, unit float64) elementFunc {
	if location.BufferView == nil {
		return nil
	}

	view := lookup(g, g.BufferViews, *location.BufferView)
	component := components[location.ComponentType]

	// stride is the distance between elements in bytes. Without a ByteStride they are adjacent. Its bound of 64 KiB,
	// far above what glTF allows, keeps end from overflowing. An unknown component type has the size 0.
	stride := max(int(view.ByteStride), width*component.size)
	end := int(location.ByteOffset) + int(count-1)*stride + width*component.size
	if count == 0 || component.size == 0 || stride > 1<<16 || end > int(view.ByteLength) {
		g.err = cmp.Or(g.err, errors.New("an accessor lies outside its buffer view, or has no elements or valid type"))
	}
	if g.err != nil || g.data[view.Buffer] == nil {
		return nil
	}

	data := g.data[view.Buffer][view.ByteOffset+location.ByteOffset:]
	return func(i int) (e element) {
		for k := range width {
			e[k] = component.decode(data[i*stride+k*component.size:]) / unit
		}
		return e
	}
}

// read returns the values of an accessor, or nil if there is none or an extension has compressed it.
func (g *gltf) read(index *gltfUint, width int) elementFunc {
	if index == nil {
		return nil
	}

	accessor := lookup(g, g.Accessors, *index)
	dense := g.array(accessor.gltfArray, accessor.Count, width, accessor.unit())

	// A sparse accessor lists the indices of the elements that it overrides, and their values.
	overrides := accessor.Sparse
	overrides.Values.ComponentType = accessor.ComponentType
	indices := g.array(overrides.Indices, overrides.Count, 1, 1) // scalars, not normalised
	values := g.array(overrides.Values, overrides.Count, width, accessor.unit())

	// Give up if a part that the accessor declares, dense or sparse, cannot be read, or if it declares neither.
	needsDense := accessor.BufferView != nil || overrides.Count == 0
	lacksSparse := overrides.Count > 0 && (indices == nil || values == nil)
	if (needsDense && dense == nil) || lacksSparse {
		return nil
	}

	return func(i int) (e element) {
		// The indices of a sparse accessor ascend. Without a buffer view, its other elements are zero.
		k, found := sort.Find(int(overrides.Count), func(k int) int { return i - int(indices(k)[0]) })
		switch {
		case i < 0 || i >= int(accessor.Count):
			g.err = fmt.Errorf("there is no vertex or element %d", i)
		case found:
			e = values(k)
		case dense != nil:
			e = dense(i)
		}
		return e
	}
}
