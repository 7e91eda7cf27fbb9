package report

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"testing"

	"hone/loop"
)

// A sample's annotations are drawn over its image, in one colour per class.
func TestAnnotatedThumbnail(t *testing.T) {
	mask := image.NewGray(image.Rect(0, 0, 80, 80))
	for x := 60; x < 70; x++ {
		mask.SetGray(x, 60, color.Gray{Y: 2})
	}

	small, _, _, err := Thumbnail([]loop.Member{
		{Ext: "boxes.json", Bytes: []byte(`[{"class":"nut","box":[10,20,30,20]},{"class":"bolt","box":[58,56,14,8]}]`)},
		{Ext: "image.png", Bytes: encoded(t, image.NewGray(image.Rect(0, 0, 80, 80)))},
		{Ext: "keypoints.json", Bytes: []byte(`[{"class":"nut","points":{"middle":[24,30]}},{"class":"bolt","points":{"head":null}}]`)},
		{Ext: "mask.png", Bytes: encoded(t, mask)},
	}, 40)
	if err != nil {
		t.Fatal(err)
	}

	picture, err := png.Decode(bytes.NewReader(small))
	if err != nil {
		t.Fatal(err)
	}

	nut, bolt, black := classColour("nut"), classColour("bolt"), color.RGBA{A: 255}
	for at, want := range map[image.Point]color.RGBA{
		{5, 10}: nut, {19, 19}: nut, {12, 10}: nut, // the frame
		{12, 15}: nut, {8, 13}: black, // the keypoint, and what lies between
		{2, 2}: black, {29, 30}: bolt, {32, 30}: {bolt.R / 2, bolt.G / 2, bolt.B / 2, 255},
	} {
		got, _ := color.RGBAModel.Convert(picture.At(at.X, at.Y)).(color.RGBA)
		if d := int(got.R) - int(want.R); d < -2 || d > 2 || max(got.G, want.G)-min(got.G, want.G) > 2 {
			t.Errorf("pixel %v is %v, want %v", at, got, want)
		}
	}

	if nut == bolt {
		t.Error("nuts and bolts look alike")
	}
}

func TestMissedObjectsAreMarked(t *testing.T) {
	members := []loop.Member{
		{Ext: "boxes.json", Bytes: []byte(`[{"class":"nut","box":[5,5,9,9]},{"class":"a,b","box":[25,25,9,9]}]`)},
		{Ext: "image.png", Bytes: encoded(t, image.NewGray(image.Rect(0, 0, 40, 40)))},
	}
	for missed, want := range map[string][2]color.Color{
		"nut:0":       {missedColour, foundColour},
		"a,b:1,nut:0": {missedColour, missedColour},
		"nut:0,nut:1": {classColour("nut"), classColour("a,b")}, // of other annotations
	} {
		img, err := Draw(members, Drawing{Size: 40, Missed: missed})
		if err != nil {
			t.Fatal(err)
		}
		if got := [2]color.Color{img.At(5, 5), img.At(25, 25)}; got != want {
			t.Errorf("%s: got %v, want %v", missed, got, want)
		}
	}
}
