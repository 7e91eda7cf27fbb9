package imagefile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"
)

// The image of halves as WebP, for which Go has no encoder.
const (
	lossyWebP    = "RIFF2\x00\x00\x00WEBPVP8 &\x00\x00\x00P\x02\x00\x9d\x01* \x00\x10\x00.%\x18\x8cF\x11\x11\x11\x01\x00\x12%\xa4\x00\x03\xd9@\x00\xfe\xfe\xee\xc5\xbf\xfb?\xd0\x00\x00"
	losslessWebP = "RIFF(\x00\x00\x00WEBPVP8L\x1b\x00\x00\x00/\x1f\xc0\x03\x00\x0f0\xff\xf3?\xff\xf3\x1fx\x10\x08$\xf9K\x0f\xb0@D\xff\x83z\x01\x00"
	animatedWebP = "RIFF\x8e\x00\x00\x00WEBPVP8X\x0a\x00\x00\x00\x02\x00\x00\x00\x1f\x00\x00\x0f\x00\x00ANIM\x06\x00\x00\x00\x00\x00\x00\x00\x00\x00ANMF4\x00\x00\x00\x00\x00\x00\x00\x00\x00\x1f\x00\x00\x0f\x00\x00\x00\x00\x00\x02VP8L\x1b\x00\x00\x00/\x1f\xc0\x03\x00\x0f0\xff\xf3?\xff\xf3\x1fx\x10\x08$\xfbK\x07\xb0@D\xff\xa3X\x01\x00ANMF&\x00\x00\x00\x08\x00\x00\x00\x00\x00\x0f\x00\x00\x0f\x00\x00\x00\x00\x00\x00VP8L\x0e\x00\x00\x00/\x0f\xc0\x03\x00\x07\x10\x11\xfd\x0fDD\xff\x03"
)

// halves has 32 x 16 pixels: black on the left, white on the right.
func halves() image.Image {
	img := image.NewGray(image.Rect(0, 0, 32, 16))
	for i := range img.Pix {
		img.Pix[i] = uint8(i / 16 % 2 * 255)
	}
	return img
}

func ordinary(t testing.TB) map[string][]byte {
	files := map[string][]byte{"lossy webp": []byte(lossyWebP), "lossless webp": []byte(losslessWebP)}
	for name, encode := range map[string]func(io.Writer, image.Image) error{
		"png": png.Encode, "bmp": bmp.Encode,
		"jpeg": func(w io.Writer, m image.Image) error { return jpeg.Encode(w, m, nil) },
		"gif":  func(w io.Writer, m image.Image) error { return gif.Encode(w, m, nil) },
		"tiff": func(w io.Writer, m image.Image) error {
			return tiff.Encode(w, m, &tiff.Options{Compression: tiff.Deflate})
		},
	} {
		var b bytes.Buffer
		if err := encode(&b, halves()); err != nil {
			t.Fatal(err)
		}
		files[name] = b.Bytes()
	}

	return files
}

// tiffOf is a TIFF of 4 x 2 grey pixels whose tags are changed by more. Its directory precedes its 32 bytes of data.
func tiffOf(order binary.AppendByteOrder, big bool, more map[uint16]uint16) []byte {
	tags := map[uint16]uint16{tagWidth: 4, tagHeight: 2, 258: 8, tagCompression: 1, 262: 1, tagStripOffsets: 400, tagStripSize: 32}
	maps.Copy(tags, more)
	b, word := []byte("II"), 4
	if order == binary.BigEndian {
		b = []byte("MM")
	}

	if big {
		b, word = order.AppendUint64(order.AppendUint64(order.AppendUint16(order.AppendUint16(order.AppendUint16(b, 43), 8), 0), 16), uint64(len(tags))), 8
	} else {
		b = order.AppendUint16(order.AppendUint32(order.AppendUint16(b, 42), 8), uint16(len(tags)))
	}

	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		if b = order.AppendUint16(order.AppendUint16(b, tag), 3); big {
			b = order.AppendUint64(b, 1)
		} else {
			b = order.AppendUint32(b, 1)
		}
		b = append(order.AppendUint16(b, tags[tag]), make([]byte, word-2)...)
	}
	return append(b, make([]byte, 432-len(b))...)
}

func withOrientation(photo []byte, order binary.AppendByteOrder, orientation uint16) []byte {
	exif := append([]byte("Exif\x00\x00"), tiffOf(order, false, map[uint16]uint16{tagOrientation: orientation})...)
	return slices.Concat(binary.BigEndian.AppendUint16([]byte("\xff\xd8\xff\xe1"), uint16(2+len(exif))), exif, photo[2:])
}

func grey(img image.Image, x, y int) uint8 {
	return color.GrayModel.Convert(img.At(x, y)).(color.Gray).Y
}

func TestEveryFormatGivesTheSamePixels(t *testing.T) {
	for name, content := range ordinary(t) {
		img, err := Decode(content, 512)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if black, white := grey(img, 4, 8), grey(img, 28, 8); img.Bounds() != halves().Bounds() || black > 2 || white < 253 {
			t.Errorf("%s: %v, black is %d and white %d", name, img.Bounds(), black, white)
		}

		if _, err := Open(content, 511); err == nil || !strings.Contains(err.Error(), "has 32 x 16 pixels") {
			t.Errorf("%s over the limit: %v", name, err)
		}
		if _, err := Decode(content[:len(content)*3/5], 512); err == nil || errors.Is(err, ErrVariant) {
			t.Errorf("%s cut short: %v", name, err)
		}
	}
}

func TestOrientation(t *testing.T) {
	// Where each orientation shows the white half.
	for i, want := range []string{"right", "left", "left", "right", "bottom", "bottom", "top", "top"} {
		for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
			content := withOrientation(ordinary(t)["jpeg"], order, uint16(i+1))
			f, unread := Open(content, 512)
			img, err := Decode(content, 512)
			if err := errors.Join(unread, err); err != nil {
				t.Fatal(err)
			}

			img = Upright(img, content)
			at := map[string]image.Point{"right": {28, 8}, "left": {4, 8}, "bottom": {8, 28}, "top": {8, 4}}[want]
			if img.Bounds().Size() != image.Pt(f.Width, f.Height) || grey(img, at.X, at.Y) < 253 || Orientation(WithoutOrientation(content)) != 1 {
				t.Errorf("orientation %d, %v: %v, and the %s is not white", i+1, order, img.Bounds(), want)
			}
		}
	}

	deep := image.NewGray16(image.Rect(0, 0, 1, 2))
	deep.SetGray16(0, 0, color.Gray16{Y: 1001})
	if got := Upright(deep, tiffOf(binary.BigEndian, false, map[uint16]uint16{tagOrientation: 6})).At(1, 0); got != (color.Gray16{Y: 1001}) {
		t.Errorf("a 16-bit value became %v", got)
	}
}

func TestAVariantHasASizeAndIsNotCalledDamaged(t *testing.T) {
	if _, err := Decode(tiffOf(binary.BigEndian, false, nil), 512); err != nil {
		t.Fatal(err)
	}

	for name, content := range map[string][]byte{
		"32-bit integers":    tiffOf(binary.BigEndian, false, map[uint16]uint16{258: 32}),
		"signed integers":    tiffOf(binary.LittleEndian, false, map[uint16]uint16{339: 2}),
		"Zstandard":          tiffOf(binary.LittleEndian, false, map[uint16]uint16{tagCompression: 50000}),
		"separate planes":    tiffOf(binary.LittleEndian, false, map[uint16]uint16{tagPlanar: 2, tagSamples: 3}),
		"reversed bits":      tiffOf(binary.LittleEndian, false, map[uint16]uint16{tagFillOrder: 2}),
		"big-endian BigTIFF": tiffOf(binary.BigEndian, true, nil),
		"animation":          []byte(animatedWebP),
	} {
		if f, err := Open(content, 512); err != nil || f.Width != 2*f.Height {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
		if _, err := Decode(content, 512); !errors.Is(err, ErrVariant) {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := Decode(content[:len(content)-3], 512); !errors.Is(err, errTruncated) {
			t.Errorf("%s cut short: %v", name, err)
		}
	}

	arithmetic := bytes.Replace(ordinary(t)["jpeg"], []byte("\xff\xc0"), []byte("\xff\xc9"), 1)
	if _, err := Open(arithmetic, 512); !errors.Is(err, ErrVariant) {
		t.Errorf("arithmetic coding: %v", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, content := range ordinary(f) {
		f.Add(content)
	}

	f.Add(tiffOf(binary.BigEndian, true, map[uint16]uint16{tagOrientation: 6}))
	f.Add(withOrientation(ordinary(f)["jpeg"], binary.LittleEndian, 8))
	f.Fuzz(func(t *testing.T, content []byte) {
		if img, err := Decode(content, 1<<16); err == nil && Upright(img, content).Bounds().Empty() {
			t.Error("the image is empty")
		}
		WithoutOrientation(content)
	})
}
