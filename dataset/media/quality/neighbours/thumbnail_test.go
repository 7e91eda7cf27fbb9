package neighbours

import (
	"image"
	"image/color"
	"image/draw"
	"testing"
)

func TestNoGreyDrawingOnTransparencyIsFlat(t *testing.T) {
	bounds := image.Rect(0, 0, 32, 32)
	for ink := range 256 {
		grey := color.Gray{Y: uint8(ink)}
		for _, img := range []draw.Image{image.NewRGBA(bounds), image.NewNRGBA64(bounds), image.NewPaletted(bounds, color.Palette{color.Transparent, grey})} {
			draw.Draw(img, image.Rect(4, 4, 12, 28), image.NewUniform(grey), image.Point{}, draw.Src)
			if NewRecord(img, 32) == nil {
				t.Errorf("a bar of grey %d in a %T is flat", ink, img)
			}
		}
	}
}
