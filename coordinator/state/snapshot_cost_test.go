package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/RoaringBitmap/roaring/v2"

	"hone/loop"
	"hone/loop/sample"
)

// indexLayout is the arrangement of the committed indices among the reserved ones.
type indexLayout string

const (
	inOneRun indexLayout = "run"
	atRandom indexLayout = "random"
)

var indexLayouts = []indexLayout{inOneRun, atRandom}

// largeState returns a state with the given numbers of committed indices, of idempotency keys in each of both
// generations, and of parts. Half of the reserved indices are committed.
func largeState(t testing.TB, layout indexLayout, committed, keys, parts int) *State {
	t.Helper()
	s := newSized("cluster", keys)
	for _, c := range preparation(testCampaign("c", math.MaxInt32, 1)) {
		mustAccept(t, s, c)
	}
	mustApply[RoundOpened](t, s, firstRound(math.MaxInt32, uint64(2*committed)))

	r := rand.New(rand.NewPCG(1, 2))
	words := make([]uint64, 2*committed/64)
	for i := range words {
		switch {
		case layout == atRandom:
			words[i] = r.Uint64()
		case i < len(words)/2:
			words[i] = math.MaxUint64
		}
	}
	k := s.component("c", 1, sample.Train, 0)
	k.committed = setOf(roaring.FromDense(words, true))
	k.open.subtract(&k.committed)

	for i := range parts {
		part := object("parts", 1, fmt.Sprint("reference", i), 4096)
		s.addChange(loop.Change{Part: newPart(loop.SampleParts, "lab", part, nil)})
	}

	for i := range 2 * keys {
		use := keyUse{sequence: 1}
		binary.BigEndian.PutUint64(use.key[:], uint64(i))
		s.keys.add(use)
	}
	return s
}

// largestState has the size that C23 names: 10^8 committed indices, 2^20 keys per generation and 10,000 parts.
func largestState(b *testing.B, layout indexLayout) *State {
	return largeState(b, layout, 100_000_000, KeysPerGeneration, 10_000)
}

// typicalEntry reserves and commits 20 new units, commits 20 units among the older indices, and appends 20 posts.
func typicalEntry(s *State, r *rand.Rand) Entry {
	const units, unitSize, posts = 20, 50, 20
	reserved := s.component("c", 1, sample.Train, 0).reserved

	var generated []loop.Unit
	for i := range units {
		generated = append(generated, unit(int(reserved)+i*unitSize, unitSize))
	}
	for range units {
		generated = append(generated, s.OpenRuns("c", 1, sample.Train, 0, r.Uint64N(reserved/2), 1)...)
	}

	commands := []Command{extension(1, reserved+units*unitSize), delivered(generated...)}
	for i := range posts {
		commands = append(commands, post(fmt.Sprint("post", s.Sequence(), i), "body", 4))
	}
	return Entry{At: s.Time() + 1, Commands: commands}
}

func bytesAllocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// C23: copying blocks Apply, so it must not grow with the state.
func TestTheFirstEntryAfterASnapshotCopiesOnlyWhatItTouches(t *testing.T) {
	const allowance = 2 << 20 // a pointer per leaf of three sets, and the leaves that 20 units touch

	for _, layout := range indexLayouts {
		t.Run(string(layout), func(t *testing.T) {
			s := largeState(t, layout, 40_000_000, 1<<16, 2000)
			r := rand.New(rand.NewPCG(5, 6))
			s.Apply(typicalEntry(s, r)) // warms up

			e := typicalEntry(s, r)
			usual := bytesAllocatedBy(func() { s.Apply(e) })
			e = typicalEntry(s, r)
			afterSnapshot := bytesAllocatedBy(func() {
				snapshot := s.Snapshot()
				s.Apply(e)
				runtime.KeepAlive(snapshot)
			})

			t.Logf("an entry allocates %d bytes, and %d after a snapshot", usual, afterSnapshot)
			if afterSnapshot > usual+allowance {
				t.Errorf("got %d bytes after a snapshot, want at most %d", afterSnapshot, usual+allowance)
			}
		})
	}
}

func liveMegabytes() float64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / 1e6
}

func encodeLargestState(b *testing.B, layout indexLayout) (snapshot []byte, took time.Duration) {
	s := largestState(b, layout)
	start := time.Now()
	snapshot = snapshotOf(b, s)
	return snapshot, time.Since(start)
}

// BenchmarkRestore measures encoding and restoring a snapshot of the largest state.
func BenchmarkRestore(b *testing.B) {
	for _, layout := range indexLayouts {
		b.Run(string(layout), func(b *testing.B) {
			snapshot, encodingTime := encodeLargestState(b, layout)
			before := liveMegabytes()
			b.ReportAllocs()

			for b.Loop() {
				s, err := Restore(bytes.NewReader(snapshot))
				wantNoError(b, err)

				b.StopTimer()
				b.ReportMetric(liveMegabytes()-before, "MB/state")
				runtime.KeepAlive(s)
				b.StartTimer()
			}

			b.ReportMetric(float64(encodingTime.Milliseconds()), "ms/encode")
			b.ReportMetric(float64(len(snapshot))/1e6, "MB")
		})
	}
}
