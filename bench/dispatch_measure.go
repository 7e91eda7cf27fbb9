package main

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hone/bench/measure"
)

// quantiles returns the nearest-rank p50, p99 and maximum of the durations, or nil if there are none.
func quantiles(name string, taken []time.Duration) []measure.Measure {
	if len(taken) == 0 {
		return nil
	}
	return []measure.Measure{quantile(name+"/p50", taken, .5), quantile(name+"/p99", taken, .99), quantile(name+"/max", taken, 1)}
}

func quantile(name string, taken []time.Duration, at float64) measure.Measure {
	sorted := slices.Sorted(slices.Values(taken))
	return measure.Measure{Name: name, Value: sorted[int(math.Ceil(at*float64(len(sorted))))-1].Seconds() * 1000, Unit: "ms"}
}

// syncs repeatedly appends 4 KiB to a file and syncs it, which bounds the rate of sequential durable writes. The disk
// speed of a virtual machine changes from minute to minute, so other figures must be read together with this one.
func (o *dispatchOptions) syncs(name string) (_ []measure.Measure, err error) {
	file, err := os.CreateTemp(o.dir, "sync-")
	if err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, file.Close(), os.Remove(filepath.Join(o.dir, filepath.Base(file.Name()))))
	}()
	syncFor := measure.OrQuick(2*time.Second, 50*time.Millisecond)
	var page [4096]byte
	var taken []time.Duration
	for began := time.Now(); time.Since(began) < syncFor; {
		start := time.Now()
		if _, err := file.Write(page[:]); err != nil {
			return nil, err
		}
		if err := file.Sync(); err != nil {
			return nil, err
		}
		taken = append(taken, time.Since(start))
	}
	return append(quantiles(name, taken), measure.Measure{Name: name, Value: float64(len(taken)) / syncFor.Seconds(), Unit: "/s",
		Note: "4 KiB appended and synced, one after another"}), nil
}
