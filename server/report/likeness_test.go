package report

import (
	"image"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/dataset/media/quality/neighbours"
)

// striped describes n noisy images with a bright stripe in a column.
func striped(random *rand.Rand, n, column int) (out []*neighbours.Views) {
	for range n {
		img := image.NewGray(image.Rect(0, 0, 16, 16))
		for i := range img.Pix {
			if img.Pix[i] = uint8(random.IntN(60)); i%16 == column {
				img.Pix[i] += 190
			}
		}
		out = append(out, neighbours.WholeFraming(img.Rect.Size(), img.Rect.Size()).Describe(img))
	}
	return out
}

func TestGapClosesOnlyIfSamplesComeNearer(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	heldOut, real, unlike := striped(random, 30, 2), striped(random, 40, 2), striped(random, 40, 9)
	units := neighbours.NewReal(real)
	for name, c := range map[string]struct {
		dataset []*neighbours.Views
		want    float64
	}{
		"like the real images":     {striped(random, 200, 2), 1},
		"merely more of the first": {striped(random, 400, 9), 0},
	} {
		if g := measureGap(units, heldOut, unlike, c.dataset, real); g.Closed == nil || *g.Closed < c.want-0.02 || *g.Closed > c.want+0.02 {
			t.Errorf("%s: %+v, closed %v", name, g, g.Interval)
		}
	}

	if g := measureGap(units, heldOut, striped(random, 40, 2), striped(random, 400, 2), real); g.Closed != nil {
		t.Errorf("without a gap, %v of it closed: %+v", *g.Closed, g)
	}
}

func TestFarImagesAreTheKindThatSamplesLack(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	real := slices.Concat(striped(random, 3, 9), striped(random, 30, 2))
	far := farImages(neighbours.NewReal(real), real, striped(random, 300, 2))
	if slices.Sort(far); !slices.Equal(far, []int{0, 1, 2}) {
		t.Errorf("far: %v", far)
	}
}

func TestSimilarityIsClaimedOnlyIfSignificantAndNeverAsAGain(t *testing.T) {
	for closed, want := range map[float64]string{.5: "look more like", .2: "not significant", -.5: "look less like"} {
		gap := &Gap{Closed: &closed, Interval: []float64{closed - .3, closed + .3}}
		tilt := GateTilt{Likeness: &Likeness{Gap: gap}}
		text := strings.Join(tilt.Sentences(), " ")
		if !strings.Contains(text, want) || !strings.Contains(text, "does not show that a model gains") {
			t.Errorf("want %q: %s", want, text)
		}
	}
}
