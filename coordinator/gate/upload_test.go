package gate

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"hone/loop"
	"hone/loop/sample"
)

// A worker can replace a direct upload at any time. Neither Judge nor Repack then packs anything, and the result is
// "again", not a refusal or a rejection.
func TestOverwrittenUploadC19(t *testing.T) {
	u := unitOf(sample.Train, 0, 0, 6)
	key := "w1/" + u.ID() + "/" + loop.Bundle
	for name, change := range map[string]func(s *memoryLake){
		"lost":      func(s *memoryLake) { delete(s.staged, key) },
		"truncated": func(s *memoryLake) { s.staged[key] = s.staged[key][:3000] },
		"zeroed":    func(s *memoryLake) { clear(s.staged[key]) },
		"one bit":   func(s *memoryLake) { s.staged[key][520] ^= 1 },
		"other valid samples": func(s *memoryLake) {
			deliver(t, s, u, func(index uint64) []loop.Member { return members(t)(index + 1) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, lookup := newMemoryLake(), lookupOf(world(t), both...)
			stage, d := New(Options{Lake: s}), deliver(t, s, u, members(t))
			d.Direct = true
			before := judgeAll(t, stage, lookup, d)
			if before[0].Err != nil {
				t.Fatal(before[0].Err)
			}

			change(s)
			for _, row := range before[0].Samples {
				readBack(t, s, row)
			}
			repacked, err := stage.Repack(t.Context(), 6, before)
			if err != nil {
				t.Fatal(err)
			}

			for _, j := range []loop.Judged{repacked[0], judgeAll(t, stage, lookup, d)[0]} {
				if !errors.Is(j.Err, loop.ErrStagingGone) || errors.As(j.Err, new(*loop.Error)) || len(j.Verdicts) > 0 || s.puts != 1 {
					t.Errorf("%d verdicts, %d packs, %v", len(j.Verdicts), s.puts, j.Err)
				}
			}
		})
	}
}

// brokenStore fails when a bundle is opened, or else when it is read.
type brokenStore struct {
	*memoryLake
	atOpen bool
}

func (s brokenStore) OpenStaged(context.Context, string, string, string) (io.ReadCloser, int64, error) {
	if s.atOpen {
		return nil, 0, loop.ErrUnavailable
	}
	return io.NopCloser(iotest.ErrReader(loop.ErrUnavailable)), 1 << 20, nil
}

// Only a direct upload has another way to the gates, so only its read errors count as a loss.
func TestUnreadableUpload(t *testing.T) {
	for _, atOpen := range []bool{true, false} {
		for _, direct := range []bool{true, false} {
			s := newMemoryLake()
			d := deliver(t, s, unitOf(sample.Train, 0, 0, 3), members(t))
			d.Direct = direct
			j := judgeAll(t, New(Options{Lake: brokenStore{s, atOpen}}), lookupOf(world(t), both...), d)[0]
			if j.Err == nil || errors.Is(j.Err, loop.ErrStagingGone) != direct {
				t.Errorf("at open %v, direct %v: %v", atOpen, direct, j.Err)
			}
		}
	}
}
