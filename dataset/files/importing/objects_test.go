package importing

import (
	"fmt"
	"image"
	"slices"
	"testing"

	"hone/dataset/files/realdata"
)

func findLabelled(t *testing.T, files map[string][]byte) *Labelled {
	t.Helper()
	found, err := FindLabelled(t.Context(), imageFolder(t, 0, files), realdata.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestBoxesAreStoredInThePixelsOfTheUprightAndReducedPhotograph(t *testing.T) {
	photo := halfLit(t, image.NewRGBA(image.Rect(0, 0, 2048, 64)), true)
	turned := func(orientation byte) []byte {
		const exif = "\xff\xe1\x00\x22Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00"
		return slices.Concat(photo[:2], []byte(exif), []byte{orientation, 0, 0, 0, 0, 0, 0}, photo[2:])
	}
	coco := func(width, height int) []byte {
		return fmt.Appendf(nil, `{"images": [{"id": 1, "file_name": "a.jpg", "width": %d, "height": %d}],
			"categories": [{"id": 1, "name": "object"}], "annotations": [
			{"id": 1, "image_id": 1, "category_id": 1, "bbox": [0, 0, 40, 20]},
			{"id": 2, "image_id": 1, "category_id": 1, "bbox": [0, 0, 60, 60], "iscrowd": 1}]}`, width, height)
	}
	const voc = `<annotation><filename>a.jpg</filename><object><name>object</name>
		<bndbox><xmin>0</xmin><ymin>0</ymin><xmax>40</xmax><ymax>20</ymax></bndbox></object></annotation>`
	mask := halfLit(t, image.NewGray(image.Rect(0, 0, 512, 16)), false)

	for name, c := range map[string]struct {
		photo  []byte
		file   string
		labels []byte
		want   string
	}{
		"COCO with a crowd":     {photo, "coco.json", coco(2048, 64), "[0,0,20,10]"},
		"Pascal VOC":            {photo, "a.xml", []byte(voc), "[0,0,20,10]"},
		"a YOLO polygon":        {photo, "labels/a.txt", []byte("0 0 0 .5 0 .5 .5"), "[0,0,512,16]"},
		"a smaller mask":        {photo, "masks/a.png", mask, "[0,0,512,32]"},
		"labels after the turn": {turned(6), "coco.json", coco(64, 2048), "[0,0,20,10]"},
		"before a turn right":   {turned(6), "coco.json", coco(2048, 64), "[22,0,10,20]"},
		"before a turn left":    {turned(8), "coco.json", coco(2048, 64), "[0,1004,10,20]"},
	} {
		t.Run(name, func(t *testing.T) {
			found := findLabelled(t, map[string][]byte{
				"images/a.jpg": c.photo, c.file: c.labels, "classes.txt": []byte("object"),
			})

			got := string(found.boxes["images/a.jpg"])
			if want := `[{"class":"object","box":` + c.want + `}]`; got != want {
				t.Errorf("got %s, want %s; skipped: %q", got, want, found.Skipped)
			}
		})
	}
}

func TestObjectsForValidationOrTestingAreNotRead(t *testing.T) {
	for _, folders := range [][]string{{"train", "val", "test"}, {"pool", "test"}} {
		files := map[string][]byte{"classes.txt": []byte("object")}
		for i, dir := range folders {
			files[dir+"/images/a.png"] = halfLit(t, image.NewGray(image.Rect(0, 0, 8, 8+i)), false)
			files[dir+"/labels/a.txt"] = []byte("0 .5 .5 .5 .5")
		}

		if got := findLabelled(t, files).Paths(); !slices.Equal(got, []string{folders[0] + "/images/a.png"}) {
			t.Errorf("of the folders %q, got %q", folders, got)
		}
	}
}
