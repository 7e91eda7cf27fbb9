package export

import (
	"bytes"
	"image"
	"image/png"
	"io/fs"
	"os"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// trainingFolder exports an image of 8 x 8 pixels for each given content of its label file. It returns {data}, and the warnings.
func trainingFolder(t *testing.T, format string, validation map[string]string, labelFile string, labels ...string) (data fs.FS, warnings string) {
	t.Helper()
	var picture bytes.Buffer
	_ = png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8)))
	album := newAlbum(t, len(labels))
	album.header.Levels = nil
	for i, label := range labels {
		album.rows[i].Generator = "g@1" // an imported sample would keep its polygon
		album.replace(t, &album.rows[i], []loop.Member{{Ext: labelFile, Bytes: []byte(label)}, {Ext: "image.png", Bytes: picture.Bytes()}})
	}
	album.list()

	f := Folder{Dir: newDir(t), Format: format, Validation: validationFolder(t, validation), Warn: func(text string) { warnings += text }}
	if err := f.Update(t.Context(), api.New(album.URL), "loop@2", Progress{Note: t.Logf}); err != nil {
		t.Fatal(err)
	}
	return os.DirFS(f.Dir), warnings
}

const dogWithPolygon = `[{"class": "dog", "box": [2, 2, 4, 4], "segmentation": [[2, 2, 6, 2, 6, 6]]}]`

func TestYOLOLabelsFollowValidationDataWithBoxesAndOtherClasses(t *testing.T) {
	validation := map[string]string{"classes.txt": "ant\r\nbee\r\n", "valid/images/a.png": "", "valid/labels/a.txt": "1 0.5 0.5 1 1"}

	data, warnings := trainingFolder(t, "yolo", validation, "boxes.json", dogWithPolygon)

	files, _ := fs.Glob(data, "labels/*")
	if len(files) != 1 {
		t.Fatalf("the label files are %q", files)
	}
	label, err := fs.ReadFile(data, files[0])
	if err != nil || string(label) != "2 0.5 0.5 0.5 0.5\n" || !strings.Contains(warnings, "Only the samples have dog") {
		t.Errorf("got the label %q, the warnings %q and the error %v", label, warnings, err)
	}
}

func TestCOCOCategoriesGetTheIDsOfTheValidationData(t *testing.T) {
	const coco = `{"images": [{"id": 1, "file_name": "a.png"}],
		"annotations": [{"image_id": 1, "category_id": 18, "bbox": [0, 0, 8, 8]}],
		"categories": [{"id": 0, "name": "all"}, {"id": 18, "name": "dog"}]}`
	validation := map[string]string{"_annotations.coco.json": coco, "valid/images/a.png": ""}

	data, _ := trainingFolder(t, "coco", validation, "boxes.json", dogWithPolygon)

	annotations, err := fs.ReadFile(data, "annotations.json")
	for _, want := range []string{`"category_id":18`, `{"id":18,"name":"dog"`} {
		if err != nil || !strings.Contains(string(annotations), want) {
			t.Errorf("no %s in %s (%v)", want, annotations, err)
		}
	}
}

func TestEveryClassGetsAFolderInBothSplits(t *testing.T) {
	validation := map[string]string{"Big Cat/1.txt": "a", "ant/1.txt": "b"}

	data, warnings := trainingFolder(t, imageFolder, validation, "class.txt", "big_cat", "dog")

	for pattern, want := range map[string]string{
		"train/*": "train/ant train/big_cat train/dog",
		"val/*":   "val/ant val/big_cat val/dog",
		"val/*/*": "val/ant/1.txt val/big_cat/1.txt",
	} {
		paths, _ := fs.Glob(data, pattern)
		if got := strings.Join(paths, " "); got != want {
			t.Errorf("%s matches %q, want %q", pattern, got, want)
		}
	}
	if !strings.Contains(warnings, "Only the samples have dog. Only the validation data have ant.") {
		t.Errorf("got the warnings %q", warnings)
	}
}
