package export

import (
	"bytes"
	"encoding/json"
	"errors"
	"image"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/loop/space"
)

// newRenamedServer has a sample of each class. The space has numbered bolt and nut, and has renamed nut twice.
func newRenamedServer(t *testing.T) *fakeServer {
	t.Helper()
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8))); err != nil {
		t.Fatal(err)
	}
	classes := []string{"bolt", "nut", "hexnut", "anchor"}
	s := newFakeServer(t, len(classes), len(classes), 1)
	for i, class := range classes {
		s.replace(t, &s.rows[i], []loop.Member{
			{Ext: "boxes.json", Bytes: []byte(`[{"class": "` + class + `", "box": [1, 1, 4, 4]}]`)},
			{Ext: "class.txt", Bytes: []byte(class)},
			{Ext: "image.png", Bytes: picture.Bytes()},
		})
	}
	s.list()
	s.header.Factors = append(s.header.Factors, api.RowFactor{Name: "class", Kind: space.Categorical})
	s.header.Renamed = map[string]map[string]string{"class": {"nut": "anchor", "hexnut": "anchor"}, "light": {"bolt": "day"}}

	numbered := []loop.ObjectClass{{Name: "bolt"}, {Name: "nut"}}
	s.Config.Handler.(*http.ServeMux).HandleFunc("POST /v1/spaces/lab/classes", func(w http.ResponseWriter, r *http.Request) {
		var added api.Classes
		_ = json.NewDecoder(r.Body).Decode(&added)
		numbered, _ = loop.WithClasses(numbered, added.Classes)
		_ = json.NewEncoder(w).Encode(api.Classes{Classes: numbered})
	})
	return s
}

func TestAnExportHasARenamedClassOnce(t *testing.T) {
	s := newRenamedServer(t)
	options := func(format string) Options { return Options{Dir: newDir(t), Format: format, ShardBytes: 1 << 20} }
	folders := options(imageFolder)
	boxes := options("yolo")
	for _, o := range []Options{folders, boxes} {
		if _, err := s.export(t, o); err != nil {
			t.Fatal(err)
		}
	}

	if got := subfolders(folders.Dir); !slices.Equal(got, []string{"anchor", "bolt"}) {
		t.Errorf("the folders are %q", got)
	}
	names, _ := os.ReadFile(filepath.Join(boxes.Dir, "data.yaml"))
	if !bytes.Contains(names, []byte("anchor")) || bytes.Contains(names, []byte("nut")) {
		t.Errorf("data.yaml has:\n%s", names)
	}
	for _, row := range s.rows[1:] {
		if label, _ := os.ReadFile(filepath.Join(boxes.Dir, "labels", row.Key+".txt")); !strings.HasPrefix(string(label), "1 ") {
			t.Errorf("the renamed class has not kept its number: %q", label)
		}
	}

	s.header.Renamed["class"]["bolt"] = "screw"
	if _, err := s.export(t, boxes); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("an export was continued with other names: %v", err)
	}
}

func TestALastingFolderFollowsARenaming(t *testing.T) {
	s := newRenamedServer(t)
	dir := newDir(t)
	for _, renamed := range []map[string]string{nil, s.header.Renamed["class"]} {
		f := &Folder{Dir: dir, Format: imageFolder, IsLasting: true, Renamed: renamed, Warn: func(string) {}}
		if err := f.Update(t.Context(), api.New(s.URL), "loop@2", Progress{Note: t.Logf}); err != nil {
			t.Fatal(err)
		}
	}

	moved, _ := os.ReadDir(filepath.Join(dir, "anchor"))
	if got := subfolders(dir); !slices.Equal(got, []string{"anchor", "bolt"}) || len(moved) != 3 {
		t.Errorf("the folders are %q, and anchor has %d files", got, len(moved))
	}
}
