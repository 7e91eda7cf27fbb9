package importer

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/dataset/files/asset/source"
	"hone/loop"
)

// server keeps the lists of the batches that it receives, and offers a file to download.
type server struct {
	mu        sync.Mutex
	assets    map[string]loop.Asset
	downloads int
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch r.URL.Path {
	case "/v1/sql":
		for _, a := range s.assets {
			_ = json.NewEncoder(w).Encode(a)
		}
	case "/files/far.txt":
		s.downloads++
		fmt.Fprint(w, "from afar")
	case "/v1/assets":
		var assets []loop.Asset
		batch := tar.NewReader(r.Body)
		_, _ = batch.Next()
		_ = json.NewDecoder(batch).Decode(&assets)
		for _, a := range assets {
			s.assets[a.Name] = a
		}
		fallthrough
	default:
		fmt.Fprint(w, "{}")
	}
}

func TestGatesAndRepetition(t *testing.T) {
	var prose strings.Builder
	for i := range 200 {
		fmt.Fprint(&prose, "word", i*i, " ")
	}

	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "private.txt")
	for name, content := range map[string]string{
		"chair.obj": "mtllib chair.mtl\nv 0 0 0\nv 1 0 0", "chair.mtl": "map_Kd wood.png", "wood.png": "a part of the chair", "millimetres.obj": "v 0 0 0\nv 1800 0 0",
		"broken.png": "no image", "a.txt": prose.String(), "b.txt": prose.String(), "c.txt": prose.String() + "end", outside: "not in the folder",
	} {
		if name != outside {
			name = filepath.Join(dir, name)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	linked := os.Symlink(outside, filepath.Join(dir, "link.txt"))
	items, _, err := source.Folder(dir, os.DirFS(dir), false)
	if err := errors.Join(linked, err); err != nil {
		t.Fatal(err)
	}

	s := &server{assets: map[string]loop.Asset{}}
	listening := httptest.NewServer(s)
	defer listening.Close()

	for i := range items {
		items[i].Declared.License = "cc0-1.0"
	}

	for name, licence := range map[string]string{"far": "CC0-1.0", "unlicensed": "", "restricted": "CC-BY-NC-4.0"} {
		items = append(items, source.Row("", 1, map[string]string{"name": name, "url": listening.URL + "/files/far.txt", "license": licence}))
	}

	o := &Options{Client: api.New(listening.URL), Allowed: []string{"CC0*"}, MinExtent: 0.001, MaxExtent: 1000,
		Downloader: &source.Downloader{Client: listening.Client(), Dir: t.TempDir(), MaxBytes: 100, Timeout: time.Minute, Stall: time.Minute}}
	rejected := map[string]string{"millimetres": GateScale, "broken": GateOpens, "link": GateOpens, "b": GateDuplicate, "c": GateDuplicate, "unlicensed": GateLicense, "restricted": GateLicense}
	run := func(imported, replaced, unchanged int) {
		t.Helper()
		r, err := Import(t.Context(), items, o)
		gates := map[string]string{}
		for _, x := range r.Rejected {
			gates[x.Name] = x.Gate
		}
		if err != nil || r.Imported != imported || r.Replaced != replaced || r.Unchanged != unchanged || !maps.Equal(gates, rejected) {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	run(3, 0, 0)
	if chair := s.assets["chair"]; !slices.Equal(slices.Sorted(maps.Keys(s.assets)), []string{"a", "chair", "far"}) || chair.Files != 3 || chair.License != "CC0-1.0" {
		t.Errorf("the catalogue has %+v", s.assets)
	}

	run(0, 0, 3)
	if left, _ := os.ReadDir(o.Downloader.Dir); s.downloads != 1 || len(left) > 0 {
		t.Errorf("%d downloads of one file, which left %v", s.downloads, left)
	}
	o.Defaults.Attribution = "the studio"
	run(3, 3, 0)
}

func TestAVariantWithoutADecoderIsImportedWithANote(t *testing.T) {
	dir := t.TempDir()
	const arithmeticJPEG = "\xff\xd8\xff\xc9\x00\x0b\x08\x00\x01\x00\x01\x01\x01\x11\x00\xff\xd9"
	if err := os.WriteFile(filepath.Join(dir, "scan.jpg"), []byte(arithmeticJPEG), 0o600); err != nil {
		t.Fatal(err)
	}

	listening := httptest.NewServer(&server{assets: map[string]loop.Asset{}})
	defer listening.Close()

	item := source.Row(dir, 1, map[string]string{"path": "scan.jpg", "license": "MIT"})
	r, err := Import(t.Context(), []source.Item{item}, &Options{Client: api.New(listening.URL)})
	if err != nil || r.Imported != 1 || len(r.Notes) != 1 || !strings.HasPrefix(r.Notes[0], "scan: it is a variant") {
		t.Errorf("%+v, %v", r, err)
	}
}
