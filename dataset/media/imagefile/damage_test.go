package imagefile

import (
	"bytes"
	"image"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"testing"

	"golang.org/x/image/bmp"
	"golang.org/x/image/tiff"
)

func TestDamageFindsATruncatedFileOfEachFormat(t *testing.T) {
	for format, encode := range map[string]func(io.Writer, image.Image) error{
		"png":  png.Encode,
		"bmp":  bmp.Encode,
		"jpeg": func(w io.Writer, m image.Image) error { return jpeg.Encode(w, m, nil) },
		"gif":  func(w io.Writer, m image.Image) error { return gif.Encode(w, m, nil) },
		"tiff": func(w io.Writer, m image.Image) error { return tiff.Encode(w, m, nil) },
	} {
		var file bytes.Buffer
		if err := encode(&file, image.NewGray(image.Rect(0, 0, 300, 300))); err != nil {
			t.Fatal(err)
		}
		whole := file.Bytes()

		if Damage(whole) != nil || Damage(append(whole, 0, 0)) != nil {
			t.Errorf("%s: a complete file, or one with padding, counts as damaged", format)
		}
		for _, length := range []int{0, 5, len(whole) / 2, len(whole) * 9 / 10} {
			if Damage(whole[:length]) == nil {
				t.Errorf("%s: %d of %d bytes count as complete", format, length, len(whole))
			}
		}
	}
}
