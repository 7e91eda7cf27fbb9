package inspect

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/image/font/gofont/goregular"
)

func little(values ...any) (b []byte) {
	for _, v := range values {
		if text, ok := v.(string); ok {
			v = []byte(text)
		}
		b, _ = binary.Append(b, binary.LittleEndian, v)
	}
	return b
}

// triangle is a glTF document whose nodes scale a triangle of 1 m to 6 m. Its buffer has uri, unless that is empty.
func triangle(uri, more string) string {
	return fmt.Sprintf(`{"asset":{"version":"2.0"},"scenes":[{"nodes":[0]}],"nodes":[{"scale":[2,2,2],"children":[1]},{"mesh":0,"scale":[3,1,1],"rotation":[0,0,0.70710678,0.70710678]}],
"meshes":[{"primitives":[{"attributes":{"POSITION":0}}]}],"accessors":[{"bufferView":0,"componentType":5126,"count":3,"min":[0,0,0],"max":[1,1,0]}],
"bufferViews":[{"byteLength":36}],"buffers":[{"byteLength":36,"uri":%q}]%s}`, uri, more)
}

var vertices = string(little([]float32{0, 0, 0, 1, 0, 0, 0, 1, 0}))

func glb(document string) string {
	return string(little("glTF", uint32(2), uint32(28+len(document)+36), uint32(len(document)), "JSON", document, uint32(36), "BIN\x00", vertices))
}

func picture() string {
	var b bytes.Buffer
	_ = png.Encode(&b, image.NewGray(image.Rect(0, 0, 300, 20)))
	return b.String()
}

// intact holds a file of each format that is decoded, and what is expected of it.
var intact = map[string]struct{ content, want string }{
	"a.glb":         {glb(triangle("", "")), "model map[extent:6 triangles:1] [] true"},
	"a.gltf":        {triangle("data/a%20b.bin", `,"images":[{"uri":"wood.png"}]`), "model map[extent:6 triangles:1] [data/a b.bin wood.png] true"},
	"a.OBJ":         {"mtllib data/look.mtl\r\nv 0 0 0\nv 2 0 0\nv 2 1 0\nv 0 1 0\nf 1/1 2/1 -2 -1\n", "model map[extent:2 triangles:2] [data/look.mtl wood.png] true"},
	"a.hdr":         {"#?RADIANCE\nFORMAT=32-bit_rle_rgbe\n\n-Y 1 +X 8\n\x02\x02\x00\x08\x88\x80\x88\x80\x88\x80\x88\x81", "environment map[height:1 luminance:1 width:8] [] true"},
	"a.png":         {picture(), "image map[height:20 width:300] [] true"},
	"a.ttf":         {string(goregular.TTF), "font map[family:Go glyphs:"},
	"a.wav":         {string(little("RIFF", uint32(40), "WAVEfmt ", uint32(16), uint16(1), uint16(1), uint32(8), uint32(16), uint16(2), uint16(16), "data", uint32(4), "\x00\x01\x02\x03")), "audio map[channels:1 sample_rate:8 seconds:0.25] [] false"},
	"a.md":          {"<p>two words</p>", "text map[words:2] [] false"},
	"a.safetensors": {string(little(uint64(42), `{"w":{"shape":[2,3],"data_offsets":[0,6]}}`, "123456")), "checkpoint map[parameters:6] [] false"},
}

// folder puts a file into a folder with files that it may refer to.
func folder(name, content string) (fstest.MapFS, string) {
	return fstest.MapFS{name: {Data: []byte(content)}, "data/a b.bin": {Data: []byte(vertices)}, "wood.png": {},
		"data/look.mtl": {Data: []byte(`map_Kd -s 1 1 1 -clamp on ..\wood.png`)}, "out.mtl": {Data: []byte("bump ../wood.png")}}, name
}

func TestFormats(t *testing.T) {
	for name, x := range intact {
		r, err := Open(folder(name, x.content))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := fmt.Sprintf("%s %v %v %t", r.Kind, r.Attributes, r.References, r.Thumbnail != nil); !strings.HasPrefix(got, x.want) {
			t.Errorf("%s: %s, want %s", name, got, x.want)
		}
		if _, err := Open(folder(name, x.content[:len(x.content)*3/5])); err == nil && name != "a.md" && name != "a.OBJ" {
			t.Errorf("%s opens although it is cut short", name)
		}
	}
}

func TestBadFiles(t *testing.T) {
	for _, x := range []struct{ name, content, want string }{
		{"a.glb", glb(triangle("../secret.bin", "")), "outside the imported folder"},
		{"a.glb", glb(triangle("%2e%2e/secret.bin", "")), "outside the imported folder"},
		{"a.glb", glb(triangle("", `,"images":[{"uri":"/secret.bin"}]`)), "outside the imported folder"},
		{"a.glb", glb(triangle("", `,"images":[{"uri":"https://assets.example/a.png"}]`)), "outside the imported folder"},
		{"a.gltf", triangle("gone.bin", ""), "missing"},
		{"a.glb", glb(strings.Replace(triangle("", ""), `"children":[1]`, `"children":[0]`, 1)), "no tree"},
		{"a.glb", glb(strings.Replace(triangle("", ""), `"count":3`, `"count":300`, 1)), "outside its buffer"},
		{"a.obj", "mtllib out.mtl\nv 0 0 0", "outside the imported folder"},
		{"a.obj", "v 0 0 0\nf 1 2 3", "no vertex"},
		{"a.obj", "v 0 0 0\nv nan 0 0", "not finite"},
		{"a.hdr", "#?RADIANCE\n\n-Y 60000 +X 60000\n", "pixels"},
		{"a.glb", "<!DOCTYPE html><title>Sign in</title>", "web page"},
		{"a.safetensors", "version https://git-lfs.github.com/spec/v1\n", "git lfs pull"},
		{"a.txt", "caf\xe9", "UTF-8"},
		{"a.exr", "no picture", "signature"},
		{"a.png", "", "empty"},
	} {
		if _, err := Open(folder(x.name, x.content)); err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%s, %.60q: %v, want %q", x.name, x.content, err, x.want)
		}
	}
}

func FuzzOpen(f *testing.F) {
	for name, x := range intact {
		f.Add(extension(name), x.content)
	}

	f.Fuzz(func(t *testing.T, ext, content string) {
		if _, known := formats[ext]; !known {
			return
		}
		if _, err := Open(folder("a."+ext, content)); err != nil && strings.Contains(err.Error(), "runtime error") {
			t.Error(err)
		}
	})
}

func TestATexturesNameMayBeginWithANumber(t *testing.T) {
	for _, options := range []string{"-s 1 1 1", "-o 0.5 0.5 0 -s 2 2 2"} {
		if got := leadingOptions.FindString(options + " 01 wood.png"); got != options+" " {
			t.Errorf("the options of %q are %q", options+" 01 wood.png", got)
		}
	}
}
