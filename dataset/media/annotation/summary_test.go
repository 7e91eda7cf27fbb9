package annotation

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"testing"

	"hone/loop"
)

func summarised(img image.Image, name, content string) string {
	s := Summarise([]loop.Member{{Ext: name, Bytes: []byte(content)}}, img)
	return fmt.Sprintf("%.3g objects, size %.3g, contrast %.3g", s.Objects, s.Size, s.Contrast)
}

func fill(img draw.Image, r image.Rectangle, grey uint8) {
	draw.Draw(img, r, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
}

func TestSummariseFindsTheClass(t *testing.T) {
	for _, c := range []struct{ name, content, want string }{
		{"class.txt", "bolt\n", "bolt"},
		{"class.json", "3", "3"},
		{"label.json", `{"class": 0, "light": "low"}`, "0"},
		{"label.json", `{"label": "nut"}`, "nut"},
		{"label.json", `"nut"`, "nut"},
		{"label.json", `{"label": 0.37}`, ""},
		{"label.json", `{"class": `, ""},
	} {
		if got := Summarise([]loop.Member{{Ext: c.name, Bytes: []byte(c.content)}}, nil).Class; got != c.want {
			t.Errorf("%s with %s has the class %q, want %q", c.name, c.content, got, c.want)
		}
	}
}

func TestSummariseMeasuresObjects(t *testing.T) {
	// A dark and a bright square, whose contrasts must not cancel.
	img := image.NewGray(image.Rect(0, 0, 20, 20))
	fill(img, img.Rect, 100)
	fill(img, image.Rect(0, 0, 4, 4), 50)
	fill(img, image.Rect(8, 8, 12, 12), 150)

	coloured := image.NewRGBA(img.Rect)
	fill(coloured, image.Rect(0, 0, 4, 4), 255)
	fill(coloured, image.Rect(8, 8, 12, 12), 255)
	small := string(encoded(t, plane("10000", "00000", "00100", "00000", "00000")))
	const boxes = `[{"class": "a", "box": [-9, 0, 13, 4]}, {"class": "a", "box": [8, 8, 4, 4]}]`
	const both = "2 objects, size 0.04, contrast 0.5"

	for i, c := range []struct {
		img                 image.Image
		name, content, want string
	}{
		{img, "mask.png", small, both},
		{img, "defect_mask.png", string(encoded(t, coloured)), both},
		{img, "boxes.json", boxes, both},
		{img, "label.json", `{"boxes": ` + boxes + `}`, both},
		{img, "keypoints.json", `[{"class":"a","points":{"p":[0,0],"q":[4,4]}}]`, "1 objects, size 0.04, contrast 0.5"},
		{nil, "mask.png", small, "2 objects, size 0.04, contrast NaN"},
		{nil, "boxes.json", boxes, "2 objects, size NaN, contrast NaN"},
		{img, "boxes.json", `[{"class": "a", "box": [0, 0, 1e300, 1e300]}]`, "1 objects, size 1, contrast NaN"},
		{img, "boxes.json", "[]", "0 objects, size NaN, contrast NaN"},
		{img, "mask.png", string(encoded(t, plane("00"))), "0 objects, size NaN, contrast NaN"},
		{img, "mask.png", small[:40], "NaN objects, size NaN, contrast NaN"},
		{img, "boxes.json", boxes[:40], "NaN objects, size NaN, contrast NaN"},
	} {
		if got := summarised(c.img, c.name, c.content); got != c.want {
			t.Errorf("case %d, %s: got %s, want %s", i, c.name, got, c.want)
		}
	}
}

func TestSummariseKeepsAThinScratchInALargeImage(t *testing.T) {
	img := image.NewGray(image.Rect(0, 0, 1000, 1000))
	fill(img, img.Rect, 200)
	mask := image.NewGray(img.Rect)
	for i := range 500 {
		img.SetGray(i+101, i, color.Gray{Y: 150})
		mask.SetGray(i+101, i, color.Gray{Y: 255})
	}

	got := summarised(img, "mask.png", string(encoded(t, mask)))
	if want := "1 objects, size 0.0005, contrast 0.25"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
