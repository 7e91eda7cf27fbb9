package artifacts

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math"
	"math/cmplx"
	"math/rand/v2"
	"testing"
)

// scene is an image of grey levels from 0 to 255, before quantisation.
type scene struct {
	width, height int
	levels        []float64
}

// newScene returns smooth shading with Gaussian noise of the standard deviation sigma.
func newScene(seed uint64, width, height int, sigma float64) scene {
	rng := rand.New(rand.NewPCG(seed, 1))
	return scene{width, height, make([]float64, width*height)}.with(func(x, y int, _ float64) float64 {
		return 128 + 50*math.Sin(float64(x)/17+float64(seed)) + 40*math.Cos(float64(y)/23) + sigma*rng.NormFloat64()
	})
}

func (s scene) with(change func(x, y int, v float64) float64) scene {
	out := scene{s.width, s.height, make([]float64, len(s.levels))}
	for i, v := range s.levels {
		out.levels[i] = max(0, min(255, change(i%s.width, i/s.width, v)))
	}
	return out
}

// encoding is a way to store a scene.
type encoding struct {
	name string
	// white is the highest value of the data, and store converts a value to 16 bits.
	white  float64
	store  func(v int) int
	create func(image.Rectangle) draw.Image
	// bits is what the user has to declare for noise to be in levels.
	bits int
}

func (e encoding) image(s scene) draw.Image {
	img := e.create(image.Rect(3, 5, 3+s.width, 5+s.height))
	for i, v := range s.levels {
		img.Set(3+i%s.width, 5+i/s.width, color.Gray16{Y: uint16(e.store(int(math.Round(v / 255 * e.white))))})
	}
	return img
}

func encodings() []encoding {
	gray16 := func(r image.Rectangle) draw.Image { return image.NewGray16(r) }
	same, from8 := func(v int) int { return v }, func(v int) int { return 257 * v }
	var greys color.Palette
	for v := range 256 {
		greys = append(greys, color.Gray{Y: uint8(v)})
	}

	all := []encoding{
		{"grey", 255, from8, func(r image.Rectangle) draw.Image { return image.NewGray(r) }, 0},
		{"RGB", 255, from8, func(r image.Rectangle) draw.Image { return image.NewRGBA(r) }, 0},
		{"RGBA", 255, from8, func(r image.Rectangle) draw.Image { return image.NewNRGBA(r) }, 0},
		{"palette", 255, from8, func(r image.Rectangle) draw.Image { return image.NewPaletted(r, greys) }, 0},
		{"CMYK", 255, from8, func(r image.Rectangle) draw.Image { return image.NewCMYK(r) }, 0},
		{"16-bit grey", 65535, same, gray16, 0},
		{"16-bit RGB", 65535, same, func(r image.Rectangle) draw.Image { return image.NewRGBA64(r) }, 0},
		{"16-bit RGBA", 65535, same, func(r image.Rectangle) draw.Image { return image.NewNRGBA64(r) }, 0},
	}

	for _, bits := range []int{8, 10, 12, 14} {
		white := 1<<bits - 1
		all = append(all,
			encoding{fmt.Sprint(bits, " low bits"), float64(white), same, gray16, bits},
			encoding{fmt.Sprint(bits, " high bits"), float64(white), func(v int) int { return v << (16 - bits) }, gray16, 0},
			encoding{fmt.Sprint(bits, " bits scaled"), float64(white), func(v int) int { return v * 65535 / white }, gray16, 0})
	}
	return all
}

func checkered(x, y int, v float64) float64 { return v + float64(2-4*((x+y)%2)) }
func banded(_, _ int, v float64) float64    { return 17 * math.Round(v/17) }

// copied copies a patch of side x side pixels.
func copied(s scene, side int) scene {
	return s.with(func(x, y int, v float64) float64 {
		if dx, dy := x-(s.width-side-3), y-(s.height-side-5); dx >= 0 && dx < side && dy >= 0 && dy < side {
			return s.levels[(dy+2)*s.width+dx+4]
		}
		return v
	})
}

func TestEachFaultRaisesItsScoreInEveryEncoding(t *testing.T) {
	clean := newScene(1, 65, 63, 2)
	for _, e := range encodings() {
		for _, bits := range []int{e.bits, 0} {
			of := func(s scene) *Image { return New(e.image(s), bits) }
			p, noisy := of(clean), of(newScene(1, 65, 63, 8)).Noise()
			if noise := p.Noise(); noisy < 3.5*noise || bits == e.bits && (noise < 1.4 || noise > 2) {
				t.Errorf("%s: noise %v for σ 2, and %v for σ 8", e.name, noise, noisy)
			}
			if valid, faulty := p.Checkerboard(), of(clean.with(checkered)).Checkerboard(); valid > 8 || faulty < 500 {
				t.Errorf("%s: checkerboard %v without and %v with one", e.name, valid, faulty)
			}
			if valid, faulty := p.Banding(), of(clean.with(banded)).Banding(); valid > 0.05 || faulty < 0.9 {
				t.Errorf("%s: banding %v without and %v with it", e.name, valid, faulty)
			}
			if valid, faulty := p.Repeats(), of(copied(clean, 16)).Repeats(); valid > 4 || faulty < 75 || faulty > 100 {
				t.Errorf("%s: repeats %v without and %v with a copy", e.name, valid, faulty)
			}
		}
	}
}

func TestHardButValidImagesShowNoBanding(t *testing.T) {
	clean := newScene(2, 64, 64, 2)
	for name, s := range map[string]scene{
		"dark":      clean.with(func(_, _ int, v float64) float64 { return v / 16 }),
		"very dark": clean.with(func(_, _ int, v float64) float64 { return v / 100 }),
		"foggy":     clean.with(func(_, _ int, v float64) float64 { return 200 + v/10 }),
		"saturated": clean.with(func(_, _ int, v float64) float64 { return 2 * v }),
		"tiny":      newScene(2, 6, 6, 60),
	} {
		for _, e := range encodings() {
			if score := New(e.image(s), 0).Banding(); score > 0.55 {
				t.Errorf("%s, %s: banding %v", name, e.name, score)
			}
		}
	}
}

func TestBandingOfAColourImageIsScoredPerChannel(t *testing.T) {
	img := image.NewRGBA(image.Rect(0, 0, 64, 64))
	for channel := range 3 {
		for i, v := range newScene(uint64(channel), 64, 64, 8).with(banded).levels {
			img.Pix[4*i+channel], img.Pix[4*i+3] = uint8(v), 0xff
		}
	}
	if score := New(img, 0).Banding(); score < 0.9 {
		t.Errorf("banding %v", score)
	}
}

func TestStripesAreAPeakAndAnEdgeIsNone(t *testing.T) {
	grey, clean := encodings()[0], newScene(3, 64, 64, 1)
	for name, along := range map[string]func(x, y int) int{"x": func(x, _ int) int { return x }, "y": func(_, y int) int { return y }} {
		stripes := clean.with(func(x, y int, v float64) float64 { return v + float64(along(x, y)%2) })
		edge := clean.with(func(x, y int, v float64) float64 { return v/2 + float64(120*(along(x, y)/32)) })
		if stripes, edge := New(grey.image(stripes), 0).Checkerboard(), New(grey.image(edge), 0).Checkerboard(); stripes < 100 || edge > 4 {
			t.Errorf("along %s: stripes score %v, an edge %v", name, stripes, edge)
		}
	}
}

func TestTransparentPixelsDoNotCount(t *testing.T) {
	s := newScene(4, 64, 64, 6)
	for _, e := range []encoding{encodings()[2], encodings()[7]} {
		img := e.image(s)
		for i := range 64 * 40 { // an invisible checkerboard
			img.Set(3+i%64, 5+i/64, color.NRGBA64{R: uint16(0xffff * ((i + i/64) % 2))})
		}
		if p := New(img, 0); p.Noise() < 4 || p.Checkerboard() > 8 || p.Banding() > 0.1 {
			t.Errorf("%s: noise %v, checkerboard %v, banding %v", e.name, p.Noise(), p.Checkerboard(), p.Banding())
		}
	}
}

func TestEverySizeHasFiniteScores(t *testing.T) {
	for width := range 13 {
		for height := range 13 {
			for _, img := range []image.Image{encodings()[0].image(newScene(5, width, height, 30)), image.NewNRGBA(image.Rect(0, 0, width, height))} {
				p := New(img, 0)
				if sum := p.Noise() + p.Checkerboard() + p.Banding() + p.Repeats(); !(sum >= 0) || math.IsInf(sum, 0) {
					t.Errorf("%d x %d: the scores sum to %v", width, height, sum)
				}
			}
		}
	}
}

func TestRepeatsInAnImageWithMoreThanMaxWindows(t *testing.T) {
	grey, clean := encodings()[0], newScene(6, 1200, 1000, 3)
	if valid, faulty := New(grey.image(clean), 0).Repeats(), New(grey.image(copied(clean, 24)), 0).Repeats(); valid > 12 || faulty < 100 {
		t.Errorf("repeats %v without and %v with a copy", valid, faulty)
	}
}

func TestSpectraEqualTheFourierTransform(t *testing.T) {
	hann := func(i, n int) float64 { return (1 - math.Cos(2*math.Pi*float64(i)/float64(n))) / 2 }
	for _, size := range [][2]int{{8, 8}, {19, 26}, {30, 15}, {4102, 8}} {
		p := New(encodings()[0].image(newScene(7, size[0], size[1], 20)), 0)
		width, height := size[0]&^1, size[1]&^1
		spectra := p.spectra(width, height)
		for _, nyquist := range [][2]int{{1, 1}, {1, 0}, {0, 1}} {
			for _, k := range [][2]int{{0, 0}, {1, -2}, {-2, 5}, {3, 3}, {-4, -6}, {5, 1}, {6, -4}} {
				fx, fy := float64(nyquist[0])/2+float64(k[0])/float64(width), float64(nyquist[1])/2+float64(k[1])/float64(height)
				var sum complex128
				for i := range width * height {
					x, y := i%width, i/width
					sum += cmplx.Rect(float64(p.luma[y*p.width+x])*hann(x, width)*hann(y, height), -2*math.Pi*(fx*float64(x)+fy*float64(y)))
				}
				if got, want := math.Sqrt(spectra[nyquist[0]][nyquist[1]].power(k[0], k[1])), cmplx.Abs(sum); math.Abs(got-want) > 1e-6*want {
					t.Errorf("%v at %v + %v: %v, want %v", size, nyquist, k, got, want)
				}
			}
		}
	}
}

func BenchmarkScores(b *testing.B) {
	for _, e := range []encoding{encodings()[1], encodings()[5]} {
		img := e.image(newScene(8, 512, 512, 2))
		p := New(img, 0)
		for _, step := range []struct {
			name string
			run  func() float64
		}{{"New", func() float64 { return New(img, 0).step }}, {"Noise", p.Noise}, {"Checkerboard", p.Checkerboard}, {"Banding", p.Banding}, {"Repeats", p.Repeats}} {
			b.Run(e.name+"/"+step.name, func(b *testing.B) {
				for b.Loop() {
					step.run()
				}
			})
		}
	}
}
