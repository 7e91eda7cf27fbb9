package fingerprint

import (
	"fmt"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop/sample"
	"hone/tests/long"
)

// blocky returns an image of 23 x 19 blocks with colours that depend only on the seed.
func blocky(width, height int, seed uint64) *image.NRGBA {
	img := image.NewNRGBA(image.Rect(3, 5, 3+width, 5+height))
	for y := range height {
		for x := range width {
			v := sample.Mix64(seed<<16 + uint64(x*23/width*19+y*19/height))
			img.Set(3+x, 5+y, color.NRGBA{uint8(v), uint8(v >> 8), uint8(v >> 16), 255})
		}
	}
	return img
}

// The fixed-point transform of averaged cells agrees with the DCT of all pixels in floating point.
func TestSpectrumAgreesWithTheDCT(t *testing.T) {
	long.Medium(t)
	for _, size := range []image.Point{{24, 24}, {28, 51}, {64, 64}, {100, 70}, {200, 130}} {
		img := blocky(size.X, size.Y, 1)
		s, _ := SpectrumOf(img)

		var want []float64
		for _, low := range []bool{true, false} {
			for f := range HashBits {
				u, v, sum := f%frequencies, f/frequencies, 0.0
				if (u < lowFrequencies && v < lowFrequencies) != low {
					continue
				}

				for i := range size.X * size.Y {
					x, y := i%size.X, i/size.X
					p := img.NRGBAAt(3+x, 5+y)
					sum += (.299*float64(p.R) + .587*float64(p.G) + .114*float64(p.B)) *
						math.Cos(math.Pi*float64(u+1)*(float64(x)+.5)/float64(size.X)) * math.Cos(math.Pi*float64(v+1)*(float64(y)+.5)/float64(size.Y))
				}
				want = append(want, sum/float64(size.X*size.Y))
			}
		}

		var power, noise float64
		for i, c := range s.Coefficients {
			power, noise = power+want[i]*want[i], noise+math.Pow(float64(c)/(level<<fractionBits)-want[i], 2)
		}
		if limit := map[bool]float64{true: .01, false: .15}[max(size.X, size.Y) <= grid]; math.Sqrt(noise/power) > limit {
			t.Errorf("%v: relative error %.3f, above %v", size, math.Sqrt(noise/power), limit)
		}
	}
}

// Stored fingerprints are compared with new ones, so a hash must never change.
func TestHashesAreStable(t *testing.T) {
	s, _ := SpectrumOf(blocky(100, 70, 1))
	h, tone, _ := s.Hash()
	text, _ := HashText("Where is the card that I ordered two weeks ago?")
	const want = "[23a6b50ca724e4fd 27ae2a179ab3a0c4 3a567f4897a0d6a ba40e5bf32cbf22d] [129 126 129 150] [e04395ce9de7657d f54114143b184f2b 7048a9a442229dda 93497c0a7cb47c14]"
	if got := fmt.Sprintf("%x %v %x", h, tone, text); got != want {
		t.Errorf("got %s", got)
	}

	short, _ := HashParts([]Part{{Text: "Where is the card that I ordered two weeks ago?"}})
	if stored := (Fingerprint{Digest: Digest{1}, Near: true, Hash: text}); !(&Fingerprint{Near: true, Hash: short, Tone: TextTone}).Matches(&stored) {
		t.Error("a short text does not match its fingerprint from HashText")
	}
	parts, _ := HashParts([]Part{{Text: "ok"}, {Text: "新卡，还没有收到"}, {Text: fmt.Sprint(rand.New(rand.NewPCG(1, 1)).Perm(150))}})
	if got := fmt.Sprintf("%x", parts); got != "[24e7279c2e1e0db0 fb121c8f65aed22a 14297888df3dc3fa 5b06bc1121114a2b]" {
		t.Errorf("got %s", got)
	}
}

func TestMedian(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random, most := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)), rapid.Int32Range(1, math.MaxInt32).Draw(t, "most")
		values := make([]int32, 2*rapid.IntRange(1, 96).Draw(t, "pairs"))
		for i := range values {
			values[i] = random.Int32N(most)
			values[i] -= random.Int32N(most)
		}
		if want, got := slices.Sorted(slices.Values(values))[len(values)/2-1], median(values); got != want {
			t.Fatalf("%d, want %d", got, want)
		}
	})
}

// The distance between MinHashes estimates 128(1-J).
func TestTextDistanceFollowsJaccardSimilarity(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	letters := make([]rune, 1600)
	for i := range letters {
		letters[i] = 0x4e00 + random.Int32N(20_000) // Chinese has no spaces
	}

	for _, shift := range []int{0, 40, 200, 400, 800} {
		a, _ := HashText(string(letters[:800]))
		b, _ := HashText(string(letters[shift : 800+shift]))
		shingles := 800 - shortShingle + 1
		shared := float64(max(0, shingles-shift))
		want := 128 * (1 - shared/(2*float64(shingles)-shared))
		if got := float64(a.Distance(&b)); math.Abs(got-want) > 3*math.Sqrt(want) {
			t.Errorf("shifted by %d: distance %v, want about %.0f", shift, got, want)
		}
	}
}
