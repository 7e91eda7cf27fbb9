package camera

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image"
	"image/color"
	"math"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

var imageTypes = []struct {
	name            string
	channels, depth int
}{
	{"grey", 1, 8}, {"grey with alpha", 2, 8}, {"colour", 3, 8}, {"colour with alpha", 4, 8},
	{"16-bit grey", 1, 16}, {"16-bit grey with alpha", 2, 16}, {"16-bit colour", 3, 16}, {"16-bit alpha", 4, 16},
}

func TestNeutralSettingsKeepEveryValue(t *testing.T) {
	for _, c := range imageTypes {
		original := pattern(c.channels, c.depth)

		out := applied(t, Settings{}, loop.Member{Ext: "image.png", Bytes: original.png()})

		if !slices.Equal(rasterOf(t, out[0]).values, original.values) {
			t.Errorf("%s: the values have changed", c.name)
		}
	}
}

func TestImagesKeepTheirSizeAndType(t *testing.T) {
	for _, c := range imageTypes {
		before := pattern(c.channels, c.depth).png()

		after := applied(t, everything, loop.Member{Ext: "image.png", Bytes: before})[0].Bytes

		const headerEnd = pngTypeOffset + 1
		if !bytes.Equal(before[:headerEnd], after[:headerEnd]) {
			t.Errorf("%s: the header %x became %x", c.name, before[:headerEnd], after[:headerEnd])
		}
	}
}

func TestAnOpaqueImageKeepsItsAlphaChannel(t *testing.T) {
	opaque := pattern(4, 8)
	for i := 3; i < len(opaque.values); i += 4 {
		opaque.values[i] = 0xff
	}

	out := rasterOf(t, applied(t, everything, loop.Member{Ext: "image.png", Bytes: opaque.png()})[0])

	if out.channels != 4 || !decoded(t, loop.Member{Bytes: out.png()}).(*image.NRGBA).Opaque() {
		t.Errorf("the result has %d channels, or is not opaque", out.channels)
	}
}

func TestTransparentColoursDoNotBleed(t *testing.T) {
	img := image.NewNRGBA(image.Rectangle{Max: testSize})
	for i := range testSize.X * testSize.Y {
		c := color.NRGBA{G: 0xff} // green, but invisible
		if i%testSize.X < 20 {
			c = color.NRGBA{R: 0xff, A: 0xff}
		}
		img.SetNRGBA(i%testSize.X, i/testSize.X, c)
	}

	out := decoded(t, applied(t, Settings{"blur": 2}, pngFile(t, "image.png", img))[0]).(*image.NRGBA)

	if edge := out.NRGBAAt(20, 16); edge.G != 0 || edge.R != 0xff || edge.A < 50 || edge.A > 200 {
		t.Errorf("the blurred edge is %v, and should be half-transparent red", edge)
	}
}

func TestTransparentPixelsKeepTheirColour(t *testing.T) {
	white := color.NRGBA{R: 0xff, G: 0xff, B: 0xff}
	img := image.NewPaletted(image.Rectangle{Max: testSize}, color.Palette{white, color.Black})
	img.SetColorIndex(20, 16, 1)

	out := decoded(t, applied(t, Settings{"blur": 1, "zoom": 0.8}, pngFile(t, "image.png", img))[0])

	if corner := out.At(0, 0); corner != white {
		t.Errorf("transparent white became %v", corner)
	}
}

func TestBothViewsOfAStereoPairChangeAlikeAndAreNotRotated(t *testing.T) {
	want := applied(t, Settings{"exposure": 0.5, "zoom": 1.2}, shades("image.png"))[0].Bytes

	pair := []loop.Member{shades("image.png"), shades("right.png")}
	out, obstacle, err := applySettings(pair, Settings{"exposure": 0.5, "zoom": 1.2, "rotation": 6, "mirror": 1}, 7)

	if err != nil || obstacle == "" || !bytes.Equal(out[0].Bytes, want) || !bytes.Equal(out[1].Bytes, want) {
		t.Errorf("the views are not just darkened and zoomed: obstacle %q, error %v", obstacle, err)
	}
}

func TestTwelveBitValuesStayWithinTwelveBits(t *testing.T) {
	sensor := pattern(1, 16)
	sensor.values = lists.Map(sensor.values, func(v uint16) uint16 { return v >> 4 })

	brighter := Settings{"exposure": 2, "noise": 0.01}
	out := rasterOf(t, applied(t, brighter, loop.Member{Ext: "image.png", Bytes: sensor.png()})[0])

	if brightest := slices.Max(out.values); brightest != 4095 {
		t.Errorf("the brightest value is %d", brightest)
	}
}

func TestJPEGStaysJPEGAndOtherFormatsBecomePNG(t *testing.T) {
	var bitmap bytes.Buffer
	if err := bmp.Encode(&bitmap, pattern(3, 8).image()); err != nil {
		t.Fatal(err)
	}

	grey := applied(t, everything, loop.Member{Ext: "image.jpg", Bytes: pattern(1, 8).jpeg(90)})[0]
	other := applied(t, everything, loop.Member{Ext: "image.bmp", Bytes: bitmap.Bytes()})[0]

	_, isGrey := decoded(t, grey).(*image.Gray)
	if grey.Ext != "image.jpg" || !bytes.HasPrefix(grey.Bytes, []byte("\xff\xd8")) || !isGrey {
		t.Errorf("a grey JPEG became %s, of type %T", grey.Ext, decoded(t, grey))
	}
	if other.Ext != "image.png" || !bytes.HasPrefix(other.Bytes, []byte("\x89PNG")) {
		t.Errorf("a BMP became %s", other.Ext)
	}
}

func TestEachParameterChangesTheImage(t *testing.T) {
	original := loop.Member{Ext: "image.png", Bytes: pattern(3, 8).png()}
	for _, p := range space.CameraParameters {
		out := applied(t, Settings{p.Name: everything[p.Name]}, original)

		if bytes.Equal(out[0].Bytes, original.Bytes) {
			t.Errorf("%s = %v has no effect", p.Name, everything[p.Name])
		}
	}
}

func TestExtremeSettingsWorkOnTinyImages(t *testing.T) {
	lowest := Settings{}
	highest := Settings{}
	for _, p := range space.CameraParameters {
		lowest[p.Name] = p.Min
		highest[p.Name] = p.Max
	}

	for _, size := range []image.Point{{1, 1}, {1, 9}, {9, 1}} {
		for _, s := range []Settings{lowest, highest} {
			out := applied(t, s, pngFile(t, "image.png", image.NewNRGBA(image.Rectangle{Max: size})))

			if got := decoded(t, out[0]).Bounds().Size(); got != size {
				t.Errorf("%v became %v", size, got)
			}
		}
	}
}

func TestNoiseAndBlurAreStandardDeviations(t *testing.T) {
	flat := rectangles(128, image.Rectangle{Max: testSize})
	noisy := rasterOf(t, applied(t, Settings{"noise": 0.1}, pngFile(t, "image.png", flat))[0])
	shares := lists.Map(noisy.values, func(v uint16) float64 { return float64(v) / 255 })
	if got := stat.StdDev(shares, nil); math.Abs(got-0.1) > 0.005 {
		t.Errorf("noise of 0.1 has the standard deviation %.3f", got)
	}

	line := rectangles(255, image.Rect(24, 0, 25, testSize.Y))
	blurred := rasterOf(t, applied(t, Settings{"blur": 3}, pngFile(t, "image.png", line))[0])
	positions := lists.Tabulate(testSize.X, func(x int) float64 { return float64(x) })
	profile := lists.Map(blurred.values[:testSize.X], func(v uint16) float64 { return float64(v) })
	if got := stat.PopStdDev(positions, profile); math.Abs(got-3) > 0.1 {
		t.Errorf("a blur of 3 pixels has the standard deviation %.2f", got)
	}
}

// I4: a worker on any CPU, built by any Go, must produce these bytes. A change needs a row in docs/upgrading.md.
func TestBytesAreTheSameOnEveryMachineI4(t *testing.T) {
	hash := sha256.New()
	for _, c := range imageTypes {
		hash.Write(applied(t, everything, loop.Member{Ext: "image.png", Bytes: pattern(c.channels, c.depth).png()})[0].Bytes)
	}
	labelled := applied(t, everything,
		loop.Member{Ext: "image.jpg", Bytes: pattern(3, 8).jpeg(90)},
		pngFile(t, "mask.png", rectangles(1, image.Rect(10, 8, 30, 20))),
		textFile("boxes.json", `[{"class": "a", "box": [5.3, 3.1, 30, 20]}]`))
	for _, m := range labelled {
		hash.Write(m.Bytes)
	}

	const want = "de3013f0f973b5553fddfaa26cb96a1a957548fc80aa9254bf79acae31d919c2"
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the digest is %s, but was %s", got, want)
	}
}

func TestASampleNeedsAReadableImage(t *testing.T) {
	for want, m := range map[string]loop.Member{
		"name one of the sample's files image.png": textFile("text.txt", "hello"),
		"image.png is not a readable image":        textFile("image.png", "hello"),
	} {
		_, _, err := applySettings([]loop.Member{m}, everything, 1)

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, and should say %q", m.Ext, err, want)
		}
	}
}
