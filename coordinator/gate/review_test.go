package gate

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// C32: the first rejected sample of a delivery is kept in a pack of its own, unless it has not passed the gate privacy
// or there is no room.
func TestRejectedSamplesAreKeptC32(t *testing.T) {
	passes := func(*Sample) bool { return true }
	for name, c := range map[string]struct {
		gates   []string
		private func(*Sample) bool
		room    int64
		kept    []uint64
	}{
		"no privacy gate":          {[]string{"blank"}, passes, 1 << 20, []uint64{2}},
		"no room":                  {[]string{"blank"}, passes, 0, nil},
		"too little room":          {[]string{"blank"}, passes, 2048, nil},
		"passed privacy":           {[]string{"privacy", "blank"}, passes, 1 << 20, []uint64{2}},
		"never reached privacy":    {[]string{"blank", "privacy"}, passes, 1 << 20, nil},
		"rejected by privacy, too": {[]string{"privacy", "blank"}, func(s *Sample) bool { return s.Name.Index > 2 }, 1 << 20, []uint64{5}},
	} {
		lake, definition := newMemoryLake(), world(t)
		definition.Gating = &loop.Gating{KeepBytes: c.room}
		stage := New(Options{Lake: lake, Gates: []Gate{Blank{}, privateGate(c.private)}})

		j := judgeAll(t, stage, lookupOf(definition, c.gates...), deliver(t, lake, unitOf(sample.Train, 0, 0, 8), members(t, 2, 5)))[0]
		var kept []uint64
		for _, r := range j.Rejected {
			if r.Address.Key == "" && r.Digest.IsZero() {
				continue
			}
			kept = append(kept, r.Name.Index)
			readBack(t, lake, loop.SampleRow{Name: r.Name, Digest: r.Digest, Address: r.Address})
			if slices.ContainsFunc(j.Samples, func(s loop.SampleRow) bool { return s.Address.Key == r.Address.Key }) {
				t.Errorf("%s: a rejected sample shares a pack with accepted ones", name)
			}
		}

		if j.Err != nil || !slices.Equal(kept, c.kept) || len(lake.packs) != 1+len(c.kept) {
			t.Errorf("%s: kept %v in %d packs, want %v: %v", name, kept, len(lake.packs), c.kept, j.Err)
		}
	}
}

// privateGate is a gate named privacy that accepts the samples for which it is true.
type privateGate func(*Sample) bool

func (privateGate) Name() string { return "privacy" }

func (g privateGate) Judge(_ context.Context, s *Sample) (bool, string, []loop.Score, error) {
	return g(s), "a copy", nil, nil
}

// C32: samples that were reviewed after the threshold existed, and appeals, never lower it; an appeal can raise it.
func TestSelectedScoresNeverLowerAThresholdC32(t *testing.T) {
	const alpha = 0.1
	rng, raised := rand.New(rand.NewPCG(1, 2)), 0
	draw := func(n int, scale float64) (scores []float64) {
		for range n {
			scores = append(scores, scale*rng.Float64())
		}
		return scores
	}

	for range 500 {
		reference := draw(rng.IntN(40), 1)
		slices.Sort(reference)
		reviewed := draw(max(0, referencesNeeded(alpha)-len(reference)), 1)
		base := calibrate(alpha, reference, reviewed, nil)
		if later := calibrate(alpha, reference, append(reviewed, draw(30, base.Value)...), nil); !base.Set || later != base {
			t.Fatalf("scores below the threshold moved it from %+v to %+v", base, later)
		}

		appealed := calibrate(alpha, reference, reviewed, draw(rng.IntN(30), 1.2))
		if appealed.Value < base.Value {
			t.Fatalf("appeals lowered the threshold from %+v to %+v", base, appealed)
		} else if appealed.Value > base.Value {
			raised++
		}
	}

	if got := calibrate(alpha, nil, nil, draw(100, 1)); got.Set || raised == 0 {
		t.Errorf("appeals alone give %+v, and raised %d thresholds", got, raised)
	}
}
