package report

import (
	"bytes"
	"image"
	"image/jpeg"
	"testing"

	"hone/loop"
)

func TestLabelsOfImportedPhotographsAreDrawn(t *testing.T) {
	var photo bytes.Buffer
	if err := jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 40, 20)), nil); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		label loop.Member
		boxes int
	}{
		"COCO":       {loop.Member{Ext: "label.json", Bytes: []byte(`{"annotations": [{"category": "cell", "bbox": [10, 5, 20, 10]}]}`)}, 1},
		"YOLO":       {loop.Member{Ext: "txt", Bytes: []byte("0 0.5 0.5 0.5 0.5\n")}, 1},
		"boxes.json": {loop.Member{Ext: "boxes.json", Bytes: []byte(`[{"class": "cell", "box": [10, 5, 20, 10]}]`)}, 1},
		"a caption":  {loop.Member{Ext: "txt", Bytes: []byte("a black photograph")}, 0},
	} {
		members := []loop.Member{{Ext: "jpg", Bytes: photo.Bytes()}, c.label}
		if preview := Preview(members); len(preview.Objects) != c.boxes || preview.Problem != "" {
			t.Errorf("%s: the preview is %+v", name, preview)
		}

		drawn, err := Draw(members, Drawing{Size: 40})
		if err != nil {
			t.Fatal(err)
		}
		if r, g, b, _ := drawn.At(10, 10).RGBA(); (r+g+b > 0) != (c.boxes > 0) {
			t.Errorf("%s: the box's left edge has the colour %d, %d, %d", name, r, g, b)
		}
	}
}
