package inspect

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"hone/internal/lists"
	"hone/internal/usertext"
)

// gltf is the part of a glTF 2.0 document that locates its geometry and its other files.
//
// The document consists of lists whose elements refer to each other by index. A scene is a tree of nodes. A node may
// have a mesh, which consists of primitives (sets of triangles, lines or points), and a skin, whose joints are other
// nodes that deform the mesh. A primitive reads its vertices through accessors, which are typed arrays in buffer views,
// which in turn are byte ranges of buffers.
type gltf struct {
	Asset  struct{ Version string }
	Scene  gltfUint
	Scenes []struct{ Nodes []gltfUint }
	Nodes  []gltfNode
	Meshes []struct{ Primitives []gltfPrimitive }
	Skins  []struct {
		Joints              []gltfUint
		InverseBindMatrices *gltfUint
	}
	Images  []struct{ URI gltfURI }
	Buffers []struct {
		URI        gltfURI
		ByteLength gltfUint
		Extensions map[string]json.RawMessage
	}
	BufferViews []struct{ Buffer, ByteOffset, ByteLength, ByteStride gltfUint }
	Accessors   []gltfAccessor

	// data holds the bytes of each buffer; nil for one that an extension fills.
	data [][]byte
	// corrections holds pairs of JSON strings: a URI as it is written, and as it should be.
	corrections []string
	mesh        mesh
	// work counts the vertices and joints that have been transformed (see maxWork). err is the first error in the
	// geometry.
	work int
	err  error
}

// gltfURI is a decoded URI and the raw JSON that it was read from, by which a correction finds it in the document. raw
// is truncated at a length that no path reaches, because a data URI may hold a whole buffer.
type gltfURI struct{ text, raw string }

// UnmarshalJSON implements [json.Unmarshaler].
func (u *gltfURI) UnmarshalJSON(raw []byte) error {
	u.raw = string(lists.Head(raw, 1<<14))
	return json.Unmarshal(raw, &u.text)
}

type gltfNode struct {
	Children    []gltfUint
	Mesh, Skin  *gltfUint
	Matrix      *transform
	Translation vector
	Rotation    *[4]float64
	Scale       *vector
	Extensions  struct {
		Instancing struct{ Attributes map[string]*gltfUint } `json:"EXT_mesh_gpu_instancing"`
	}

	// world is the node's transform, combined with those of its ancestors. It is nil for a node outside the scene.
	world *transform
}

type gltfPrimitive struct {
	Attributes    map[string]*gltfUint
	Indices, Mode *gltfUint
}

// openGLTF checks a .gltf or .glb file, records the files that it refers to, and measures its geometry.
func openGLTF(f *file) error {
	text, err := readAll(f.in)
	var embedded []byte
	isGLB := f.Format == "glb" || bytes.HasPrefix(text, []byte("glTF"))
	if err == nil && isGLB {
		text, embedded, err = splitGLB(text)
	}
	if err != nil {
		return err
	}

	text, _ = usertext.Decode(text) // a name in another encoding does not change the geometry
	var g gltf
	if err := json.Unmarshal(text, &g); err != nil {
		return err
	}
	if !strings.HasPrefix(g.Asset.Version, "2.") {
		return fmt.Errorf("its version is %.20q, not 2.0", g.Asset.Version)
	}

	for _, img := range g.Images {
		if img.URI.text != "" && !strings.HasPrefix(img.URI.text, "data:") {
			g.addReference(f, img.URI)
		}
	}

	if err := g.loadBuffers(f, embedded); err != nil {
		return cmp.Or(f.referenceErr, err) // a missing file explains the failure best
	}

	if g.corrections != nil {
		f.Edits[f.name] = []Edit{g.correctURIs(text, isGLB, f.size)}
	}
	return g.measure(f)
}

// correctURIs returns the edit that replaces text, the file's whole JSON, with a copy that has the corrected URIs.
func (g *gltf) correctURIs(text []byte, isGLB bool, fileSize int64) Edit {
	oldLength := int64(len(text))
	corrected := strings.NewReplacer(g.corrections...).Replace(strings.TrimRight(string(text), " "))
	if !isGLB {
		return Edit{To: oldLength, Text: corrected}
	}

	// In a GLB file, the JSON starts at byte 20 (see splitGLB). The edit also covers the two lengths and the chunk type
	// before it, from byte 8.
	padding := -len(corrected) & 3 // up to a multiple of 4 bytes
	corrected += strings.Repeat(" ", padding)
	newLength := uint32(len(corrected))
	lengths := binary.LittleEndian.AppendUint32(nil, uint32(fileSize-oldLength)+newLength) // of the file
	lengths = binary.LittleEndian.AppendUint32(lengths, newLength)                         // of the JSON chunk
	return Edit{From: 8, To: 20 + oldLength, Text: string(lengths) + "JSON" + corrected}
}

// splitGLB returns the JSON chunk of a GLB file, and its binary chunk if it has one. The layout is:
//
//	header: "glTF", version, length of the file (4 bytes each)
//	chunks: length of the data, type ("JSON" or "BIN\x00"; 4 bytes each), data
func splitGLB(b []byte) (text, embedded []byte, err error) {
	if len(b) < 20 || string(b[:4]) != "glTF" || string(b[16:20]) != "JSON" {
		return nil, nil, errNoSignature
	}

	declaredFileSize := int64(binary.LittleEndian.Uint32(b[8:]))
	for rest := b[12:]; len(rest) >= 8; {
		size := int64(binary.LittleEndian.Uint32(rest))
		if size > int64(len(rest)-8) || declaredFileSize > int64(len(b)) {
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

// addReference records that the model refers to another file, and returns that file's path, or "" if it is missing.
func (g *gltf) addReference(f *file, uri gltfURI) string {
	// Some exporters do not escape a name's % signs, so take the URI literally if only that finds a file.
	reference, err := url.PathUnescape(uri.text)
	if err != nil || (f.locate(f.name, reference) == "" && f.locate(f.name, uri.text) != "") {
		reference = uri.text
	}

	// plain is the simplest relative path to the file. Correct any other URI to it, so that every program resolves it.
	name, plain := f.addReference(f.name, reference)
	if unescaped, _ := url.PathUnescape(uri.text); !isPlain(unescaped, plain) {
		g.corrections = append(g.corrections, uri.raw, `"`+(&url.URL{Path: plain}).String()+`"`)
	}
	return name
}

// loadBuffers fills g.data from data URIs, other files and the embedded binary chunk of a GLB file. It checks that all
// buffer views lie within their buffers.
func (g *gltf) loadBuffers(f *file, embedded []byte) (err error) {
	g.data = make([][]byte, len(g.Buffers))
	total := 0
	for i, buffer := range g.Buffers {
		switch {
		case strings.HasPrefix(buffer.URI.text, "data:"):
			_, encoded, _ := strings.Cut(buffer.URI.text, ";base64,")
			g.data[i], err = base64.StdEncoding.DecodeString(encoded)
		case buffer.URI.text != "":
			g.data[i], err = f.readReferenced(g.addReference(f, buffer.URI))
		case i == 0 && embedded != nil:
			g.data[i] = embedded
		case len(buffer.Extensions) > 0: // an extension fills it, for example with decompressed data
			continue
		}
		if err != nil {
			return err
		}
		if len(g.data[i]) < int(buffer.ByteLength) {
			return fmt.Errorf("buffer %d has %d of its %d bytes", i, len(g.data[i]), buffer.ByteLength)
		}
		total += len(g.data[i])
		if total > maxRead {
			return fmt.Errorf("its buffers have more than %d MiB", maxRead>>20)
		}
	}

	for i, view := range g.BufferViews {
		if int(view.Buffer) >= len(g.Buffers) ||
			uint64(view.ByteOffset)+uint64(view.ByteLength) > uint64(g.Buffers[view.Buffer].ByteLength) {
			return fmt.Errorf("buffer view %d lies outside its buffer", i)
		}
	}
	return nil
}

// readReferenced reads a file that f refers to, given its path in the imported folder.
func (f *file) readReferenced(name string) ([]byte, error) {
	in, err := f.folder.Open(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return readAll(in)
}
