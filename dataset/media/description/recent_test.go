package description

import (
	"bytes"
	"context"
	"crypto/sha256"
	"image"
	"image/png"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

// A camera returns the brightness of a pixel in one of a day's frames.
type camera func(random *rand.Rand, frame, x, y int) int

func working(random *rand.Rand, _, x, _ int) int { return 60 + x + random.IntN(8) }
func black(random *rand.Rand, _, _, _ int) int   { return random.IntN(8) }
func frozen(_ *rand.Rand, _, x, y int) int       { return x*7%50 + y }

// withClock prints a time of a few pixels into a corner.
func withClock(c camera) camera {
	return func(random *rand.Rand, frame, x, y int) int {
		if y == 0 && x < 16 {
			return 255 * (frame >> x & 1)
		}
		return c(random, frame, x, y)
	}
}

// days holds the versions of a dataset, the oldest first.
type days struct {
	t        *testing.T
	versions [][]Sample
	opened   map[int]bool
}

func (d *days) add(frames int, c camera, labels ...loop.Member) *days {
	random := rand.New(rand.NewPCG(uint64(len(d.versions)), 0))
	d.versions = append(d.versions, lists.Tabulate(frames, func(frame int) Sample {
		img := image.NewGray(image.Rect(0, 0, 64, 64))
		for i := range img.Pix {
			img.Pix[i] = uint8(c(random, frame, i%64, i/64))
		}
		var file bytes.Buffer
		if err := (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&file, img); err != nil {
			d.t.Fatal(err)
		}
		return InMemory(sha256.Sum256(file.Bytes()), append(slices.Clip(labels), loop.Member{Ext: "png", Bytes: file.Bytes()}))
	}))
	return d
}

func (d *days) pool(c Candidates) (pool *Pool, used []int) {
	for i, samples := range slices.Backward(d.versions) {
		c.Versions = append(c.Versions, loop.Reference{Dataset: "days", Version: i + 1, Samples: uint64(len(samples))})
	}

	d.opened = map[int]bool{}
	in := &Inspector{Read: func(_ context.Context, _ *loop.Space, r loop.Reference, keep func(loop.Digest) bool) Set {
		d.opened[r.Version] = true
		return Listed(lists.Filter(d.versions[r.Version-1], func(s Sample) bool { return keep(s.Digest) }))
	}}
	pool, err := in.Pool(d.t.Context(), nil, c)
	if err != nil {
		d.t.Fatal(err)
	}
	return pool, lists.Map(pool.Used, func(r loop.Reference) int { return r.Version })
}

func TestADayOfAFailedCameraDoesNotSteerC48(t *testing.T) {
	for name, c := range map[string]struct {
		camera camera
		reason string
	}{
		"noise in the dark":    {black, "black or blank in 30 of 30"},
		"black with a clock":   {withClock(black), "black or blank in 30 of 30"},
		"one grey":             {func(_ *rand.Rand, frame, _, _ int) int { return 100 + frame }, "black or blank in 30 of 30"},
		"equal files":          {frozen, "repeats a frame in 29 of 30"},
		"frozen, with a clock": {withClock(frozen), "repeats a frame in 29 of 30"},
	} {
		pool, used := (&days{t: t}).add(30, working).add(30, c.camera).pool(Candidates{New: 1})

		if len(used) > 0 || len(pool.Skipped) != 1 || pool.Skipped[0].Version != 2 || !strings.Contains(pool.Skipped[0].Reason, c.reason) {
			t.Errorf("%s: used %v, skipped %v; want only version 2 skipped, with %q", name, used, pool.Skipped, c.reason)
		}
	}
}

func TestHardButValidPhotographsSteerC48(t *testing.T) {
	for name, c := range map[string]camera{
		"a fine, even texture": func(random *rand.Rand, _, _, _ int) int { return 120 + random.IntN(10) },
		"a scene at night":     func(random *rand.Rand, _, x, _ int) int { return x/5 + random.IntN(8) },
		"a small object on a fixed background without noise": func(_ *rand.Rand, frame, x, y int) int {
			if x/8 == frame%8 && y/8 == frame/8 {
				return 200
			}
			return 0
		},
	} {
		if pool, _ := (&days{t: t}).add(30, c).pool(Candidates{New: 1}); pool.Images() != 30 {
			t.Errorf("%s: %d of 30 images are usable; skipped %v", name, pool.Images(), pool.Skipped)
		}
	}
}

func TestOnlyTheWorkingHoursOfADaySteerC48(t *testing.T) {
	failsAtNine := func(random *rand.Rand, frame, x, y int) int {
		if frame < 25 {
			return working(random, frame, x, y)
		}
		return black(random, frame, x, y)
	}
	d := (&days{t: t}).add(100, failsAtNine)
	pool, _ := d.pool(Candidates{New: 1})

	count := 0
	for sample := range pool.Reference().Labelled(t.Context()) {
		count++
		if !slices.ContainsFunc(d.versions[0][:25], func(s Sample) bool { return s.Digest == sample.Digest }) {
			t.Fatal("a black frame is compared")
		}
	}
	if count != 25 {
		t.Errorf("%d images are compared, want 25", count)
	}
}

func TestDaysArePooledUntilTheyHaveEnoughImagesC48(t *testing.T) {
	for name, c := range map[string]struct {
		sizes []int // a negative size is a black day
		new   int
		want  []int
	}{
		"a full day stands alone":          {[]int{20, 150}, 1, []int{2}},
		"all new versions count":           {[]int{20, 20, 150}, 2, []int{3, 2}},
		"small days are pooled":            {[]int{20, 70, -20, 70, 10}, 1, []int{5, 4, 2}},
		"too few in all":                   {[]int{9, 10}, 1, nil},
		"nothing is new":                   {[]int{30}, 0, nil},
		"a black import beside a good one": {[]int{30, -30}, 2, []int{1}},
	} {
		d := &days{t: t}
		for _, size := range c.sizes {
			if size < 0 {
				d.add(-size, black)
			} else {
				d.add(size, working)
			}
		}

		_, used := d.pool(Candidates{New: c.new})

		if !slices.Equal(used, c.want) {
			t.Errorf("%s: used %v, want %v", name, used, c.want)
		}
		if len(used) > 0 && d.opened[slices.Min(used)-1] {
			t.Errorf("%s: an older version was read in vain", name)
		}
	}
}

func TestALargeEarlierDayOnlyFillsUpASmallOneC48(t *testing.T) {
	pool, _ := (&days{t: t}).add(200, working).add(100, working).pool(Candidates{New: 1})

	if pool.Images() != enoughImages {
		t.Errorf("the pool has %d images, want the 100 new ones and 50 earlier ones", pool.Images())
	}
}

func TestOnlyDaysWithLabelsSteerByObjectsC48(t *testing.T) {
	boxes := loop.Member{Ext: "boxes.json", Bytes: []byte(`[{"class":"a","box":[1,1,9,9]}]`)}
	d := (&days{t: t}).add(3, working, boxes).add(30, working)

	if pool, used := d.pool(Candidates{New: 1, Objects: true}); len(used) > 0 || pool.Skipped[0].Reason != "it has no labelled objects" {
		t.Errorf("a day without labels: used %v, skipped %v", used, pool.Skipped)
	}
	if pool, used := d.add(4, working, boxes).pool(Candidates{New: 1, Objects: true}); !slices.Equal(used, []int{3, 1}) || pool.Images() != 7 {
		t.Errorf("used %d images of %v, want 7 of versions 3 and 1", pool.Images(), used)
	}
}
