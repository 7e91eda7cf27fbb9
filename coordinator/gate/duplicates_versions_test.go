package gate

import (
	"bytes"
	"encoding/hex"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"slices"
	"testing"

	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
)

// saturatedJPEG has coloured rectangles, whose edges are clipped when they are decoded.
func saturatedJPEG(t *testing.T) []byte {
	img := image.NewRGBA(image.Rect(0, 0, 75, 61))
	for i := range 40 {
		colour := color.RGBA{R: uint8(i % 2 * 255), G: uint8(i / 2 % 2 * 255), B: uint8(i / 4 % 2 * 255), A: 255}
		place := image.Rect(0, 0, 3+i*7%19, 3+i*5%17).Add(image.Pt(i*i*13%70, i*i*i*7%57))
		draw.Draw(img, place, image.NewUniform(colour), image.Point{}, draw.Src)
	}

	var file bytes.Buffer
	if err := jpeg.Encode(&file, img, nil); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// fingerprintIn returns the gate's label and a file's fingerprint in a campaign.
func fingerprintIn(t *testing.T, gating *loop.Gating, ext string, file []byte) (string, fingerprint.Fingerprint) {
	t.Helper()
	loaded, err := New(Options{}).Load(t.Context(), &loop.Space{}, []string{"duplicates"}, gating)
	if err != nil {
		t.Fatal(err)
	}

	s := withFiles(ext, string(file))
	judge(t, loaded.Gates[0], s)
	f, err := fingerprint.Decode(s.Fingerprint())
	if err != nil {
		t.Fatal(err)
	}
	return loaded.Versions, f
}

// C28: a running campaign compares new samples with stored fingerprints, so those of a version must never change.
func TestEachVersionOfDuplicatesKeepsItsFingerprints(t *testing.T) {
	deep := image.NewGray16(image.Rect(0, 0, 70, 30))
	for i := range deep.Pix {
		deep.Pix[i] = byte(i * i / 97)
	}

	for ext, c := range map[string]struct {
		file                         []byte
		digest2, digest3, similarity string
	}{
		"image.jpg": {
			saturatedJPEG(t), "63c487e81e2f2a3f1bd08cca", "f4970765549125ee3c7504a6",
			"3b7ca6fbaebf977f09effbc559834737ea8ded563ae7b47101dc439e94414a525a494da114",
		},
		"image.png": {
			encode(t, deep), "a0f74d442ae4340f52054d79", "3e65a3cbc707302655fe1fc4",
			"3d1a98ca0276c60adbb9b78c9d2f3c989d58f39e3369e8329a2131f9c62226237c7c7c9114",
		},
	} {
		for _, version := range []struct {
			gating        *loop.Gating
			label, digest string
		}{
			{nil, "duplicates@2", c.digest2},
			{&loop.Gating{FastFingerprints: true}, "duplicates@3", c.digest3},
		} {
			label, f := fingerprintIn(t, version.gating, ext, c.file)
			got := hex.EncodeToString(f.Encode())
			if want := "02" + version.digest + c.similarity; label != version.label || got != want {
				t.Errorf("%s: %s gives %s, want %s and %s", ext, label, got, version.label, want)
			}
		}
	}
}

func TestFastFingerprintsFindCopiesOfAJPEG(t *testing.T) {
	fast := &loop.Gating{FastFingerprints: true}
	file := saturatedJPEG(t)
	_, original := fingerprintIn(t, fast, "image.jpg", file)

	commented := slices.Concat(file[:2], []byte("\xff\xfe\x00\x04hi"), file[2:])
	if _, f := fingerprintIn(t, fast, "image.jpg", commented); f.Digest != original.Digest {
		t.Error("a JPEG with other metadata is no exact copy")
	}

	decoded, err := jpeg.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	converted := image.NewRGBA(decoded.Bounds())
	draw.Draw(converted, converted.Rect, decoded, image.Point{}, draw.Src)
	if _, f := fingerprintIn(t, fast, "image.png", encode(t, converted)); !f.Matches(&original) {
		t.Error("a PNG copy is no near duplicate")
	}
}
