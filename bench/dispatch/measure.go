package dispatch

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
func quantiles(name string, durations []time.Duration) []measure.Measure {
	if len(durations) == 0 {
		return nil
	}
	return []measure.Measure{
		quantile(name+"/p50", durations, .5),
		quantile(name+"/p99", durations, .99),
		quantile(name+"/max", durations, 1),
	}
}

func quantile(name string, durations []time.Duration, q float64) measure.Measure {
	sorted := slices.Sorted(slices.Values(durations))
	return measure.Measure{
		Name:  name,
		Value: sorted[int(math.Ceil(q*float64(len(sorted))))-1].Seconds() * 1000,
		Unit:  "ms",
	}
}

// measureFsync repeatedly appends 4 KiB to a file and syncs it, which bounds the rate of sequential durable writes. The
// disk speed of a virtual machine changes from minute to minute, so other figures must be read together with this one.
func (o *options) measureFsync(name string) (_ []measure.Measure, err error) {
	file, err := os.CreateTemp(o.dir, "sync-")
	if err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, file.Close(), os.Remove(filepath.Join(o.dir, filepath.Base(file.Name()))))
	}()

	syncFor := measure.OrQuick(2*time.Second, 50*time.Millisecond)
	var page [4096]byte
	var durations []time.Duration
	for began := time.Now(); time.Since(began) < syncFor; {
		start := time.Now()
		if _, err := file.Write(page[:]); err != nil {
			return nil, err
		}
		if err := file.Sync(); err != nil {
			return nil, err
		}
		durations = append(durations, time.Since(start))
	}

	return append(quantiles(name, durations), measure.Measure{
		Name:  name,
		Value: float64(len(durations)) / syncFor.Seconds(),
		Unit:  "/s",
		Note:  "4 KiB appended and synced, one after another",
	}), nil
}
