package gates

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"syscall"

	"github.com/urfave/cli/v3"

	"hone/dataset/media/quality/fingerprint"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

var indexPart = part{
	name: "index",
	run:  runIndex,
	flags: []cli.Flag{
		&cli.IntFlag{Name: "fingerprints", Usage: "index: the `NUMBER` of fingerprints; 0 skips it", Value: 10_000_000},
	},
}

// blender makes any number of clustered fingerprints from real images. Each is that of a weighted mean of three images
// of one class (mixup). The DCT is linear, so it blends their spectra. Blends are more alike than the images.
type blender struct {
	seed uint64
	// classes holds spectra by class.
	classes [][]fingerprint.Spectrum
	// noise holds the spectra of Gaussian noise.
	noise []fingerprint.Spectrum
}

// newBlender computes the spectra of the set's images, and those of 1,000 images of noise.
func newBlender(o *options, set *realSet) *blender {
	b := &blender{seed: o.seed}
	position := map[byte]int{}
	for i, img := range set.images {
		if _, known := position[set.classes[i]]; !known {
			position[set.classes[i]] = len(b.classes)
			b.classes = append(b.classes, nil)
		}
		spectrum, _ := fingerprint.SpectrumOf(img)
		at := position[set.classes[i]]
		b.classes[at] = append(b.classes[at], spectrum)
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
	return b
}

// blend returns fingerprint n or, if noisy, that of a copy with noise whose standard deviation is 4 grey levels.
func (b *blender) blend(n int, noisy bool) fingerprint.Fingerprint {
	random := rand.New(rand.NewPCG(b.seed, uint64(n)))
	class := b.classes[random.IntN(len(b.classes))]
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
	binary.BigEndian.PutUint64(f.Digest[:], sample.Mix64(uint64(n)))
	if noisy {
		f.Digest[0] ^= 1
		f.Digest[len(f.Digest)-1] = 1
		for i, c := range b.noise[random.IntN(len(b.noise))].Coefficients {
			sum.Coefficients[i] += c
		}
	}

	f.Hash, f.Tone, f.Near = sum.Hash()
	return f
}

// blends returns count entries from blend first on, or their noisy copies. step is the distance between their numbers.
func (b *blender) blends(first, count, step int, noisy bool) []fingerprint.Entry {
	return lists.Tabulate(count, func(i int) fingerprint.Entry {
		e := fingerprint.Entry{Fingerprint: b.blend(first+i*step, noisy)}
		e.Name.Index = uint64(first + i*step)
		e.Content = rand.New(rand.NewPCG(b.seed, e.Name.Index)).Uint64()
		if noisy {
			e.Name.Attempt = 1
			e.Content = ^e.Content
		}
		return e
	})
}

// searcher is a way to store fingerprints and to search them.
type searcher interface {
	add(entries []fingerprint.Entry) error
	// search returns the number of queries that match a stored fingerprint, and of the searches that were cut short.
	search(queries []fingerprint.Entry) (found, truncated int, err error)
}

// trieSearcher is the baseline, which has all fingerprints in memory.
type trieSearcher struct{ index fingerprint.Index }

func (s *trieSearcher) add(entries []fingerprint.Entry) error {
	for i := range entries {
		s.index.Add(&entries[i].Fingerprint, 0)
	}
	return nil
}

func (s *trieSearcher) search(queries []fingerprint.Entry) (found, truncated int, _ error) {
	for i := range queries {
		match := s.index.Search(&queries[i].Fingerprint)
		if match.Found {
			found++
		} else if match.Truncated {
			truncated++
		}
	}
	return found, truncated, nil
}

// runSearcher has the fingerprints in files, as a server has.
type runSearcher struct {
	dir    string
	files  []*os.File
	stored int
}

func (s *runSearcher) add(entries []fingerprint.Entry) error {
	file, err := os.CreateTemp(s.dir, "run-")
	if err != nil {
		return err
	}
	s.files = append(s.files, file)
	s.stored += len(entries)
	return errors.Join(os.Remove(file.Name()), fingerprint.WriteRun(file, entries))
}

func (s *runSearcher) search(queries []fingerprint.Entry) (found, truncated int, _ error) {
	isQuery := lists.Set(lists.Map(queries, func(e fingerprint.Entry) loop.Name { return e.Name }))
	batch := fingerprint.NewBatch(slices.Clone(queries), s.stored, func(loop.Name) bool { return false })
	for _, file := range s.files {
		run, err := fingerprint.OpenRun(file)
		if err == nil {
			err = batch.Search(run)
		}
		if err != nil {
			return 0, 0, err
		}
	}

	_, truncated = batch.Decide(func(d fingerprint.Duplicate) {
		if !isQuery[d.Kept] {
			found++
		}
	})
	return found, truncated, nil
}

// runIndex fills both kinds of index with blends, and measures them at a hundredth, a tenth and all of their size.
func runIndex(ctx context.Context, o *options) ([]Measure, error) {
	file := o.flags.String("mnist-images")
	if file == "" || o.flags.Int("fingerprints") <= 0 {
		fmt.Fprintln(o.log, "skipping the index: it needs --mnist-images and --fingerprints")
		return nil, nil
	}
	set, err := idxSet(file)
	if err != nil {
		return nil, fmt.Errorf("--mnist-images: %w", err)
	}
	b := newBlender(o, &set)

	runs := &runSearcher{dir: o.dir}
	defer func() {
		for _, file := range runs.files {
			_ = file.Close() // it is deleted already
		}
	}()

	ofRuns, runsErr := measureIndex(ctx, o, b, "runs", runs)
	ofTries, triesErr := measureIndex(ctx, o, b, "tries", &trieSearcher{})
	runtime.KeepAlive(set) // the baseline heap size includes it
	return append(ofRuns, ofTries...), errors.Join(runsErr, triesErr)
}

func measureIndex(ctx context.Context, o *options, b *blender, kind string, s searcher) (measures []Measure, _ error) {
	queries := o.orQuick(20_000, 200)
	size := o.flags.Int("fingerprints")
	before := liveHeap()
	stored := 0
	addSeconds := 0.0
	for _, n := range []int{max(1, size/100), max(1, size/10), size} {
		for stored < n {
			// Blend first, so that only the insertions are timed.
			entries := b.blends(stored, min(fingerprint.MaxRun, n-stored), 1, false)
			began := processSeconds()
			if err := errors.Join(ctx.Err(), s.add(entries)); err != nil {
				return measures, err
			}
			addSeconds += processSeconds() - began
			stored += len(entries)
		}

		add := func(name string, value float64, unit string) {
			measures = append(measures, Measure{Name: fmt.Sprintf("duplicates/%s/%d/%s", kind, n, name), Value: value, Unit: unit})
		}
		add("memory", (liveHeap()-before)/(1<<20), "MiB")
		add("build", addSeconds, "CPU s")

		// Search for blends that are not in the index.
		absent := b.blends(size, queries, 1, false)
		began := processSeconds()
		_, truncated, err := s.search(absent)
		if err != nil {
			return measures, err
		}
		add("search", 1e6*(processSeconds()-began)/float64(queries), "CPU µs")
		add("truncated", 100*float64(truncated)/float64(queries), "%")

		// Measure recall on noisy copies of indexed blends. Brute force would find every copy that matches its original.
		copies := slices.DeleteFunc(b.blends(0, min(n, queries), max(1, n/queries), true), func(e fingerprint.Entry) bool {
			original := b.blend(int(e.Name.Index), false)
			return !e.Matches(&original)
		})
		found, _, err := s.search(copies)
		if err != nil {
			return measures, err
		}
		add("found", 100*float64(found)/float64(len(copies)), "% of brute force")
	}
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
