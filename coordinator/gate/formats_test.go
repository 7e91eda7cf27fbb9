package gate

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"slices"
	"testing"

	"golang.org/x/image/tiff"

	"hone/loop"
	"hone/tests/long"
)

// sidewaysJPEG stores a square image mirrored along its diagonal, with the EXIF orientation that undoes that.
func sidewaysJPEG(t *testing.T, img image.Image) []byte {
	stored := image.NewRGBA(img.Bounds())
	for y := range stored.Rect.Dy() {
		for x := range stored.Rect.Dx() {
			stored.Set(y, x, img.At(x, y))
		}
	}

	var b bytes.Buffer
	if err := jpeg.Encode(&b, stored, &jpeg.Options{Quality: 98}); err != nil {
		t.Fatal(err)
	}
	const exif = "\xff\xd8\xff\xe1\x00\x22Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x05\x00\x00\x00\x00\x00\x00"
	return append([]byte(exif), b.Bytes()[2:]...)
}

func tiffOf(t *testing.T, img image.Image) []byte {
	var b bytes.Buffer
	if err := tiff.Encode(&b, img, nil); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// drawn returns an image's brightness as the opacity of one grey ink.
func drawn(img image.Image, ink uint8) image.Image {
	out := image.NewNRGBA(img.Bounds())
	for y := range out.Rect.Dy() {
		for x := range out.Rect.Dx() {
			out.SetNRGBA(x, y, color.NRGBA{R: ink, G: ink, B: ink, A: color.GrayModel.Convert(img.At(x, y)).(color.Gray).Y})
		}
	}
	return out
}

func TestGatesReadSamplesOfEveryFormat(t *testing.T) {
	img := landscape(96, 1, math.Abs)
	for name, content := range map[string][]byte{"image.jpg": sidewaysJPEG(t, img), "image.tiff": tiffOf(t, img)} {
		s := withFiles(name, string(content), "label.json", "{}")
		for _, g := range imageGates(t) {
			if ok, reason, _ := judge(t, g, s); !ok {
				t.Errorf("%s rejects %s: %s", g.Name(), name, reason)
			}
		}
		if got := relation(t, &world(t).Space, "{}", picturesOf(encode(t, img)), s); got == "distinct" {
			t.Errorf("%s is no duplicate of the same image as a PNG", name)
		}
	}

	if ok, reason, _ := judge(t, Format{}, picturesOf(sidewaysJPEG(t, img))); ok || reason != "image.png is not a PNG" {
		t.Errorf("a JPEG named image.png: %v, %q", ok, reason)
	}
}

func TestPrivacyFindsCopiesOfRecordsOfEveryFormat(t *testing.T) {
	long.Medium(t)
	for name, store := range map[string]func(image.Image) []byte{
		"jpg":       func(img image.Image) []byte { return sidewaysJPEG(t, img) }, // as an import names it
		"image.png": func(img image.Image) []byte { return tiffOf(t, img) },
		"image.tif": func(img image.Image) []byte { return tiffOf(t, drawn(img, 255)) },
	} {
		c := newClinic(t)
		copied := &Sample{Scenario: c.data["patients"][0].Scenario, Members: slices.Clone(c.data["patients"][0].Members)}
		for i, s := range c.data["patients"] {
			img, err := s.mainImage()
			if err != nil {
				t.Fatal(err)
			}
			c.data["patients"][i] = &Sample{Scenario: s.Scenario, Digest: s.Digest, Members: []loop.Member{{Ext: name, Bytes: store(img)}}}
		}

		_, _, g := c.load("privacy", `{"protected":"patients","holdout":"others"}`)
		if ok, reason, _ := judge(t, g, copied); ok || reason != copyReason {
			t.Errorf("%s: a copy was accepted: %v, %q", name, ok, reason)
		}
	}
}

func TestDuplicatesSeesDrawingsOfAnyGreyOnTransparency(t *testing.T) {
	for _, ink := range []uint8{0, 128, 255} {
		sample := func(size int, seed uint64) *Sample {
			return picturesOf(encode(t, drawn(landscape(size, seed, math.Abs), ink)))
		}
		if copied, other := relation(t, &world(t).Space, "{}", sample(96, 1), sample(192, 1)), relation(t, &world(t).Space, "{}", sample(96, 1), sample(96, 2)); copied != "near" || other != "distinct" {
			t.Errorf("ink %d: an enlarged copy is %s, and another drawing %s", ink, copied, other)
		}
	}
}
