package description

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"math/rand/v2"
	"reflect"
	"sync/atomic"
	"testing"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
)

var framing = neighbours.WholeFraming(image.Pt(16, 16), image.Pt(16, 16))

// store makes samples of noise, and counts how often they are read.
type store struct {
	t     *testing.T
	reads atomic.Int64
	made  uint64
}

// sample returns a JPEG if bits is 8, and otherwise a 16-bit PNG that uses that many low bits.
func (s *store) sample(side, bits int, labels ...loop.Member) Sample {
	s.made++
	random := rand.New(rand.NewPCG(s.made, 0))
	img := image.NewGray16(image.Rect(0, 0, side, side))
	for i := 0; i < len(img.Pix); i += 2 {
		img.Pix[i] = byte(random.IntN(256))
	}

	var file bytes.Buffer
	var err error
	ext := "image.jpg"
	if bits == 8 {
		err = jpeg.Encode(&file, img, nil)
	} else {
		for i := range img.Pix {
			img.Pix[i] >>= 16 - bits
		}
		ext = "image.png"
		err = png.Encode(&file, img)
	}
	if err != nil {
		s.t.Fatal(err)
	}

	return Sample{Digest: sha256.Sum256(file.Bytes()), Read: func() ([]loop.Member, error) {
		s.reads.Add(1)
		return append(labels, loop.Member{Ext: ext, Bytes: file.Bytes()}), nil
	}}
}

func (s *store) set(count, side int) Set {
	return Listed(lists.Tabulate(count, func(int) Sample { return s.sample(side, 8) }))
}

func viewsOf(t *testing.T, d *Describer, set Set, framing neighbours.Framing) []*neighbours.Views {
	t.Helper()
	views, err := d.Views(t.Context(), set, framing)
	if err != nil {
		t.Fatal(err)
	}
	return views
}

func TestRememberedViewsEqualThoseFromTheBytes(t *testing.T) {
	finer := neighbours.WholeFraming(image.Pt(24, 24), image.Pt(24, 24))
	for name, c := range map[string]struct {
		bits      []int
		asked     neighbours.Framing
		wantReads int64
	}{
		"8 bits":                      {[]int{8, 8}, framing, 0},
		"16 bits":                     {[]int{16, 16}, framing, 0},
		"12 bits, which is stretched": {[]int{12, 12}, framing, 2},
		"mixed depths":                {[]int{10, 16}, framing, 1},
		"another resolution":          {[]int{8, 8}, finer, 2},
	} {
		s := &store{t: t}
		samples := lists.Map(c.bits, func(bits int) Sample { return s.sample(24, bits) })
		want := viewsOf(t, new(Describer), Listed(samples), c.asked)

		d := new(Describer)
		for _, sample := range samples {
			members, _ := sample.Read()
			d.Remember(sample.Digest, Image(members), framing)
		}
		s.reads.Store(0)

		if got := viewsOf(t, d, Listed(samples), c.asked); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the views differ", name)
		}
		if reads := s.reads.Load(); reads != c.wantReads {
			t.Errorf("%s: %d reads, want %d", name, reads, c.wantReads)
		}
	}
}

func TestRememberedObjectsEqualThoseFromTheBytes(t *testing.T) {
	const pixels = 24 * 24
	s := &store{t: t}
	space := &loop.Space{Name: "parts"}
	sample := s.sample(32, 8, loop.Member{Ext: "boxes.json", Bytes: []byte(`[{"class": "a", "box": [2, 2, 20, 20]}]`)})
	set := Listed([]Sample{sample})
	want, _ := new(Describer).objects(t.Context(), set, objectsPerSample, pixels)

	d := new(Describer)
	d.store(spaceKey(space, kindObjectPixels), result{Pixels: pixels})
	members, _ := sample.Read()
	d.Remember(sample.Digest, Image(members), framing)
	d.RememberObjects(space, sample.Digest, members, Image(members))
	s.reads.Store(0)

	got, err := d.objects(t.Context(), set, objectsPerSample, pixels)
	if err != nil || len(got[0]) != 1 || !reflect.DeepEqual(got, want) || s.reads.Load() > 0 {
		t.Errorf("got %v after %d reads, want %v: %v", got, s.reads.Load(), want, err)
	}
}

func TestLaterRoundsReadNoSampleOrRealImageAgain(t *testing.T) {
	s := &store{t: t}
	real := s.set(10, 64) // large enough for a choice of tiles
	samples := s.set(10, 16)
	reference := NewReference(10, func(context.Context, int) Set { return real })
	inspector := &Inspector{
		Reference: func(context.Context, *loop.Space, *loop.Gating) (*Reference, error) { return reference, nil },
	}
	round := func() string {
		comparisons, _, compareErr := inspector.Compare(t.Context(), nil, nil, samples, samples)
		summaries, summaryErr := inspector.Summaries(t.Context(), samples)
		if err := errors.Join(compareErr, summaryErr); err != nil || len(comparisons) == 0 {
			t.Fatalf("%d comparisons: %v", len(comparisons), err)
		}
		return fmt.Sprint(comparisons, summaries)
	}

	first := round()
	s.reads.Store(0)
	if second := round(); second != first {
		t.Error("the second round has other results")
	}
	if reads := s.reads.Load(); reads != 0 {
		t.Errorf("the second round read %d samples", reads)
	}
}

func TestSummaryOfObjectsUsesTheImage(t *testing.T) {
	s := &store{t: t}
	boxes := loop.Member{Ext: "boxes.json", Bytes: []byte(`[{"class": "a", "box": [8, 8, 16, 16]}]`)}

	summaries, err := new(Describer).Summaries(t.Context(), Listed([]Sample{s.sample(32, 8, boxes)}))
	if err != nil {
		t.Fatal(err)
	}
	if got := summaries[0]; got.Objects != 1 || !(got.Size > 0 && got.Background > 0) {
		t.Errorf("got %+v, want one object with a size and a background", got)
	}
}

func TestFailedReadIsNotCached(t *testing.T) {
	sample := (&store{t: t}).sample(16, 8)
	errOffline := errors.New("the lake is offline")
	failing := Sample{Digest: sample.Digest, Read: func() ([]loop.Member, error) { return nil, errOffline }}

	d := new(Describer)
	if _, err := d.Views(t.Context(), Listed([]Sample{failing}), framing); !errors.Is(err, errOffline) {
		t.Errorf("got %v, want the read error", err)
	}
	if views := viewsOf(t, d, Listed([]Sample{sample}), framing); views[0] == nil {
		t.Error("the sample has no views after the lake has recovered")
	}
}

func TestViewsCountTowardsTheBoundOfTheCache(t *testing.T) {
	var d Describer
	megabyte := &neighbours.Views{make([]float32, 1<<18)}
	for i := range 65 {
		d.store(key{White: i}, result{Views: []*neighbours.Views{megabyte}})
	}

	if _, ok := d.cache.Get(key{White: 0}); ok {
		t.Error("the cache holds more than 64 MiB")
	}
}
