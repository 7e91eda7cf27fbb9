package report

import (
	"fmt"
	"image/color"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop/evidence"
)

// classColours are far apart in the colour space Oklab, and neighbours differ in hue. Their number is prime.
var classColours = []uint32{
	0x009999, 0xff00ff, 0xffff00, 0x33ccff, 0xff6699, 0x00cc00, 0x9900ff, 0xff9900, 0x66cc99, 0xff99ff,
	0xcccc00, 0x66ffff, 0xcc0099, 0x009900, 0x0099ff, 0xff0000, 0x00ff00, 0x9966cc, 0x996600,
}

// classColour returns the colour of a class in all its spellings. It depends on the name alone, because a thumbnail
// knows only its own sample, so two classes may share a colour. The name is read like a decimal number, which gives
// numbered classes consecutive colours.
func classColour(class string) color.RGBA {
	index := 0
	for _, character := range evidence.ClassKey(class) {
		index = (10*index + int(character)) % len(classColours)
	}
	rgb := classColours[index]
	return color.RGBA{R: uint8(rgb >> 16), G: uint8(rgb >> 8), B: uint8(rgb), A: 255}
}

// maskColour returns a colour at the opacity of masks.
func maskColour(colour color.RGBA) color.NRGBA {
	colour.A = 128
	return color.NRGBA(colour)
}

// hexColour returns a colour as CSS writes it.
func hexColour(colour color.RGBA) string {
	return fmt.Sprintf("#%02x%02x%02x", colour.R, colour.G, colour.B)
}

// nameMaskValues names the objects that only a mask lists after their values, which may number classes.
func nameMaskValues(labels *annotation.Picture) {
	for i, value := range lists.Head(labels.MaskValues, len(labels.Objects)) {
		labels.Objects[i].Class = fmt.Sprint("mask ", value)
	}
}
