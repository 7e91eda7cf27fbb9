package report

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"slices"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"

	"hone/loop"
)

// ramp returns an image of 40 x 20 pixels whose values rise to 12 bits, and the same with 8 bits.
func ramp() (deep *image.Gray16, shallow *image.Gray) {
	deep = image.NewGray16(image.Rect(0, 0, 40, 20))
	shallow = image.NewGray(deep.Rect)
	for i := range shallow.Pix {
		deep.SetGray16(i%40, i/40, color.Gray16{Y: uint16(5 * i)})
		shallow.Pix[i] = uint8(i / 4)
	}
	return deep, shallow
}

func TestFullSizeShowsWhatTheWebUIDoes(t *testing.T) {
	deep, shallow := ramp()
	var asTIFF, asBMP, asJPEG bytes.Buffer
	tiff.Encode(&asTIFF, deep, nil)
	bmp.Encode(&asBMP, shallow)
	jpeg.Encode(&asJPEG, shallow, nil)
	const turnRight = "\xff\xe1\x00\x1eExif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00"

	for name, stored := range map[string]loop.Member{
		"12 bits": {Ext: "png", Bytes: encoded(t, deep)},
		"TIFF":    {Ext: "tif", Bytes: asTIFF.Bytes()},
		"BMP":     {Ext: "bmp", Bytes: asBMP.Bytes()},
		"turned":  {Ext: "jpg", Bytes: slices.Concat([]byte("\xff\xd8"+turnRight), asJPEG.Bytes()[2:])},
	} {
		want, _ := Draw([]loop.Member{stored}, Drawing{Size: 1600})

		file, err := FullSize([]loop.Member{stored})

		got, decodeErr := png.Decode(bytes.NewReader(file.Bytes))
		if err != nil || decodeErr != nil || file.Ext != "png" || got.Bounds() != want.Bounds() {
			t.Fatalf("%s: got a %s file: %v, %v", name, file.Ext, err, decodeErr)
		}
		for i := range 20 {
			if color.GrayModel.Convert(got.At(i, i)) != color.GrayModel.Convert(want.At(i, i)) {
				t.Errorf("%s: the pixel %d, %[2]d is %v, want %v", name, i, got.At(i, i), want.At(i, i))
			}
		}
	}
}

func TestFullSizeKeepsAnOrdinaryPhotographAndSkipsItsMask(t *testing.T) {
	deep, shallow := ramp()
	photograph := loop.Member{Ext: "png", Bytes: encoded(t, shallow)}

	file, err := FullSize([]loop.Member{{Ext: "mask.png", Bytes: encoded(t, deep)}, photograph})

	if err != nil || !bytes.Equal(file.Bytes, photograph.Bytes) {
		t.Errorf("got %s with %d bytes: %v", file.Ext, len(file.Bytes), err)
	}
}
