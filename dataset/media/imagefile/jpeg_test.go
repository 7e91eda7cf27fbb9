package imagefile

import (
	"bytes"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"slices"
	"testing"
)

// plainJPEG returns a file without metadata. It shows noise, so that its scan contains the byte FF.
func plainJPEG(t testing.TB) []byte {
	t.Helper()
	img := image.NewRGBA(image.Rect(0, 0, 40, 40))
	_, _ = rand.NewChaCha8([32]byte{}).Read(img.Pix)
	var file bytes.Buffer
	if err := jpeg.Encode(&file, img, &jpeg.Options{Quality: 100}); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestStripJPEGKeepsOnlyWhatDecidesThePixels(t *testing.T) {
	plain := plainJPEG(t)
	withSegment := func(segment string) []byte { return slices.Concat(plain[:2], []byte(segment), plain[2:]) }
	adobe := withSegment("\xff\xee\x00\x0eAdobe\x00\x64\x00\x00\x00\x00\x00")

	for name, c := range map[string]struct{ file, want []byte }{
		"no metadata":           {plain, plain},
		"EXIF with a thumbnail": {withSegment("\xff\xe1\x00\x0cExif\x00\x00\xff\xd8\xff\xd9"), plain},
		"a comment":             {withSegment("\xff\xfe\x00\x06home"), plain},
		"an appended video":     {slices.Concat(plain, []byte("ftyp\xff\xd9")), plain},
		"a colour transform":    {adobe, adobe},
		"truncated":             {plain[:len(plain)-9], nil},
		"another format":        {[]byte("GIF89a"), nil},
	} {
		if got := StripJPEG(c.file); !bytes.Equal(got, c.want) {
			t.Errorf("%s: got %d bytes, want %d", name, len(got), len(c.want))
		}
	}
}

func FuzzStripJPEG(f *testing.F) {
	f.Add(plainJPEG(f))
	f.Add([]byte("\xff\xd8\xff\xda\x00\x00\xff"))
	f.Fuzz(func(t *testing.T, file []byte) {
		if stripped := StripJPEG(file); len(stripped) > len(file) {
			t.Errorf("%d bytes grew to %d", len(file), len(stripped))
		}
	})
}
