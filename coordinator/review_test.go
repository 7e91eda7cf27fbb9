package coordinator_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// C32, C18: a campaign keeps rejected samples up to its limit, whatever the gates write. Garbage collection deletes
// the other packs, and no row has the address of a deleted one.
func TestKeptRejectionsSurviveCollectionC32(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 1 << 20}, func(t *testing.T, w *world) {
		w.Gates.Set(func(g *coordinatortest.Gates) {
			g.KeepAll = true
			g.Reject = func(_ *loop.Delivery, n loop.Name) (gate, reason string) {
				if n.Attempt == 0 && n.Index%10 < 4 {
					return "blank", "one colour"
				}
				return "", ""
			}
		})

		w.Campaign("name: c\nsamples: 800\nrounds: 1\ngates: [blank]\n")
		w.Work(w.Join("ann"), "ann")
		w.Restart()
		collected, err := w.Coord.Upkeep().CollectGarbage(t.Context(), api.Collect{}, func(int64, int64) {})
		if err != nil {
			t.Fatal(err)
		}

		kept := 0
		for _, part := range w.Lake.Verdicts {
			for _, row := range part {
				if row.Address.Key == "" {
					continue
				}
				kept++
				if _, err := w.Lake.ReadRange(t.Context(), row.Address.Key, row.Address.Offset, row.Address.Length); err != nil {
					t.Errorf("%s: %v", row.Name.Key(), err)
				}
			}
		}

		if packs := collected.Kinds[len(collected.Kinds)-1]; kept > state.MaxKeptSamples || kept < state.MaxKeptSamples-4 || packs.Objects == 0 {
			t.Errorf("%d of 320 rejected samples are kept; collected %+v", kept, packs)
		}
	})
}

// reject records a reviewer's rejection of a committed sample.
func (w *world) reject(key string) {
	w.T.Helper()
	name, _ := loop.ParseKey(key)
	rows, err := w.View.SamplesByName(w.T.Context(), "", "c", []loop.Name{name}, 0)
	if err != nil {
		w.T.Fatal(err)
	}
	sample := state.ReviewedSample{Name: name, Reference: rows[name].Reference, Row: rows[name].Row}
	w.Propose(state.Command{RecordReviews: &state.RecordReviews{Campaign: "c", Verdict: loop.ReviewReject, Author: "ann", Reason: "blurred", Samples: []state.ReviewedSample{sample}}})
	w.Settle()
}

// samplesOf returns the number of samples in a dataset version, or -1.
func (w *world) samplesOf(name string, version int) (n int) {
	w.Node.View(func(s *state.State) {
		v, ok := s.Dataset(name, version)
		if n = int(v.Samples); !ok {
			n = -1
		}
	})
	return n
}

// C32: the next round opens while the replacement of a rejected sample is missing, and the revision follows.
func TestRejectionDoesNotDelayTheNextRoundC32(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setContent(func(loop.Name) string { return "" })
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.reject("r1-t0-i5-a0")
		w.Train("1")
		w.Settle()
		if c := w.Show("c"); c.Round != 2 || c.Committed != 99 {
			t.Fatalf("round %d, with %d samples", c.Round, c.Committed)
		}

		w.Work(s, "ann")
		if second, revised := w.samplesOf("c", 2), w.samplesOf("c.revised", 1); second != 200 || revised != 100 {
			t.Errorf("c@2 has %d samples, and c.revised@1 has %d", second, revised)
		}

		revised := func() string { return asked[api.Dataset](w, "GET", "/v1/datasets/c/1", "").Revised }
		before := revised()
		w.reject("r1-t0-i6-a0")
		if w.Work(s, "ann"); before != "c.revised@1" || revised() != "" {
			t.Errorf("c@1 names the revision %q, and %q after a withdrawal that it lacks", before, revised())
		}
	})
}

// C32: a version waits only briefly for the replacements of rejected samples, and its revision has them. The last version
// waits until it is complete.
func TestVersionWaitsBrieflyForReplacementsC32(t *testing.T) {
	for rounds, want := range map[int]int{1: -1, 2: 99} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.setContent(func(loop.Name) string { return "" })
			w.Campaign(fmt.Sprintf("name: c\nsamples: %d\nrounds: %d\nlearn_from: [{model_line: net}]\n", 100*rounds, rounds))
			s := w.Join("ann")
			var units []loop.Unit
			for next := w.Next(s, 1); len(next) > 0; next = w.Next(s, 1) {
				units = append(units, next...)
			}

			for i, u := range units {
				if w.Accepted(s, "ann", u); i == 0 {
					w.reject(u.Name(0).Key())
				}
			}

			if w.Pass(leader.ReplacementGrace / 2); w.samplesOf("c", 1) != -1 {
				t.Error("c@1 did not wait for the replacement")
			}
			if w.Pass(leader.ReplacementGrace); w.samplesOf("c", 1) != want {
				t.Errorf("with %d rounds, c@1 has %d samples, not %d", rounds, w.samplesOf("c", 1), want)
			}

			w.Restart()
			s = w.Join("ann")
			w.Pass(time.Minute)
			w.Work(s, "ann")
			if complete := max(w.samplesOf("c", 1), w.samplesOf("c.revised", 1)); complete != 100 {
				t.Errorf("with %d rounds, the most complete version has %d samples", rounds, complete)
			}
		})
	}
}

// C28, C32: a rejection during the check for duplicates does not repeat the check.
func TestRejectionDuringAPassC28(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setContent(func(n loop.Name) string {
			return map[string]string{"r1-t0-i1-a0": "a", "r1-t0-i2-a0": "a", "r1-t0-i3-a0": "a"}[n.Key()]
		})
		release := make(chan struct{})
		w.View.Set(func(v *coordinatortest.View) {
			v.BeforeScan = func(ctx context.Context, _ loop.FingerprintQuery) error {
				select {
				case <-release:
				case <-ctx.Done():
				}
				return ctx.Err()
			}
		})

		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.reject("r1-t0-i2-a0")
		close(release)
		w.Settle()
		w.Work(s, "ann")
		if got := w.duplicateVerdicts(); len(got) != 1 || got["r1-t0-i3-a0"] == "" || w.samplesOf("c", 1) != 100 {
			t.Errorf("verdicts %v; c@1 has %d samples", got, w.samplesOf("c", 1))
		}
		if slices.ContainsFunc(w.View.Scanned[1:], func(q loop.FingerprintQuery) bool { return q.After == 0 }) {
			t.Errorf("the pass was repeated: %+v", w.View.Scanned)
		}
	})
}
