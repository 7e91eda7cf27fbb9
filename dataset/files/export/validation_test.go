package export

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"hone/api"
	"hone/dataset/files/realdata"
)

// validationFolder writes files. Those without content are images.
func validationFolder(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, content := range files {
		os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755)
		os.WriteFile(filepath.Join(dir, name), []byte(cmp.Or(content, string(imageOfWidth(10, 0).Bytes))), 0o644)
	}
	return dir
}

func TestTheTrainerFindsExactlyTheValidationSplit(t *testing.T) {
	const box = "0 0.5 0.5 1 1\n"
	for name, c := range map[string]struct {
		files map[string]string
		// val is the key of data.yaml, and image the only file there.
		val, image string
	}{
		"folders without data.yaml": {
			map[string]string{"images/train/t.png": "", "images/val/v.png": "", "labels/val/v.txt": box},
			"val/images/val", "v.png",
		},
		"lists of images": {
			map[string]string{"t.png": "", "v.png": "", "v.txt": box, "train.txt": "t.png", "val.txt": "v.png"},
			"val_converted/images", "v.png",
		},
		"labels among the images": {
			map[string]string{"images/v.png": "", "images/v.txt": box},
			"val_converted/images", "v.png",
		},
		"a confidence after each box": {
			map[string]string{"images/v.png": "", "labels/v.txt": "0 0.5 0.5 1 1 0.9"},
			"val_converted/images", "v.png",
		},
		"a damaged image": {
			map[string]string{"images/v.png": "", "images/z.png": "?", "labels/v.txt": box},
			"val_converted/images", "v.png",
		},
		"an extension that trainers skip": {
			map[string]string{"images/v.jfif": "", "labels/v.txt": box},
			"val_converted/images", "v.jpg",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.files["classes.txt"] = "nut\nbolt"
			f := Folder{Dir: newDir(t), Format: "yolo", Validation: validationFolder(t, c.files), Warn: func(string) {}}

			if err := f.Update(t.Context(), api.New(newAlbum(t, 2).URL), "loop@2", Progress{Note: t.Logf}); err != nil {
				t.Fatal(err)
			}

			data, _ := os.ReadFile(filepath.Join(f.Dir, dataFile))
			if !strings.Contains(string(data), "val: "+c.val+" ") || f.Classes[0] != "nut" {
				t.Errorf("data.yaml has %s", data)
			}
			if images, _ := os.ReadDir(filepath.Join(f.Dir, c.val)); len(images) != 1 || images[0].Name() != c.image {
				t.Errorf("the images are %v", images)
			}
		})
	}
}

func TestAClassifierGetsTheClassFoldersOfTheValidationSplit(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"val/nut/v.png":           {"train/nut/t.png": "", "valid/nut/v.png": ""},
		"val_converted/nut/v.png": {"v.png": "", "labels.csv": "v.png,Nut"},
		"val/nut/listed.png":      {"nut/t.png": "", "nut/listed.png": "", "train.txt": "t", "val.txt": "listed"},
		"val/nut/visible.png":     {"nut/visible.png": "", ".ipynb_checkpoints/a.png": ""},
		"val/nut/renamed.jpg":     {"nut/renamed.jfif": ""},
		"val/nut/enclosed.png":    {"all/nut/enclosed.png": ""},
		"val/unread.png":          {"train/t.png": "", "valid/unread.png": "", "valid/truth.mat": "?"},
	} {
		f := Folder{Dir: t.TempDir(), Format: imageFolder, Validation: validationFolder(t, files), Warn: func(string) {}}
		line, _ := json.Marshal(imageRecord{File: "nut/sample.png"})
		f.samples = map[string]folderSample{"sample": {line: line}}

		err := cmp.Or(f.loadValidation(), f.completeClassFolders(f.presentClasses()))

		dir, _, _ := strings.Cut(want, "/")
		images, _ := filepath.Glob(filepath.Join(f.Dir, dir, strings.Repeat("*/", strings.Count(want, "/")-1), "*.??g"))
		if err != nil || len(images) != 1 || images[0] != filepath.Join(f.Dir, want) {
			t.Errorf("got %v, %v; want only %s", images, err, want)
		}
	}
}

func TestAMissingClassIsPutDownToChanceOnlyAmongFewSamples(t *testing.T) {
	for count, wantsChance := range map[int]bool{9: true, 10: false} {
		var warning string
		f := Folder{
			Dir:        t.TempDir(),
			Format:     imageFolder,
			Validation: validationFolder(t, map[string]string{"nut/a.png": "", "bolt/b.png": ""}),
			Warn:       func(text string) { warning = text },
		}
		line, _ := json.Marshal(imageRecord{File: "nut/sample.png"})
		f.samples = map[string]folderSample{}
		for i := range count {
			f.samples[strconv.Itoa(i)] = folderSample{line: line}
		}

		err := cmp.Or(f.loadValidation(), f.completeClassFolders(f.presentClasses()))

		if err != nil || !strings.Contains(warning, "bolt") || strings.Contains(warning, "by chance") != wantsChance {
			t.Errorf("%d samples of two classes: got the warning %q and the error %v", count, warning, err)
		}
	}
}

func TestACOCOFileOfAllSplitsIsReducedToTheValidationSplit(t *testing.T) {
	const coco = `{"images": [{"id": 1, "file_name": "t.png"}, {"id": 2, "file_name": "v.png"}],
		"annotations": [{"image_id": 2, "category_id": 1, "bbox": [0, 0, 1, 1]}],
		"categories": [{"id": 0, "name": "parent"}, {"id": 1, "name": "nut"}]}`
	dir := validationFolder(t, map[string]string{"t.png": "", "v.png": "", "train.txt": "t", "val.txt": "v", "all.json": coco})
	var warnings string
	f := Folder{Dir: newDir(t), Format: "coco", Validation: dir, Warn: func(warning string) { warnings += warning }}

	for range 2 {
		if err := f.Update(t.Context(), api.New(newAlbum(t, 2).URL), "loop@2", Progress{Note: t.Logf}); err != nil {
			t.Fatal(err)
		}
	}

	reduced, _ := os.ReadFile(filepath.Join(f.Dir, "val/all.json"))
	if !strings.Contains(string(reduced), `"images":[{"id":2,"file_name":"v.png"}]`) {
		t.Errorf("the trainer gets %s", reduced)
	}
	if original, _ := os.ReadFile(filepath.Join(dir, "all.json")); string(original) != coco {
		t.Errorf("the user's file has become %s", original)
	}
	if strings.Contains(warnings, "parent") {
		t.Errorf("a category without objects is reported: %s", warnings)
	}
}

func TestNoTrainingBeginsWithoutTheValidationLabels(t *testing.T) {
	dir := validationFolder(t, map[string]string{"x/a.png": "", "y/a.png": "", "xml/a.xml": "<annotation></annotation>"})
	f := Folder{Format: "yolo", Validation: dir}
	if err := f.loadValidation(); !strings.Contains(fmt.Sprint(err), "x/a.png") {
		t.Errorf("got %v", err)
	}
}

func TestValidationDataWithoutUsableLabelsAreRefused(t *testing.T) {
	const coco = `{"images": [{"id": 1, "file_name": "a.png"}, {"id": 2, "file_name": "b.png"}], "annotations": []}`
	for name, c := range map[string]struct {
		format, file, content string
		hasOwnReader          bool
		want                  string
	}{
		"an unknown format":          {"yolo", "truth.mat", "?", false, "not read: truth.mat"},
		"the trainer's own format":   {"yolo", "truth.mat", "?", true, "<nil>"},
		"the format files":           {"files", "a.xml", "<annotation><object>", false, "<nil>"},
		"the numbers of the samples": {"yolo", "a.txt", "0 0.5 0.5 1 1", false, "<nil>"},
		"numbers without names":      {"coco", "a.txt", "0 0.5 0.5 1 1", false, "add classes.txt"},
		"a damaged file":             {"yolo", "a.xml", "<annotation><object>", true, "a.xml"},
		"no object":                  {"yolo", "a.xml", "<annotation></annotation>", false, "no object"},
		"misplaced numbers":          {"yolo", "annotations/a.txt", "0 0.5 0.5 1 1", false, "would not find"},
		"no classes":                 {imageFolder, "b.png", "", false, "no classes"},
		"a missing image":            {"coco", "all.json", coco, true, "b.png"},
	} {
		dir := validationFolder(t, map[string]string{"a.png": "", c.file: c.content})
		set, err := ReadValidation(dir, realdata.Options{Format: c.format})
		if err == nil {
			err = CheckValidation(set, c.format, c.hasOwnReader)
		}
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}
