package export

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hone/api"
	"hone/dataset/files/labelled"
	"hone/dataset/files/realdata"
	"hone/dataset/files/records"
	"hone/internal/lists"
	"hone/loop"
)

func TestARealRowWithAnUnknownClassGetsAWarning(t *testing.T) {
	path := filepath.Join(t.TempDir(), "labels.csv")
	if err := os.WriteFile(path, []byte("text,label\na,fee\nb,Lost Card\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set, err := labelled.Read(path, realdata.Options{Format: "jsonl"})
	if err != nil {
		t.Fatal(err)
	}
	warning := ""
	f := &Folder{Format: "jsonl", Levels: []string{"fee", "lost_card"}, Mixing: &Mixing{Set: set}}
	f.Warn = func(text string) { warning = text }
	m := mixer{Folder: f, sample: records.Record{"label": []byte(`"fee"`)}}

	if err := m.matchClasses(); err != nil || !strings.Contains(warning, `have "Lost Card". `) {
		t.Errorf("got the warning %q, and %v", warning, err)
	}
}

// filesMatching returns a function that lists the files of a folder whose paths match a glob, and whose contents match an expression.
func filesMatching(glob, content string) func(fs.FS) []string {
	return func(data fs.FS) []string {
		paths, _ := fs.Glob(data, glob)
		return lists.Filter(paths, func(path string) bool {
			text, _ := fs.ReadFile(data, path)
			return regexp.MustCompile(content).Match(text)
		})
	}
}

func imagesOfCOCO(data fs.FS) []string {
	annotations, _ := fs.ReadFile(data, "annotations.json")
	return regexp.MustCompile(`[^"]*\.jpg`).FindAllString(string(annotations), -1)
}

// serveBoxes serves n samples of the classes a and b. Each has the given JPEG image of 64 x 64 pixels, and a box.
func serveBoxes(t *testing.T, n int, photograph []byte) *api.Client {
	t.Helper()
	s := newAlbum(t, n)
	s.header.Levels = nil
	for i := range s.rows {
		class := []string{"a", "b"}[i%2]
		s.replace(t, &s.rows[i], []loop.Member{
			{Ext: "boxes.json", Bytes: fmt.Appendf(nil, `[{"class": %q, "box": [1, 1, 9, 9]}]`, class)},
			{Ext: "class.txt", Bytes: []byte(class)},
			{Ext: "image.jpg", Bytes: photograph},
		})
	}
	s.list()
	return api.New(s.URL)
}

func TestRealImagesGetTheirShareInEveryLayout(t *testing.T) {
	var photograph bytes.Buffer
	_ = jpeg.Encode(&photograph, image.NewGray(image.Rect(0, 0, 64, 64)), nil)
	photo := photograph.String()
	classFolders := map[string]string{"A/x.jpeg": photo, "a_/x.jpg": photo, "b/x.jpg": photo}
	boxes := map[string]string{"x.jpeg": photo, "x.txt": "0 .5 .5 .5 .5\n1 .2 .2 .1 .1", "classes.txt": "B\nA"}

	for format, c := range map[string]struct {
		labelled map[string]string
		// list returns a name for each example that a trainer finds.
		list func(fs.FS) []string
	}{
		imageFolder: {classFolders, filesMatching("[ab]/*.jpg", "")},
		"yolo":      {boxes, filesMatching("labels/*", `(?m)^1 0\.5 |^[01] 0\.08`)}, // the class B gets the number of b
		"coco":      {boxes, imagesOfCOCO},
		plainFiles:  {boxes, filesMatching("boxes/*.json", "")},
	} {
		t.Run(format, func(t *testing.T) {
			set, err := labelled.Read(validationFolder(t, c.labelled), realdata.Options{Format: format})
			if err != nil {
				t.Fatal(err)
			}
			newFolder := func(isAlone bool) *Folder {
				return &Folder{Dir: newDir(t), Format: format, Mixing: &Mixing{Set: set, Share: 0.4, Alone: isAlone}, Warn: func(string) {}}
			}
			update := func(f *Folder, samples int, want string) {
				t.Helper()
				if err := f.Update(t.Context(), serveBoxes(t, samples, photograph.Bytes()), "loop@2", Progress{Note: t.Logf}); err != nil {
					t.Fatal(err)
				}

				// A trainer's scores have these names, so the folder must recognise each.
				names := c.list(os.DirFS(f.Dir))
				generated := lists.Count(names, func(name string) bool {
					_, _, isKnown := f.Sample(name)
					return isKnown && !f.IsReal(name)
				})
				if got := fmt.Sprintf("%d real and %d generated of %d", lists.Count(names, f.IsReal), generated, len(names)); got != want {
					t.Errorf("got %s, want %s: %q", got, want, names)
				}
			}

			mixed := newFolder(false)
			update(mixed, 6, "4 real and 6 generated of 10")
			update(mixed, 12, "8 real and 12 generated of 20")
			update(newFolder(true), 12, "20 real and 0 generated of 20")
		})
	}
}
