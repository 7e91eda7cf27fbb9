package analytics

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"hone/loop"
)

// BenchmarkFollow applies small parts of samples, as a committing cluster produces them, with various numbers per
// transaction, and reports the CPU time per part.
func BenchmarkFollow(b *testing.B) {
	const parts, rows = 300, 100
	w := newWorld(b)
	s := shapes()
	w.addSpace(s)

	for p := range uint64(parts) {
		samples := make([]loop.SampleRow, rows)
		for i := range samples {
			samples[i] = sample("c", loop.Name{Round: 1, Index: p*rows + uint64(i)}, loop.Code(i%3), loop.Code(i%2), 1, loop.Code(i%2))
		}
		w.addPart(loop.SampleParts, s.Name, w.samples(s, samples...))
	}

	for _, together := range []int{1, 2, 15} {
		b.Run(fmt.Sprint("together=", together), func(b *testing.B) {
			var spent time.Duration
			for b.Loop() {
				st, _, err := openStore(b.Context(), filepath.Join(b.TempDir(), "x.duckdb"), "threads=1&preserve_insertion_order=false", "bench")
				if err != nil {
					b.Fatal(err)
				}
				if err := st.apply(b.Context(), w, nil, w.changes[:1]); err != nil {
					b.Fatal(err)
				}

				before := processors(b)
				for first := 1; first < len(w.changes); first += together {
					if err := st.apply(b.Context(), w, nil, w.changes[first:min(first+together, len(w.changes))]); err != nil {
						b.Fatal(err)
					}
				}
				spent += processors(b) - before
				if err := st.close(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(spent.Microseconds())/float64(b.N)/parts, "cpu-µs/part")
		})
	}
}

// processors returns the CPU time that this process has used.
func processors(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
