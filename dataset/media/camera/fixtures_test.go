package camera

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"testing"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
)

var testSize = image.Pt(48, 32)

// everything sets each parameter to a value that has an effect.
var everything = Settings{
	"shift_x": 0.05, "shift_y": -0.04, "mirror": 1, "zoom": 1.2, "aspect": 0.9, "rotation": 17,
	"bloom": -0.4, "blur": 0.8, "invert": 1, "saturation": 0.7, "contrast": 0.8, "midtones": 1.3, "exposure": 0.9,
	"warmth": 0.1, "tint": -0.05, "shadow_cast": 0.05, "shading": 0.2, "noise": 0.02, "compression": 30,
}

// pattern returns a raster whose values vary with the position and the channel, and reach the top of their range.
func pattern(channels, depth int) *raster {
	r := &raster{size: testSize, channels: channels, depth: depth}
	r.values = lists.Tabulate(testSize.X*testSize.Y*channels, func(i int) uint16 {
		x := i / channels % testSize.X
		y := i / channels / testSize.X
		step := (x/3 + y/2 + 5*(i%channels)) % 16
		return uint16((step + 1) * r.maxValue() / 16)
	})
	return r
}

// rectangles returns a grey image in which the N-th rectangle has the value N·step.
func rectangles(step uint8, areas ...image.Rectangle) *image.Gray {
	img := image.NewGray(image.Rectangle{Max: testSize})
	for n, area := range areas {
		for y := area.Min.Y; y < area.Max.Y; y++ {
			for x := area.Min.X; x < area.Max.X; x++ {
				img.SetGray(x, y, color.Gray{Y: uint8(n+1) * step})
			}
		}
	}
	return img
}

// extentOf returns the bounding rectangle of the pixels whose 8-bit grey value satisfies a condition.
func extentOf(img image.Image, matches func(grey uint8) bool) (extent image.Rectangle) {
	for y := range img.Bounds().Dy() {
		for x := range img.Bounds().Dx() {
			if matches(color.GrayModel.Convert(img.At(x, y)).(color.Gray).Y) {
				extent = extent.Union(image.Rect(x, y, x+1, y+1))
			}
		}
	}
	return extent
}

func pngFile(t *testing.T, name string, img image.Image) loop.Member {
	t.Helper()
	var content bytes.Buffer
	if err := png.Encode(&content, img); err != nil {
		t.Fatal(err)
	}
	return loop.Member{Ext: name, Bytes: content.Bytes()}
}

func textFile(name, content string) loop.Member {
	return loop.Member{Ext: name, Bytes: []byte(content)}
}

// applySettings is Apply for a space without factors of the generator.
func applySettings(members []loop.Member, s Settings, seed uint64) (_ []loop.Member, obstacle string, _ error) {
	x, err := open(members, &loop.Space{})
	if err != nil {
		return nil, "", err
	}
	obstacle = x.apply(s, seed)
	return x.members, obstacle, nil
}

// applied returns a sample's files after the camera, and fails the test if some file could not follow the framing.
func applied(t *testing.T, s Settings, members ...loop.Member) []loop.Member {
	t.Helper()
	out, obstacle, err := applySettings(members, s, 7)
	if err != nil || obstacle != "" {
		t.Fatalf("obstacle %q, error %v", obstacle, err)
	}
	return out
}

func decoded(t *testing.T, m loop.Member) image.Image {
	t.Helper()
	img, err := imagefile.Decode(m.Bytes, loop.MaxPixels)
	if err != nil {
		t.Fatalf("%s %v", m.Ext, err)
	}
	return img
}

func rasterOf(t *testing.T, m loop.Member) *raster {
	t.Helper()
	r, err := decode(m.Bytes, true /* exact */)
	if err != nil {
		t.Fatalf("%s %v", m.Ext, err)
	}
	return r
}
