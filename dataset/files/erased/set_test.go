package erased

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"testing"

	"hone/api"
	"hone/dataset/media/imagefile"
	"hone/loop"
)

// photograph returns a file with opaque, noisy slopes.
func photograph(format string, width int) []byte {
	random := rand.New(rand.NewPCG(1, 2))
	img := image.NewRGBA(image.Rect(0, 0, width, 120))
	for i := range img.Pix {
		img.Pix[i] = byte(i/40%200+random.IntN(30)) | byte(i%4/3*0xff)
	}

	var file bytes.Buffer
	if format == "jpeg" {
		_ = jpeg.Encode(&file, img, nil) // a buffer never fails
	} else {
		_ = png.Encode(&file, img)
	}
	return file.Bytes()
}

func example(image []byte) []loop.Member { return []loop.Member{{Ext: "image.png", Bytes: image}} }

// C35: the digests are those of the copies that release 0.7 stored.
func TestAFingerprintOfAnEarlierReleaseStillMatchesC35(t *testing.T) {
	for name, c := range map[string]struct {
		format string
		width  int
		want   string
	}{
		"a JPEG that was stored as a JPEG": {"jpeg", 1500, "fc717518ed00bc37"},
		"a JPEG that was stored as a PNG":  {"jpeg", 2500, "2e1db5bc402855e9"},
		"a PNG":                            {"png", 1500, "993c04ae48a6acc9"},
	} {
		t.Run(name, func(t *testing.T) {
			original := photograph(c.format, c.width)
			reduced := derive(example(original)[0], api.FormReduced).Bytes

			digest := sha256.Sum256(EarlierCopy(reduced))
			if got := fmt.Sprintf("%.8x", digest); got != c.want {
				t.Fatalf("the digest is %s, but was %s", got, c.want)
			}

			size := imagefile.ReducedSize(image.Pt(c.width, 120))
			gone := NewSet()
			gone.Add(api.Fingerprint{Digest: digest, Form: api.FormReduced, Pixels: size.X * size.Y})
			if !gone.Has(example(original)) || !gone.Has(example(reduced)) {
				t.Error("the original, or today's copy of it, is not recognised")
			}
		})
	}
}

func TestACopyOfAnErasedImageIsRecognisedWhateverItsEncoderC35(t *testing.T) {
	original := example(photograph("png", 1500))[0]
	gone := NewSet()
	gone.Add(api.Fingerprint{Digest: sha256.Sum256(original.Bytes)})

	for name, c := range map[string]struct {
		image    []byte
		isErased bool
	}{
		"a reduced copy is erased":           {derive(original, api.FormReduced).Bytes, true},
		"a converted copy is erased":         {derive(original, ".jpg").Bytes, true},
		"a copy of a copy is erased":         {derive(derive(original, ".jpg"), api.FormReduced).Bytes, true},
		"a copy in other bytes is erased":    {imagefile.DerivedFrom(original.Bytes, photograph("jpeg", 40)), true},
		"the copy of another image is kept":  {derive(example(photograph("png", 1400))[0], api.FormReduced).Bytes, false},
		"an image without an origin is kept": {photograph("jpeg", 40), false},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := imagefile.Decode(c.image, imagefile.MaxPhotographPixels); err != nil {
				t.Fatal(err)
			}
			if got := gone.Has(example(c.image)); got != c.isErased {
				t.Errorf("Has = %v", got)
			}
		})
	}
}
