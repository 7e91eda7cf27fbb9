package imagefile

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"testing"
)

// C35: an erasure finds a stored copy by its digest, so a new compiler or library must not change it. The digests are
// those of release 0.7.
func TestReducedCopiesNeverChangeC35(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		format string
		width  int
		want   string
	}{
		{"jpeg", 1500, "fc717518ed00bc37"},
		{"jpeg", 2500, "2e1db5bc402855e9"},
		{"png", 1500, "993c04ae48a6acc9"},
	} {
		random := rand.New(rand.NewPCG(1, 2))
		img := image.NewRGBA(image.Rect(0, 0, c.width, 120))
		for i := range img.Pix {
			img.Pix[i] = byte(i/40%200+random.IntN(30)) | byte(i%4/3*0xff) // opaque, noisy slopes
		}

		var original bytes.Buffer
		if c.format == "jpeg" {
			_ = jpeg.Encode(&original, img, nil) // a buffer never fails
		} else {
			_ = png.Encode(&original, img)
		}
		reduced, _, err := Reduce(original.Bytes())
		if got := fmt.Sprintf("%.8x", sha256.Sum256(reduced.Bytes)); err != nil || got != c.want {
			t.Errorf("%s of width %d: the digest is %s, but was %s; %v", c.format, c.width, got, c.want, err)
		}
	}
}
