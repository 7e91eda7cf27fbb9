package export

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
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
	} {
		f := Folder{Dir: t.TempDir(), Format: imageFolder, Validation: validationFolder(t, files), Warn: func(string) {}}
		line, _ := json.Marshal(imageRecord{File: "nut/sample.png"})
		f.samples = map[string]folderSample{"sample": {line: line}}

		err := f.completeClassFolders()

		if _, statErr := os.Stat(filepath.Join(f.Dir, want)); err != nil || statErr != nil {
			t.Error(err, statErr)
		}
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
		"a missing image":            {"coco", "all.json", coco, true, "b.png"},
	} {
		set, err := ReadValidation(validationFolder(t, map[string]string{"a.png": "", c.file: c.content}), c.format)
		if err == nil {
			err = CheckValidation(set, c.format, c.hasOwnReader)
		}
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}
