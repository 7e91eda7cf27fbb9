package gates

import (
	"bytes"
	"context"
	_ "embed" // decode.py
	"fmt"
	"image"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"hone/coordinator/gate"
	"hone/dataset/media/imagefile"
	"hone/loop"
)

//go:embed decode.py
var decodeScript string

// decode compares the CPU time of the built-in gates with the time that Pillow takes to decode the same file.
// Hone and Pillow take turns, and the medians are reported.
func decode(ctx context.Context, o *options) ([]Measure, error) {
	runs := o.orQuick(5, 1)
	callsPerRun := o.orQuick(10, 1)
	// The script writes the test images.
	if err := o.python(ctx, decodeScript, nil, "write", o.dir); err != nil {
		return nil, err
	}

	stage := gate.New(gate.Options{Gates: gate.BuiltIn()})
	defer stage.Close()

	loaded, err := stage.Load(ctx, &loop.Space{}, []string{"format", "blank", "labels", "artifacts", "duplicates"},
		&loop.Gating{FastFingerprints: true})
	if err != nil {
		return nil, err
	}

	var measures []Measure
	for _, name := range []string{"rgb.png", "rgba.png", "grey16.png", "small.jpg", "large.jpg"} {
		file := filepath.Join(o.dir, name)
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}

		// A sample keeps its decoded image, so the last call does not include decoding.
		ext := "image" + filepath.Ext(name)
		decoded := sampleOf(ext, content)
		if _, err := decoded.Picture(ext); err != nil {
			return nil, err
		}
		firstGates := func(count int) func() error {
			return func() error { return passGates(ctx, loaded.Gates[:count], sampleOf(ext, content)) }
		}
		calls := []struct {
			name     string
			call     func() error
			readings []float64
		}{
			{name: "format+blank", call: firstGates(2)},
			{name: "format+blank+labels+artifacts", call: firstGates(4)},
			{name: "format+blank+labels+artifacts+duplicates", call: firstGates(5)},
			{name: "go-decoder", call: func() error {
				_, _, err := image.Decode(bytes.NewReader(content))
				return err
			}},
			{name: "hone-decoder", call: func() error {
				_, err := imagefile.Decode(content, loop.MaxPixels)
				return err
			}},
			{name: "duplicates-without-decoding", call: func() error {
				return passGates(ctx, loaded.Gates[4:], decoded)
			}},
		}

		var pillow []float64
		for range runs {
			var seconds [1]float64
			if err := o.python(ctx, decodeScript, &seconds, "measure", strconv.Itoa(callsPerRun), file); err != nil {
				return nil, err
			}

			pillow = append(pillow, 1000*seconds[0])
			for i := range calls {
				millis, err := millisPerCall(callsPerRun, calls[i].call)
				if err != nil {
					return nil, err
				}
				calls[i].readings = append(calls[i].readings, millis)
			}
		}

		slices.Sort(pillow)
		for _, c := range calls {
			slices.Sort(c.readings)
			measures = append(measures, Measure{
				Name:     "decode/" + name + "/" + c.name,
				Value:    c.readings[runs/2],
				Unit:     "ms of CPU",
				Baseline: &pillow[runs/2],
				Note:     fmt.Sprintf("a file of %d KB; the baseline is Pillow", len(content)/1000),
			})
		}
	}

	return measures, nil
}

func sampleOf(ext string, content []byte) *gate.Sample {
	return &gate.Sample{Members: []loop.Member{
		{Ext: ext, Bytes: content},
		{Ext: "label.json", Bytes: []byte(`{"class":1}`)},
	}}
}

// passGates runs the gates on a sample, and returns an error if any rejects it.
func passGates(ctx context.Context, gates []gate.Gate, s *gate.Sample) error {
	for _, g := range gates {
		ok, reason, _, err := g.Judge(ctx, s)
		if err != nil {
			return err
		}
		if !ok {
			return fmt.Errorf("gate %s rejected the image: %s", g.Name(), reason)
		}
	}
	return nil
}

// millisPerCall returns the mean CPU time of a call, including the kernel's and the garbage collector's.
func millisPerCall(times int, call func() error) (float64, error) {
	runtime.GC()
	var before, after syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &before); err != nil {
		return 0, err
	}

	for range times {
		if err := call(); err != nil {
			return 0, err
		}
	}

	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &after); err != nil {
		return 0, err
	}
	used := after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano()
	return float64(used) / float64(time.Millisecond) / float64(times), nil
}
