package folder

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"hone/loop"
	"hone/loop/space"
)

// holding is a folder with empty files, or with what stands behind a "=".
func holding(files ...string) fstest.MapFS {
	out := fstest.MapFS{}
	for _, file := range files {
		name, content, _ := strings.Cut(file, "=")
		out[name] = &fstest.MapFile{Data: []byte(content)}
	}
	return out
}

// text is an example a word: its name and members.
func text(f *Folder) []string {
	lines := []string{}
	for _, e := range f.Examples {
		line := e.Name + ":"
		for _, file := range e.Files {
			line += " " + file.Ext
		}
		lines = append(lines, line)
	}
	return lines
}

func TestExamplesOfAFolder(t *testing.T) {
	for name, c := range map[string]struct {
		files []string
		want  []string
		left  []string
	}{
		"a number in the name is no member": {
			[]string{"frame_0.5.png", "frame_0.5.json", "frame_0.7.png", "frame_1.5.png"}, []string{"frame_0.5: json png", "frame_0.7: png", "frame_1.5: png"}, nil},
		"members with a word": {
			[]string{"x.png", "x.seg.png", "x.label.json", "y.seg.png"}, []string{"x: label.json png seg.png", "y: seg.png"}, nil},
		"all members have one": {
			[]string{"a/1.rgb.png", "a/1.depth.png", "a/2.rgb.png", "a/2.depth.png", "a/3.rgb.png"}, []string{"a/1: depth.png rgb.png", "a/2: depth.png rgb.png", "a/3: rgb.png"}, nil},
		"a number and a word": {
			[]string{"scene.001.rgb.png", "scene.001.rgb.json", "scene.002.rgb.png"}, []string{"scene.001: rgb.json rgb.png", "scene.002: rgb.png"}, nil},
		"a word that is part of a name": {
			[]string{"john.smith.jpg", "john.doe.jpg", "ann.lee.jpg", "ann.lee.json"}, []string{"ann.lee: jpg json", "john.doe: jpg", "john.smith: jpg"}, nil},
		"one example alone":       {[]string{"x.image.png", "x.label.json"}, []string{"x: image.png label.json"}, nil},
		"frames of one recording": {[]string{"run.f1.png", "run.f2.png", "run.f1.json"}, []string{"run.f1: json png", "run.f2: png"}, nil},
		"two types":               {[]string{"scan.nii.gz", "scan.json", "v1.2.tar.gz"}, []string{"scan: json nii.gz", "v1.2: tar.gz"}, nil},
		"a system's own files": {
			[]string{"a.PNG", ".DS_Store", "Thumbs.db", "desktop.ini", "__MACOSX/._a.png", "b/.hidden/x.png"}, []string{"a: png"}, nil},
		"what only tells of others": {
			[]string{"a.jpg", "a.txt", "b.jpg", "classes.txt", "data.yaml", "README.md", "LICENSE"}, []string{"a: jpg txt", "b: jpg"}, []string{"LICENSE", "README.md", "classes.txt", "data.yaml"}},
		"nothing but text": {[]string{"1.txt", "1.json={}", "2.txt", "README.md"}, []string{"1: json txt", "2: txt"}, []string{"README.md"}},
		"labels beside images": {
			[]string{"images/train/a.jpg", "labels/train/a.txt", "masks/train/a.jpg", "images/train/b.jpg", "labels/train/none.txt", "classes.txt"},
			[]string{"images/train/a: jpg txt masks.jpg", "images/train/b: jpg"}, []string{"classes.txt", "labels/train/none.txt"}},
		"splits that hold images and labels": {
			[]string{"train/images/a.jpg", "train/labels/a.txt", "valid/images/a.jpg", "valid/labels/a.txt"}, []string{"train/images/a: jpg txt", "valid/images/a: jpg txt"}, nil},
		"folders of classes": {[]string{"cats/1.jpg", "dogs/1.jpg"}, []string{"cats/1: jpg", "dogs/1: jpg"}, nil},
	} {
		f, err := read(holding(c.files...), nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got := text(f); !slices.Equal(got, c.want) || !slices.Equal(f.LeftOut, c.left) {
			t.Errorf("%s: got %q, left out %q", name, got, f.LeftOut)
		}
	}
}

// The importer reports how it interprets a word, and the user can override that.
func TestWordsAreTold(t *testing.T) {
	files := holding("john.smith.jpg", "john.doe.jpg", "ann.lee.jpg", "x.seg.png", "x.png")
	f, err := read(files, nil)
	if err != nil || len(f.Notes) != 2 || !strings.Contains(f.Notes[0], "x.seg.png is treated as member seg.png of example x;") ||
		!strings.Contains(f.Notes[1], "named ann.lee; with --members lee") {
		t.Errorf("%q, %v", f.Notes, err)
	}
	f, err = read(files, []string{"smith", "doe"})
	if want := []string{"ann.lee: jpg", "john: doe.jpg smith.jpg", "x: png", "x.seg: png"}; err != nil || !slices.Equal(text(f), want) || len(f.Notes) > 0 {
		t.Errorf("%q, %q, %v", text(f), f.Notes, err)
	}
}

func TestDescription(t *testing.T) {
	for _, c := range []struct{ files, want string }{
		{"x.png x.json x.png.json", "x.json"}, {"x.png x.png.json", "x.png.json"}, {"x.png x.label.json", ""}, {"x.png", ""},
	} {
		f, err := read(holding(strings.Fields(c.files)...), nil)
		if err != nil || len(f.Examples) != 1 || f.Examples[0].Description() != c.want {
			t.Errorf("%s: %+v, %v", c.files, f.Examples, err)
		}
	}
}

// A table of a folder's files is no example of the folder above it.
func TestMetadataBelow(t *testing.T) {
	_, err := read(holding("train/a.png", "train/metadata.csv"), nil)
	if err == nil || !strings.Contains(err.Error(), "train/metadata.csv") || !strings.Contains(err.Error(), "import the folder train separately") {
		t.Error(err)
	}
}

func TestFoldersAreLevels(t *testing.T) {
	space := &loop.Space{Factors: []loop.Factor{
		{Name: "light", Kind: space.Categorical, Levels: []loop.Level{{Name: "low"}, {Name: "day"}}},
		{Name: "animal", Kind: space.Categorical, Levels: []loop.Level{{Name: "cat"}, {Name: "dog"}, {Name: "bird"}}},
		{Name: "ignored", Kind: space.Categorical, Levels: []loop.Level{{Name: "cat"}, {Name: "bird"}}},
		{Name: "pet", Kind: space.Categorical, Levels: []loop.Level{{Name: "dog"}, {Name: "fish"}}},
	}}

	for name, c := range map[string]struct {
		files []string
		want  map[string]any // of the first example
	}{
		"classes":               {[]string{"cat/1.png", "dog/1.png"}, map[string]any{"animal": "cat"}},
		"one below another":     {[]string{"low/cat/1.png", "day/dog/1.png"}, map[string]any{"light": "day", "animal": "dog"}},
		"most are levels":       {[]string{"bird/1.png", "cat/2.png", "newt/1.png"}, map[string]any{"animal": "bird"}},
		"of two factors":        {[]string{"dog/1.png"}, map[string]any{}},
		"names of anything":     {[]string{"monday/1.png", "low/2.png"}, map[string]any{}},
		"some lie in no folder": {[]string{"cat/1.png", "2.png"}, map[string]any{}},
	} {
		f, err := read(holding(c.files...), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Levels(space, []string{"ignored"}).Of(f.Examples[0].Name); !maps.Equal(got, c.want) || len(f.Notes) != len(c.want) {
			t.Errorf("%s: %v, %q", name, got, f.Notes)
		}
	}
}

const coco = `{"info":{"images":[1]},"images":[{"id":7,"file_name":"a.jpg","light":"low"},{"id":8,"file_name":"b.jpg"}],
	"annotations":[{"image_id":7,"category_id":2,"bbox":[1,2,3.50,4]},{"image_id":7,"caption":"a cat"}],"categories":[{"id":2,"name":"cat"}]}`

func TestCOCO(t *testing.T) {
	for text, want := range map[string]bool{coco: true, `{"annotations":[{}],"images":[]}`: true, `{"images":3,"annotations":[]}`: false, `{"images":[]}`: false, `[1]`: false, `{"images":[`: false, "": false} {
		if got := IsCOCO(strings.NewReader(text)); got != want {
			t.Errorf("%.40s: %v", text, got)
		}
	}

	c, err := ReadCOCO(strings.NewReader(coco))
	if err != nil || c.Len() != 2 || !slices.Equal(c.Columns(), []string{"file_name", "id", "light", "annotations"}) {
		t.Fatalf("%v, %v", c.Columns(), err)
	}

	for i, want := range []string{`[map[bbox:[1,2,3.50,4] category:"cat" category_id:2] map[caption:"a cat"]]`, "[]"} {
		record, err := c.Record(i)
		if err != nil {
			t.Fatal(err)
		}

		got := ""
		for _, a := range record["annotations"].([]map[string]json.RawMessage) {
			shown := map[string]string{}
			for k, v := range a {
				shown[k] = string(v)
			}
			got += fmt.Sprint(shown) + " "
		}

		if "["+strings.TrimSpace(got)+"]" != want || record["id"] == nil {
			t.Errorf("%d: %s", i, got)
		}
	}

	if _, err := ReadCOCO(strings.NewReader(`{"images":[{}],"annotations":3}`)); err == nil {
		t.Error("a number was taken for a list")
	}
}

// Annotations are found in a folder, and the images that they name in its subfolders.
func TestCOCOWarnsOfAnAngleInABox(t *testing.T) {
	c, err := ReadCOCO(strings.NewReader(`{"images": [{"id": 1}], "annotations": [
		{"image_id": 1, "bbox": [1, 2, 3, 4, 0.7]}, {"image_id": 1, "bbox": [1, 2, 3, 4]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Notes) != 1 || !strings.Contains(c.Notes[0], "1 annotations have more than four numbers") {
		t.Errorf("notes: %q", c.Notes)
	}
}

func TestAnnotationsInAFolder(t *testing.T) {
	files := holding("photos/a.jpg", "photos/b.jpg", "other/b.jpg", "annotations/val.json="+coco)
	f, err := read(files, nil)
	if err != nil || !slices.Equal(f.COCO, []string{"annotations/val.json"}) || len(f.Examples) != 3 {
		t.Errorf("%+v, %v", f, err)
	}

	paths, err := List(files)
	x := IndexOf(paths)
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]string{"a.jpg": "photos/a.jpg", "photos/b.jpg": "photos/b.jpg", `C:\data\Photos\B.JPG`: "photos/b.jpg", "c.jpg": "c.jpg"} {
		if got, err := x.Find(name, "annotations/val.json"); got != want || err != nil {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}

	// Of two images of one name, that beside the annotations is meant; otherwise neither is guessed.
	if got, err := x.Find("b.jpg", "other/_annotations.coco.json"); got != "other/b.jpg" || err != nil {
		t.Errorf("beside the annotations: %s, %v", got, err)
	}
	if got, err := x.Find("b.jpg", "annotations/val.json"); err == nil {
		t.Errorf("an ambiguous name is resolved to %s", got)
	}
}

// read groups all files of a folder.
func read(files fs.FS, words []string) (*Folder, error) {
	paths, err := List(files)
	if err != nil {
		return nil, err
	}
	return Group(files, paths, words)
}
