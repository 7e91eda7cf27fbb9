package gate

import (
	"crypto/sha256"
	"image"
	"image/color"
	"math/rand/v2"
	"testing"

	"hone/dataset/media/description"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
)

// noisySample is a grey image of about that brightness, from 0 to 1, in the low bits of a 16-bit file.
func noisySample(t *testing.T, random *rand.Rand, brightness float64, bits int) *Sample {
	t.Helper()
	img := image.NewGray16(image.Rect(0, 0, 16, 16))
	for i := range 16 * 16 {
		value := (brightness + 0.05*random.Float64()) * float64(int(1)<<bits-1)
		img.SetGray16(i%16, i/16, color.Gray16{Y: uint16(value)})
	}

	content := encode(t, img)
	return &Sample{
		Digest:  sha256.Sum256(content),
		Members: []loop.Member{{Ext: "image.png", Bytes: content}},
	}
}

// The real images are of medium brightness. Samples like them score highest, whichever bits each side uses.
func TestLikenessIgnoresTheBitDepth(t *testing.T) {
	brightness := []float64{0.02, 0.5, 0.9}
	for _, bits := range []struct{ real, samples int }{{10, 16}, {16, 12}, {14, 10}} {
		c := newClinic(t)
		random := rand.New(rand.NewPCG(1, 2))
		for range 40 {
			c.data["sensor"] = append(c.data["sensor"], noisySample(t, random, brightness[1], bits.real))
		}
		var generated []description.Sample
		for i := range 60 {
			sample := noisySample(t, random, brightness[i%3], bits.samples)
			generated = append(generated, description.InMemory(sample.Digest, sample.Members))
		}
		samples := description.Listed(generated)

		stage, gating, _ := c.load("likeness", `{"reference":"sensor"}`)
		views, _, err := stage.Inspector().Compare(t.Context(), c.space, gating, samples, samples)
		if err != nil {
			t.Fatal(err)
		}
		tone, _ := lists.First(views, func(v neighbours.Comparison) bool { return v.View == "tone" })

		totals := make([]float64, 3)
		for i, score := range tone.Scores {
			totals[i%3] += score
		}
		if totals[1] <= max(totals[0], totals[2]) {
			t.Errorf("%+v: the total scores by brightness are %v", bits, totals)
		}
	}
}
