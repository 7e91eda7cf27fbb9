package neighbours

import (
	"image"
	"image/color"
	"image/draw"
	"math"
	"math/rand/v2"
	"testing"
)

// blobs draws a smooth random image.
func blobs(random *rand.Rand, width, height int) *image.Gray {
	img := image.NewGray(image.Rect(0, 0, width, height))
	for range 12 {
		cx, cy := random.Float64(), random.Float64()
		for i := range img.Pix {
			dx, dy := float64(i%width)/float64(width)-cx, float64(i/width)/float64(height)-cy
			img.Pix[i] = uint8(min(255, float64(img.Pix[i])+70*math.Exp(-60*(dx*dx+dy*dy))))
		}
	}
	return img
}

func TestThumbnailAveragesByAreaInEveryFormat(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	const side = 4
	for _, size := range []image.Point{{1, 1}, {3, 7}, {13, 5}, {8, 8}} {
		grey, want := blobs(random, size.X, size.Y), make([]float64, side*side)
		for y := range size.Y * side { // enlarge by side, so that cells have whole pixels
			for x := range size.X * side {
				want[y/size.Y*side+x/size.X] += float64(grey.GrayAt(x/side, y/side).Y) / 255 / float64(size.X*size.Y)
			}
		}

		at := grey.Rect.Add(image.Pt(2, 3))
		for _, img := range []draw.Image{image.NewGray(at), image.NewGray16(at), image.NewRGBA(at), image.NewNRGBA(at), image.NewNRGBA64(at)} {
			draw.Draw(img, at, grey, image.Point{}, draw.Src)
			for i, got := range NewThumbnail(img, side).luma {
				if math.Abs(float64(got)-want[i]) > 1e-5 {
					t.Fatalf("%T of %v: cell %d is %v, not %v", img, size, i, got, want[i])
				}
			}
		}
	}
}

func TestColourCounts(t *testing.T) {
	filled := func(c color.Color) []float32 {
		img := image.NewRGBA(image.Rect(0, 0, 9, 9))
		draw.Draw(img, img.Rect, image.NewUniform(c), image.Point{}, draw.Src)
		return Normalised(img)
	}
	red, blue, grey := filled(color.RGBA{200, 0, 0, 255}), filled(color.RGBA{0, 0, 200, 255}), filled(color.Gray{77})
	if dot(red, blue) > 0 || dot(grey, grey) != 0 {
		t.Errorf("red · blue = %v, grey · grey = %v", dot(red, blue), dot(grey, grey))
	}
}

func TestClassesAverageTheNearestFive(t *testing.T) {
	var c Classes
	for i := range 8 {
		c.Add(0, []float32{float32(8 - i)})
		c.Add(1, []float32{float32(-2 - 2*i)})
	}

	c.Add(2, []float32{0}) // too few to count
	if distance, ratio := c.Score(0, []float32{0}); math.Abs(distance-3) > 1e-6 || math.Abs(ratio-0.5) > 1e-6 {
		t.Errorf("distance %v, ratio %v", distance, ratio)
	}
	if distance, ratio := c.Score(2, []float32{0}); !math.IsNaN(distance) || !math.IsNaN(ratio) {
		t.Errorf("a class with one reference: distance %v, ratio %v", distance, ratio)
	}
}

func TestCopyRatioFindsAlteredCopies(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	for _, side := range []int{20, 70} {
		var set Records
		var images []*image.Gray
		altered := func(from *image.Gray, value func(x, y int) float64) *Record {
			img := image.NewGray(from.Rect)
			for i := range img.Pix {
				img.Pix[i] = uint8(min(255, max(0, value(i%side, i/side))))
			}
			return NewRecord(img, RecordSide(img))
		}

		for range 60 {
			img := blobs(random, side, side)
			images = append(images, img)
			set.Add(NewRecord(img, RecordSide(img)))
		}

		// A near duplicate in the set must not shrink the spacing of the first record.
		set.Add(altered(images[0], func(x, y int) float64 { return float64(images[0].GrayAt(x, y).Y) + random.Float64()*1.1 }))
		for _, img := range images[:5] {
			at := func(x, y int) float64 { return float64(img.GrayAt(min(x, side-1), y).Y) }
			for name, value := range map[string]func(x, y int) float64{
				"noise":            func(x, y int) float64 { return at(x, y) + 4*random.NormFloat64() },
				"contrast":         func(x, y int) float64 { return at(x, y)/2 + 30 },
				"flip and a shift": func(x, y int) float64 { return at(side-x, y) },
			} {
				if ratio := set.CopyRatio(altered(img, value)); ratio > 0.3 {
					t.Errorf("side %d, %s: ratio %v", side, name, ratio)
				}
			}

			if ratio := set.CopyRatio(NewRecord(blobs(random, side, side), RecordSide(img))); ratio < 0.6 {
				t.Errorf("side %d, an independent image: ratio %v", side, ratio)
			}
		}

		if again := NewRecord(images[3], RecordSide(images[3])); set.Add(again) || set.CopyRatio(again) != 0 {
			t.Errorf("side %d: an equal record was added, or has a ratio", side)
		}
	}
}

func TestMMDAllowsForBoosts(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))

	// The target has 10 % of the rare class.
	draw := func(rare, shift float64, weighted bool) []Weighted {
		set := make([]Weighted, 80)
		for i := range set {
			centre, weight := 0.0, 0.9/(1-rare)
			if random.Float64() < rare {
				centre, weight = 4, 0.1/rare
			}
			if !weighted {
				weight = 1
			}
			set[i] = Weighted{[]float32{float32(centre + random.NormFloat64()), float32(shift + random.NormFloat64())}, weight}
		}
		return set
	}

	for _, c := range []struct {
		name        string
		shift       float64
		weighted    bool
		least, most int
	}{{"boosted and valid", 0, true, 0, 2}, {"the same without weights", 0, false, 36, 40}, {"boosted and shifted", 1.2, true, 36, 40}} {
		alarms := 0
		for range 40 {
			if d := MMD(draw(0.5, c.shift, c.weighted), draw(0.1, 0, true), random); d.Squared > d.Threshold {
				alarms++
			}
		}
		if alarms < c.least || alarms > c.most {
			t.Errorf("%s: %d alarms in 40 batches", c.name, alarms)
		}
	}
}
