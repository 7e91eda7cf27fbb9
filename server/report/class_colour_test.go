package report

import (
	"fmt"
	"image"
	"image/color"
	"testing"

	"hone/loop"
)

func TestAClassHasOneColourInShapesPixelsAndLegends(t *testing.T) {
	mask := image.NewGray(image.Rect(0, 0, 8, 8))
	mask.Pix[0] = 3
	for class, labels := range map[string]loop.Member{
		"hex_nut": {Ext: "boxes.json", Bytes: []byte(`[{"class":"Hex Nut","box":[0,0,5,5]}]`)},
		"mask 3":  {Ext: "mask.png", Bytes: encoded(t, mask)},
	} {
		transparent := encoded(t, image.NewNRGBA(mask.Rect))
		members := []loop.Member{{Ext: "image.png", Bytes: transparent}, labels}
		want := classColour(class)

		shape := newLabelledImage(members, 640).Overlay.Objects[0].Colour
		legend := Preview(members).Objects[0].Colour
		drawn, _ := Draw(members, Drawing{Size: 8})

		isDrawn := drawn.At(0, 0) == want || drawn.At(0, 0) == color.RGBAModel.Convert(maskColour(want))
		if shape != hexColour(want) || legend != shape || !isDrawn {
			t.Errorf("%s: got %s, %s and %v, want %v", class, shape, legend, drawn.At(0, 0), want)
		}
	}
}

func TestNumberedClassesHaveDistinctColours(t *testing.T) {
	seen := map[color.RGBA]bool{}
	for i := range classColours {
		seen[classColour(fmt.Sprintf("part %02d", i))] = true
	}
	if len(seen) != len(classColours) {
		t.Errorf("%d classes have %d colours", len(classColours), len(seen))
	}
}
