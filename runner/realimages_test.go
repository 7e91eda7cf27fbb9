package runner_test

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"os"
	"testing"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/labelled"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
	"hone/loop"
	"hone/runner/project/foldertest"
	"hone/runner/userdata/realimages"
)

// These tests of package realimages are here because a binary of their own would take long to link.

func photograph() string {
	var file bytes.Buffer
	_ = jpeg.Encode(&file, image.NewGray(image.Rect(0, 0, 40, 20)), nil)
	return file.String()
}

// turned adds the EXIF orientation 6 to a JPEG.
func turned(file string) string {
	const exif = "\xff\xe1\x00\x22Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01" +
		"\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	return file[:2] + exif + file[2:]
}

func evaluationSet(t *testing.T, format string) realimages.Set {
	t.Helper()
	source, err := groundtruth.Read("real", realdata.Options{Format: format})
	foldertest.Must(t, err)
	return realimages.OfEvaluation("validation", source)
}

func TestImagesAreShownWithTheirLabels(t *testing.T) {
	const coco = `{"images": [{"id": 1, "file_name": "a.jpg", "width": 40, "height": 20}],
		"categories": [{"id": 1, "name": "nut"}],
		"annotations": [{"image_id": 1, "category_id": 1, "bbox": [10, 5, 20, 10]}]}`
	for format, files := range map[string]map[string]string{
		"yolo":        {"a.jpg": photograph(), "a.txt": "0 .5 .5 .5 .5", "classes.txt": "nut"},
		"coco":        {"a.jpg": turned(photograph()), "annotations.json": coco}, // it ignores the orientation
		"imagefolder": {"nut/a.jpg": photograph(), "washer/b.jpg": photograph()},
	} {
		foldertest.EnterEmptyProject(t)
		for name, content := range files {
			foldertest.AppendTo(t, "real/"+name, content)
		}
		labels, err := labelled.Read("real", realdata.Options{Format: format})
		foldertest.Must(t, err)

		for _, set := range []realimages.Set{evaluationSet(t, format), realimages.OfLabels(labels)} {
			foldertest.Must(t, realimages.Save("e", "1", []realimages.Set{set}))
			got, err := annotation.ReadImported(realimages.Load("e", "1")[0].Images[0].Members)

			foldertest.Must(t, err)
			hasBox := len(got.Objects) == 1 && got.Objects[0].Box == annotation.Box{X: 10, Y: 5, Width: 20, Height: 10}
			if got.Width != 40 || (!hasBox && got.Class != "nut") {
				t.Errorf("%s, %s: got the width %d, %q and %v", format, set.Title, got.Width, got.Class, got.Objects)
			}
		}
	}
}

func TestAnErasedImageLeavesThePagesOfAllExperimentsC35(t *testing.T) {
	erased := saveTwice(t).Images[0].Digest

	foldertest.Must(t, realimages.Forget(func(image loop.Digest) bool { return image == erased }))

	if shown := realimages.Load("e", "1")[0].Images; len(shown) > 0 { // all have the same content
		t.Errorf("the page still has %d images", len(shown))
	}
}

// saveTwice saves a set of 20 images under two keys.
func saveTwice(t *testing.T) realimages.Set {
	t.Helper()
	foldertest.EnterEmptyProject(t)
	for i := range 20 {
		foldertest.AppendTo(t, fmt.Sprintf("real/class%d/%d.jpg", i%2, i), photograph())
	}
	set := evaluationSet(t, "imagefolder")
	foldertest.Must(t, realimages.Save("e", "1", []realimages.Set{set, set}))
	return set
}

func TestASetIsShownOnceAndOnlyForItsOwnExperiment(t *testing.T) {
	saveTwice(t)

	if own, other := len(realimages.Load("e", "1")), len(realimages.Load("e", "2")); own != 1 || other != 0 {
		t.Errorf("the experiment has %d sets, and another of its name %d", own, other)
	}
}

func TestDeletedAndChangedImagesAreNotShown(t *testing.T) {
	set := saveTwice(t)
	shown := len(realimages.Load("e", "1")[0].Images)

	foldertest.Must(t, os.Remove(set.Images[0].Path))
	foldertest.AppendTo(t, set.Images[1].Path, "edited")
	t.Chdir("real") // commands that only read also work in subfolders

	if got := len(realimages.Load("e", "1")[0].Images); got != shown-2 {
		t.Errorf("got %d images", got)
	}
}
