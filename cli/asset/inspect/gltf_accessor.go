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

// gltfUint is an index, a count or an offset. glTF allows it to be written as 4.0 or 4e0.
type gltfUint uint32

// UnmarshalJSON implements [json.Unmarshaler].
func (n *gltfUint) UnmarshalJSON(text []byte) error {
	x, err := strconv.ParseFloat(string(text), 64)
	*n = gltfUint(x)
	if (err != nil || float64(*n) != x) && string(text) != "null" {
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

// components has the size, the value that stands for 1 when normalised, and the decoder of each component type.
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

// element holds the components of a scalar, vector or matrix. An elementFunc returns element i of an accessor.
type element = [16]float64

type elementFunc func(i int) element

// array returns count elements of width components each, or nil if no buffer holds them uncompressed.
func (g *gltf) array(a gltfArray, count gltfUint, width int, unit float64) elementFunc {
	if a.BufferView == nil {
		return nil
	}

	view := lookup(g, g.BufferViews, *a.BufferView)
	c := components[a.ComponentType]
	stride := max(int(view.ByteStride), width*c.size)
	if count == 0 || c.size == 0 || stride > 1<<16 ||
		int(a.ByteOffset)+int(count-1)*stride+width*c.size > int(view.ByteLength) {
		g.err = cmp.Or(g.err, errors.New("an accessor lies outside its buffer view, or has no elements or valid type"))
	}
	if g.err != nil || g.data[view.Buffer] == nil {
		return nil
	}

	data := g.data[view.Buffer][view.ByteOffset+a.ByteOffset:]
	return func(i int) (e element) {
		for k := range width {
			e[k] = c.decode(data[i*stride+k*c.size:]) / unit
		}
		return e
	}
}

// read returns the values of an accessor, or nil if there is none or an extension has compressed it.
func (g *gltf) read(index *gltfUint, width int) elementFunc {
	if index == nil {
		return nil
	}

	a := lookup(g, g.Accessors, *index)
	dense := g.array(a.gltfArray, a.Count, width, a.unit())
	s := a.Sparse
	s.Values.ComponentType = a.ComponentType
	indices := g.array(s.Indices, s.Count, 1, 1)
	sparse := g.array(s.Values, s.Count, width, a.unit())

	// Give up if a part that the accessor declares, dense or sparse, cannot be read, or if it declares neither.
	if (dense == nil && (a.BufferView != nil || s.Count == 0)) || (s.Count > 0 && (indices == nil || sparse == nil)) {
		return nil
	}

	return func(i int) (e element) {
		// The indices of a sparse accessor ascend. Without a buffer view, its other elements are zero.
		k, found := sort.Find(int(s.Count), func(k int) int { return i - int(indices(k)[0]) })
		switch {
		case i < 0 || i >= int(a.Count):
			g.err = fmt.Errorf("there is no vertex or element %d", i)
		case found:
			e = sparse(k)
		case dense != nil:
			e = dense(i)
		}
		return e
	}
}
