package importer

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/dataset/files/asset/source"
	"hone/gpuworker/assetcache"
	"hone/loop"
)

const triangle = "v 0 0 0\nv 1 0 0\nv 0 1 0\nf 1 2 3\n"

func writeFolder(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o750), os.WriteFile(name, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func newImporter() *importer {
	return &importer{
		options:      &Options{Defaults: loop.Asset{License: "MIT"}, MaxExtent: 10},
		nameByDigest: map[loop.Digest]string{},
		withdrawn:    map[loop.Digest]bool{},
	}
}

func (x *importer) openPath(t *testing.T, dir, name string) *candidate {
	t.Helper()
	return x.open(t.Context(), source.Row(dir, 1, map[string]string{"path": name}))
}

// onWorker imports a model, and returns the path that a generator gets.
func onWorker(t *testing.T, dir, name string) string {
	t.Helper()
	c := newImporter().openPath(t, dir, name)
	if c.gate != "" {
		t.Fatal(c.reason)
	}

	kept, err := assetcache.Open(t.TempDir(), 1<<20, func(_ context.Context, _ loop.Digest, _ int64, to io.Writer) error { return c.writeContent(to) })
	if err != nil {
		t.Fatal(err)
	}
	local, release, err := kept.Acquire(t.Context(), [][]loop.ListedAsset{{{Factor: "item", Asset: c.asset}}})
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(release)
	return local[0]["item"].Path
}

// beside reads a file by its reference from another, without resolving anything itself.
func beside(t *testing.T, file, reference string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Dir(file) + "/" + reference)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestTexturesAreWhereTheMaterialSays(t *testing.T) {
	for _, x := range []struct{ written, file, want string }{
		{"./wood.png # oak", "set/chair/wood.png", "./wood.png # oak"},
		{"../../shared/wood.png", "shared/wood.png", "../../shared/wood.png"},
		{"../chair/wood.png", "set/chair/wood.png", "wood.png"},
		{`-s 1 1 1 ..\Maps\WOOD.PNG`, "set/maps/Wood.png", "-s 1 1 1 ../maps/Wood.png"},
		{"ch\u00eane.png", "set/chair/che\u0302ne.png", "che\u0302ne.png"},
		{"ch\xeane.png", "set/chair/ch\u00eane.png", "ch\u00eane.png"},
		{`"../old wood.png"`, "set/old wood.png", "../old wood.png"},
		{"Material #25.png", "set/chair/Material #25.png", "Material #25.png"},
		{"wood -old 2.png -bm 0.5 # worn", "set/chair/wood -old 2.png", "-bm 0.5 wood -old 2.png"},
		{`D:\Work\wood.png`, "set/chair/wood.png", "wood.png"},
		{`\\server\set\maps\wood.png`, "set/maps/wood.png", "../maps/wood.png"},
		{"file:///Users/ann/maps/wood.png", "set/chair/maps/wood.png", "maps/wood.png"},
	} {
		t.Run(x.written, func(t *testing.T) {
			model := onWorker(t, writeFolder(t, map[string]string{"set/chair/chair.obj": "o chair\nmtllib .\\LOOK.mtl\n" + triangle,
				"set/chair/look.mtl": "newmtl a\\b\r\nmap_Kd " + x.written + "\r\nmap_aat on\r\n", x.file: "the texture"}), `set\chair\chair.obj`)
			if got := beside(t, model, "chair.obj") + beside(t, model, "look.mtl"); got != "o chair\nmtllib look.mtl\n"+triangle+"newmtl a\\b\r\nmap_Kd "+x.want+"\r\nmap_aat on\r\n" {
				t.Errorf("the worker has %q", got)
			}
			beside(t, model, strings.NewReplacer("-s 1 1 1 ", "", "-bm 0.5 ", "", " # oak", "").Replace(x.want))
		})
	}
}

func glb(image string) string {
	text := `{"asset":{"version":"2.0"},"scenes":[{"nodes":[0]}],"nodes":[{"mesh":0}],"meshes":[{"primitives":[{"attributes":{"POSITION":0}}]}],
"accessors":[{"count":3,"min":[0,0,0],"max":[1,1,0]}],"images":[{"uri":"` + image + `"}]}`
	text += strings.Repeat(" ", -len(text)&3)
	head, _ := binary.Append([]byte("glTF"), binary.LittleEndian, []uint32{2, uint32(32 + len(text)), uint32(len(text))})
	return string(head) + "JSON" + text + "\x04\x00\x00\x00BIN\x00data"
}

func TestImagesAreWhereTheGLBSays(t *testing.T) {
	for written, x := range map[string][2]string{
		`..\\Maps\\\u00c9 1.png`: {"maps/\u00e9 1.png", "../maps/%C3%A9%201.png"},
		"100%25.png":             {"models/100%25.png", "100%2525.png"},
		"../maps/a%20b.png":      {"maps/a b.png", "../maps/a%20b.png"},
	} {
		model := onWorker(t, writeFolder(t, map[string]string{"models/a.glb": glb(written), x[0]: "the texture"}), "models/a.glb")
		path, _ := url.PathUnescape(x[1])
		if got := beside(t, model, "a.glb"); got != glb(x[1]) || beside(t, model, path) != "the texture" {
			t.Errorf("%s: the worker has %q", written, got)
		}
	}
}

func TestReferencesStayInTheImportedFolder(t *testing.T) {
	outer := writeFolder(t, map[string]string{"private.png": "private", "in/a.obj": "mtllib a.mtl\n" + triangle, "in/wood.png": "wood"})
	dir := filepath.Join(outer, "in")
	if err := errors.Join(os.Symlink("../private.png", filepath.Join(dir, "link.png")), os.Symlink("..", filepath.Join(dir, "up"))); err != nil {
		t.Fatal(err)
	}

	for _, reference := range []string{"../private.png", `..\PRIVATE.png`, "../in/wood.png", "link.png", "LINK.png", "up/private.png", `C:\..\private.png`, filepath.Join(outer, "private.png"), "gone.png"} {
		if err := os.WriteFile(filepath.Join(dir, "a.mtl"), []byte("bump "+reference+"\nmap_Kd wood.png"), 0o600); err != nil {
			t.Fatal(err)
		}
		// The files that were found remain parts of the model, rather than becoming assets.
		if c := newImporter().openPath(t, dir, "a.obj"); !strings.Contains(c.reason, "outside the imported folder") || !slices.Equal(c.references, []string{"a.mtl", "wood.png"}) {
			t.Errorf("%s: %q, with the parts %v", reference, c.reason, c.references)
		}
	}
}

func TestADirectoryHasItsModelsFiles(t *testing.T) {
	dir := writeFolder(t, map[string]string{"in/kit/parts/a.obj": `mtllib ..\A.mtl` + "\n" + triangle, "in/kit/a.mtl": "newmtl a",
		"in/kit/net.gguf": "GGUF", "in/open/a.obj": "mtllib ../kit/a.mtl\n" + triangle, "in/open/net.gguf": "GGUF"})
	if got := beside(t, onWorker(t, dir, "in/kit"), "kit/parts/a.obj"); got != "mtllib ../a.mtl\n"+triangle {
		t.Errorf("the worker has %q", got)
	}
	if c := newImporter().openPath(t, dir, "in/open"); c.gate != GateOpens {
		t.Error("a directory may refer to a file that it lacks")
	}
}

func TestStoredModelsKeepTheirDigests(t *testing.T) {
	for _, reference := range []string{"maps/wood.png", `maps\wood.png`} {
		files := map[string]string{"a.obj": "mtllib look.mtl\n" + triangle, "look.mtl": "map_Kd " + reference, "maps/wood.png": "wood"}
		var stored bytes.Buffer

		archive, inFolder := tar.NewWriter(&stored), map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(files)) {
			_ = archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name])), Mode: 0o644})
			fmt.Fprint(archive, files[name])
			inFolder["set/"+name] = files[name]
		}

		_ = archive.Close()
		want, dir := loop.Digest(sha256.Sum256(stored.Bytes())), writeFolder(t, inFolder)
		catalogued, withdrawn := newImporter(), newImporter()
		catalogued.nameByDigest[want], withdrawn.withdrawn[want] = "a", true
		for _, x := range []*importer{catalogued, withdrawn} {
			if a := x.openPath(t, dir, "set/a.obj").asset; a.Digest != want || a.File != "a.obj" {
				t.Errorf("%s: %+v", reference, a)
			}
		}
	}
}
