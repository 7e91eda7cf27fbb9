package gate

import (
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// C4: a sample that its generator could not make is rejected with the error, and the others count.
func TestFailedSamples(t *testing.T) {
	for _, failed := range [][]int{{0, 2, 4}, {1}, {0, 1, 2, 3, 4}} {
		s, d := newMemoryLake(), world(t)
		u := unitOf(sample.Train, 1, 100, 5)
		delivery := deliver(t, s, u, members(t))
		for _, i := range failed {
			row := &delivery.Samples[i]
			*row = loop.Staged{Index: row.Index, Offset: row.Offset, Error: "cut off"}
		}

		j := judgeAll(t, New(Options{Lake: s}), lookupOf(d, both...), delivery)[0]
		if j.Err != nil || len(j.Verdicts) != u.Count || len(j.Rejected) != len(failed) || len(j.Samples) != u.Count-len(failed) {
			t.Fatalf("failed %v: %d verdicts, %d samples, %d rejected: %v", failed, len(j.Verdicts), len(j.Samples), len(j.Rejected), j.Err)
		}

		for i, v := range j.Verdicts {
			if v.Index != u.Name(i).Index || v.Accepted == slices.Contains(failed, i) {
				t.Errorf("failed %v: verdict %+v", failed, v)
			}
		}

		for i, r := range j.Rejected {
			if r.Name != u.Name(failed[i]) || r.Gate != "" || r.Reason != "the generator failed: cut off" || len(r.Scenario.Codes) == 0 {
				t.Errorf("failed %v: row %+v", failed, r)
			}
		}
		for _, r := range j.Samples {
			readBack(t, s, r)
		}
	}
}
