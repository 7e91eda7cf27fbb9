package inspect

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"
)

// gltf is the part of a glTF 2.0 document that locates its geometry and its other files.
type gltf struct {
	Asset   struct{ Version string }
	Scene   uint
	Scenes  []struct{ Nodes []uint }
	Nodes   []gltfNode
	Meshes  []struct{ Primitives []gltfPrimitive }
	Images  []struct{ URI string }
	Buffers []struct {
		URI        string
		ByteLength uint32
		Extensions map[string]json.RawMessage
	}
	BufferViews []struct{ Buffer, ByteOffset, ByteLength, ByteStride uint32 }
	Accessors   []gltfAccessor

	// data holds the bytes of each buffer; nil for one that an extension fills.
	data    [][]byte
	visited []bool
	mesh    mesh
}

type gltfNode struct {
	Children    []uint
	Mesh        *uint
	Matrix      *transform
	Translation vector
	Rotation    *[4]float64
	Scale       *vector
}

type gltfPrimitive struct {
	Attributes map[string]uint
	Indices    *uint
	Mode       *int
}

type gltfAccessor struct {
	BufferView        *uint
	ByteOffset, Count uint32
	ComponentType     int
	Normalized        bool
	Min, Max          []float64
}

// The component types of accessors.
const (
	signedByte, unsignedByte, signedShort, unsignedShort, unsignedInt, float = 5120, 5121, 5122, 5123, 5125, 5126
)

func openGLTF(f *file) error {
	text, err := readAll(f.in)
	var embedded []byte
	if err == nil && (f.Format == "glb" || bytes.HasPrefix(text, []byte("glTF"))) {
		text, embedded, err = splitGLB(text)
	}
	if err != nil {
		return err
	}
	var g gltf
	if err := json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), &g); err != nil {
		return err
	}
	if !strings.HasPrefix(g.Asset.Version, "2.") {
		return fmt.Errorf("its version is %.20q, not 2.0", g.Asset.Version)
	}
	for _, picture := range g.Images {
		if picture.URI != "" && !strings.HasPrefix(picture.URI, "data:") {
			if _, err := f.referByURI(picture.URI); err != nil {
				return err
			}
		}
	}
	if err := g.loadBuffers(f, embedded); err != nil {
		return err
	}
	g.visited = make([]bool, len(g.Nodes))
	if g.Scene >= uint(len(g.Scenes)) {
		return errors.New("it has no scene")
	}
	for _, root := range g.Scenes[g.Scene].Nodes {
		if err := g.visit(root, transform{0: 1, 5: 1, 10: 1, 15: 1}, 0); err != nil {
			return err
		}
	}
	if m := &g.mesh; m.triangles > 0 && int64(len(m.drawn)) == m.triangles {
		m.points = 0 // a rotated bounding box is larger than its vertices need
		for _, t := range m.drawn {
			m.include(t[0])
			m.include(t[1])
			m.include(t[2])
		}
	}
	return g.mesh.report(f)
}

// splitGLB returns the JSON chunk of a GLB file, and its binary chunk if it has one.
func splitGLB(b []byte) (text, embedded []byte, err error) {
	if len(b) < 20 || string(b[:4]) != "glTF" || string(b[16:20]) != "JSON" {
		return nil, nil, errors.New("it lacks the format's signature")
	}
	for rest := b[12:]; len(rest) >= 8; {
		size := int64(binary.LittleEndian.Uint32(rest))
		if size > int64(len(rest)-8) || int64(binary.LittleEndian.Uint32(b[8:])) > int64(len(b)) {
			return nil, nil, errors.New("it is cut short")
		}
		if text == nil {
			text = rest[8 : 8+size]
		} else if string(rest[4:8]) == "BIN\x00" {
			embedded = rest[8 : 8+size]
		}
		rest = rest[8+size:]
	}
	return text, embedded, nil
}

func (f *file) referByURI(uri string) (string, error) {
	if plain, err := url.PathUnescape(uri); err == nil {
		uri = plain
	}
	return f.refer(f.name, uri)
}

func (g *gltf) loadBuffers(f *file, embedded []byte) (err error) {
	g.data = make([][]byte, len(g.Buffers))
	total := 0
	for i, buffer := range g.Buffers {
		switch _, encoded, _ := strings.Cut(buffer.URI, ";base64,"); {
		case strings.HasPrefix(buffer.URI, "data:"):
			g.data[i], err = base64.StdEncoding.DecodeString(encoded)
		case buffer.URI != "":
			g.data[i], err = f.readReferred(buffer.URI)
		case i == 0 && embedded != nil:
			g.data[i] = embedded
		case len(buffer.Extensions) > 0:
			continue
		}
		if err != nil {
			return err
		}
		if len(g.data[i]) < int(buffer.ByteLength) {
			return fmt.Errorf("buffer %d has %d of its %d bytes", i, len(g.data[i]), buffer.ByteLength)
		}
		if total += len(g.data[i]); total > maxRead {
			return fmt.Errorf("its buffers have more than %d MiB", maxRead>>20)
		}
	}
	for i, view := range g.BufferViews {
		if int(view.Buffer) >= len(g.Buffers) || uint64(view.ByteOffset)+uint64(view.ByteLength) > uint64(g.Buffers[view.Buffer].ByteLength) {
			return fmt.Errorf("buffer view %d lies outside its buffer", i)
		}
	}
	return nil
}

func (f *file) readReferred(uri string) ([]byte, error) {
	name, err := f.referByURI(uri)
	if err != nil {
		return nil, err
	}
	in, err := f.folder.Open(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return readAll(in)
}

// visit adds the geometry of a node and its descendants.
func (g *gltf) visit(i uint, parent transform, depth int) error {
	if i >= uint(len(g.Nodes)) || g.visited[i] || depth > 1000 {
		return fmt.Errorf("node %d is missing, or the nodes are no tree", i)
	}
	g.visited[i] = true
	node := &g.Nodes[i]
	placed := parent.times(node.transform())
	if node.Mesh != nil {
		if *node.Mesh >= uint(len(g.Meshes)) {
			return fmt.Errorf("there is no mesh %d", *node.Mesh)
		}
		for _, p := range g.Meshes[*node.Mesh].Primitives {
			if err := g.primitive(p, &placed); err != nil {
				return fmt.Errorf("mesh %d: %w", *node.Mesh, err)
			}
		}
	}
	for _, child := range node.Children {
		if err := g.visit(child, placed, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// primitive adds a primitive's bounding box, and its triangles unless they are compressed.
func (g *gltf) primitive(p gltfPrimitive, placed *transform) error {
	at, ok := p.Attributes["POSITION"]
	if !ok {
		return nil
	}
	if n := uint(len(g.Accessors)); at >= n || p.Indices != nil && *p.Indices >= n || len(g.Accessors[at].Min) != 3 || len(g.Accessors[at].Max) != 3 {
		return errors.New("an accessor is missing, or its positions have no bounds")
	}
	positions, corners := &g.Accessors[at], &g.Accessors[at]
	unit := 1.0
	if positions.Normalized {
		unit = map[int]float64{signedByte: 127, unsignedByte: 255, signedShort: 32767, unsignedShort: 65535}[positions.ComponentType]
	}
	for corner := range 8 {
		var v vector
		for axis := range v {
			v[axis] = [][]float64{positions.Min, positions.Max}[corner>>axis&1][axis] / unit
		}
		g.mesh.include(placed.apply(v))
	}
	if p.Indices != nil {
		corners = &g.Accessors[*p.Indices]
	}
	if p.Mode != nil && *p.Mode != 4 { // not a list of triangles
		return nil
	}
	if g.mesh.triangles += int64(corners.Count / 3); g.mesh.triangles > maxDrawn || positions.ComponentType != float {
		return nil
	}
	position, err := g.elements(positions, 12)
	if err != nil || position == nil {
		return err
	}
	var index func(uint32) []byte
	if p.Indices != nil {
		if index, err = g.elements(corners, map[int]uint32{unsignedByte: 1, unsignedShort: 2, unsignedInt: 4}[corners.ComponentType]); err != nil || index == nil {
			return err
		}
	}
	var t [3]vector
	for k := range corners.Count {
		i := k
		if index != nil {
			var number [4]byte
			copy(number[:], index(k))
			i = binary.LittleEndian.Uint32(number[:])
		}
		if i >= positions.Count {
			return fmt.Errorf("there is no vertex %d", i)
		}
		for axis := range t[k%3] {
			t[k%3][axis] = float64(math.Float32frombits(binary.LittleEndian.Uint32(position(i)[4*axis:])))
		}
		if t[k%3] = placed.apply(t[k%3]); k%3 == 2 {
			g.mesh.drawn = append(g.mesh.drawn, t)
		}
	}
	return nil
}

// elements returns a function that gives the bytes of each element of an accessor, or nil if an extension stores them.
func (g *gltf) elements(a *gltfAccessor, size uint32) (func(i uint32) []byte, error) {
	if a.BufferView == nil {
		return nil, nil
	}
	if *a.BufferView >= uint(len(g.BufferViews)) || a.Count == 0 || size == 0 {
		return nil, errors.New("an accessor has no buffer view, elements or valid type")
	}
	view := g.BufferViews[*a.BufferView]
	stride := uint64(max(view.ByteStride, size))
	if uint64(a.ByteOffset)+uint64(a.Count-1)*stride+uint64(size) > uint64(view.ByteLength) {
		return nil, errors.New("an accessor lies outside its buffer view")
	}
	if g.data[view.Buffer] == nil {
		return nil, nil
	}
	data := g.data[view.Buffer][view.ByteOffset+a.ByteOffset:]
	return func(i uint32) []byte { return data[uint64(i)*stride:][:size] }, nil
}
