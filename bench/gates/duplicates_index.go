package gates

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"hone/media/quality/fingerprint"
)

// blender makes any number of clustered fingerprints from real images. Each is that of a weighted mean of three images
// of one class (mixup). The DCT is linear, so it blends their spectra. Blends are more alike than the images.
type blender struct {
	seed uint64
	// sets holds spectra by set and class.
	sets [][][]fingerprint.Spectrum
	// noise holds the spectra of Gaussian noise.
	noise []fingerprint.Spectrum
}

// newBlender computes the spectra of the sets' images, and those of 1,000 images of noise.
func newBlender(o *options, sets []realSet) (*blender, error) {
	// The photo crops that duplicates.py wrote form a set with a single class.
	photos, err := filepath.Glob(filepath.Join(o.dir, "photos", "kept-*.png"))
	if err != nil {
		return nil, err
	}

	crops := realSet{classes: make([]byte, len(photos))}
	for _, file := range photos {
		b, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		img, err := png.Decode(bytes.NewReader(b))
		if err != nil {
			return nil, err
		}
		crops.images = append(crops.images, img)
	}

	// Group each set's spectra by class. Sets without images are left out.
	b := &blender{seed: o.seed}
	for _, set := range append([]realSet{crops}, sets...) {
		var classes [][]fingerprint.Spectrum
		position := map[byte]int{}
		for i, img := range set.images {
			if _, known := position[set.classes[i]]; !known {
				position[set.classes[i]] = len(classes)
				classes = append(classes, nil)
			}
			spectrum, _ := fingerprint.SpectrumOf(img)
			at := position[set.classes[i]]
			classes[at] = append(classes[at], spectrum)
		}

		if classes != nil {
			b.sets = append(b.sets, classes)
		}
	}

	random := rand.New(rand.NewPCG(o.seed, 0))
	for range 1000 {
		img := image.NewGray(image.Rect(0, 0, 28, 28))
		for i := range img.Pix {
			img.Pix[i] = uint8(128.5 + 4*random.NormFloat64())
		}
		spectrum, _ := fingerprint.SpectrumOf(img)
		b.noise = append(b.noise, spectrum)
	}
	return b, nil
}

// blend returns fingerprint n or, if noisy, that of a copy with noise whose standard deviation is 4 grey levels.
func (b *blender) blend(n int, noisy bool) fingerprint.Fingerprint {
	random := rand.New(rand.NewPCG(b.seed, uint64(n)))
	set := b.sets[n%len(b.sets)]
	class := set[random.IntN(len(set))]
	var sum fingerprint.Spectrum
	x := &class[random.IntN(len(class))]
	y := &class[random.IntN(len(class))]
	z := &class[random.IntN(len(class))]

	// The weights of the three images, in 128ths. The shifts by 7 divide by 128.
	u := 16 + random.Int32N(32)
	v := 16 + random.Int32N(32)
	w := 128 - u - v
	for i := range sum.Coefficients {
		sum.Coefficients[i] = (u*x.Coefficients[i] + v*y.Coefficients[i] + w*z.Coefficients[i]) >> 7
	}

	for i := range sum.Mean {
		sum.Mean[i] = (u*x.Mean[i] + v*y.Mean[i] + w*z.Mean[i]) >> 7
	}

	// Give each blend, and its noisy copy, a digest of its own, so that only the perceptual hash can match them.
	f := fingerprint.Fingerprint{Distance: 20}
	binary.BigEndian.PutUint64(f.Digest[:], uint64(n))
	if noisy {
		f.Digest[len(f.Digest)-1] = 1
		for i, c := range b.noise[random.IntN(len(b.noise))].Coefficients {
			sum.Coefficients[i] += c
		}
	}

	f.Hash, f.Tone, f.Near = sum.Hash()
	return f
}

// largeIndex fills an index with blends, and measures it at a hundredth, a tenth and all of its size.
func largeIndex(ctx context.Context, o *options, sets []realSet) (measures []Measure, err error) {
	const batch = 10_000
	queries := o.orQuick(20_000, 200)
	size := o.flags.Int("fingerprints")
	if size <= 0 {
		return nil, nil
	}

	b, err := newBlender(o, sets)
	if err != nil {
		return nil, err
	}

	var index fingerprint.Index
	before := liveHeap()
	addSeconds := 0.0
	fingerprints := make([]fingerprint.Fingerprint, 0, max(batch, queries))
	for _, n := range []int{max(1, size/100), max(1, size/10), size} {
		for index.Len() < n {
			if err := ctx.Err(); err != nil {
				return measures, err
			}

			// Blend a batch first, so that only the insertions are timed.
			fingerprints = fingerprints[:0]
			for len(fingerprints) < min(batch, n-index.Len()) {
				fingerprints = append(fingerprints, b.blend(index.Len()+len(fingerprints), false))
			}

			began := processSeconds()
			for i := range fingerprints {
				index.Add(&fingerprints[i], 0)
			}
			addSeconds += processSeconds() - began
		}

		add := func(name string, value float64, unit string) {
			measures = append(measures, Measure{
				Name:  fmt.Sprintf("duplicates/index/%d/%s", n, name),
				Value: value,
				Unit:  unit,
			})
		}
		add("memory", (liveHeap()-before)/(1<<20), "MiB")
		add("build", addSeconds, "CPU s")

		// Search for blends that are not in the index.
		fingerprints = fingerprints[:0]
		for len(fingerprints) < queries {
			fingerprints = append(fingerprints, b.blend(size+len(fingerprints), false))
		}

		began := processSeconds()
		truncated := 0
		for i := range fingerprints {
			if index.Search(&fingerprints[i]).Truncated {
				truncated++
			}
		}

		add("search", 1e6*(processSeconds()-began)/float64(queries), "CPU µs")
		add("truncated", 100*float64(truncated)/float64(queries), "%")

		// Measure recall on noisy copies of indexed blends. Brute force would find every copy that matches its
		// original.
		matching := 0
		found := 0
		for i := range queries {
			original := b.blend(i*n/queries, false)
			noisy := b.blend(i*n/queries, true)
			if noisy.Matches(&original) {
				matching++
				if index.Search(&noisy).Found {
					found++
				}
			}
		}
		add("found", 100*float64(found)/float64(matching), "% of brute force")
	}

	runtime.KeepAlive(sets) // the baseline heap size includes them
	return measures, nil
}

// liveHeap returns the bytes of the heap that are in use after a garbage collection.
func liveHeap() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// processSeconds returns the CPU time of this process, which other load on the machine affects little.
func processSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}
