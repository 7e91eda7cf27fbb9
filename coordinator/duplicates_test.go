package coordinator_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

// setContent makes samples with the same content exact copies. If content returns "", the sample is unique.
func (w *world) setContent(content func(n loop.Name) string) {
	w.Gates.Set(func(g *coordinatortest.Gates) {
		g.Fingerprint = func(campaign string, n loop.Name) []byte {
			text := content(n)
			if text == "" || campaign != "c" {
				text = n.Key()
			}
			sum := sha256.Sum256([]byte(text))
			return (&fingerprint.Fingerprint{Digest: fingerprint.Digest(sum[:])}).Encode()
		}
	})
}

// duplicateVerdicts returns the reasons of the verdicts in the catalogue, by sample.
func (w *world) duplicateVerdicts() map[string]string {
	reasons := map[string]string{}
	for _, c := range w.View.Changes() {
		if c.Part != nil && c.Part.Kind == loop.VerdictParts {
			for _, v := range w.Lake.Verdicts[c.Part.Object.Key] {
				if v.Gate != "duplicates" || v.Worker == "" || len(v.Scenario.Codes) == 0 {
					w.T.Errorf("an incomplete verdict: %+v", v)
				}
				reasons[v.Name.Key()] = v.Reason
			}
		}
	}
	return reasons
}

// C28: duplicates within a round, between splits and across rounds are rejected before publishing, and the result is
// the same under one leader and under a new leader for each unit.
func TestDuplicatesAreRejectedC28(t *testing.T) {
	long.Medium(t)
	contents := map[string]string{
		"r1-t0-i2-a0": "a", "r1-t0-i17-a0": "a", "r1-t0-i17-a1": "a", // the replacement is a duplicate, too
		"r1-t0-i3-a0": "b", "r1-e0-i9-a0": "b", // within a round, the evaluation sample is kept
		"r1-t0-i4-a0": "c", "r2-e0-i0-a0": "c", // a published sample is kept
		"r3-t0-i5-a0": "a", "r3-t0-i5-a1": "b", "r3-t0-i5-a2": "c", // no attempt is left
	}

	want := map[string]string{
		"r1-t0-i17-a0": "r1-t0-i2-a0", "r1-t0-i17-a1": "r1-t0-i2-a0", "r1-t0-i3-a0": "r1-e0-i9-a0", "r2-e0-i0-a0": "r1-t0-i4-a0",
		"r3-t0-i5-a0": "r1-t0-i2-a0", "r3-t0-i5-a1": "r1-e0-i9-a0", "r3-t0-i5-a2": "r1-t0-i4-a0",
	}
	for name, kept := range want {
		want[name] = "an exact copy of " + kept
	}

	for _, failovers := range []bool{false, true} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.setContent(func(n loop.Name) string { return contents[n.Key()] })
			w.Campaign(coordinatortest.ThreeRounds)

			s := w.Join("ann")
			for round := range 3 {
				for units := w.Next(s, 1); len(units) > 0; units = w.Next(s, 1) {
					if w.Accepted(s, "ann", units[0]); failovers {
						w.Restart()
						s = w.Join("ann")
						w.Pass(time.Minute)
					}
				}
				w.Train(fmt.Sprint(round))
			}

			w.Ends("c", "done_short", api.Counts{Requested: 90, Committed: 89, Abandoned: 1, Rejected: 6, Replaced: 2})
			if got := w.duplicateVerdicts(); !maps.Equal(got, want) {
				t.Errorf("verdicts %v, want %v", got, want)
			}

			for _, version := range []string{"c/1", "c/2", "c/3", "c.eval/1", "c.eval/2", "c.eval/3"} {
				manifest := w.Must("GET", "/v1/datasets/"+version+"/manifest", "")
				for _, part := range w.Lake.Samples {
					for _, row := range part {
						if want[row.Name.Key()] != "" && strings.Contains(manifest, row.Digest.String()) {
							t.Errorf("%s has the duplicate %s", version, row.Name.Key())
						}
					}
				}
			}

			if !failovers && slices.ContainsFunc(w.View.Scanned[1:], func(q loop.FingerprintQuery) bool { return q.After == 0 }) {
				t.Errorf("kept samples were read again within one term: %+v", w.View.Scanned)
			}
		})
	}
}

// C28: a generator that ignores its seed pauses the campaign, at no cost in attempts. Once it is fixed, the quota is exact.
func TestCollapsedGeneratorPausesTheCampaign(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setContent(func(n loop.Name) string { return fmt.Sprint(n.Index % 4) })
		w.Campaign(coordinatortest.OneRound + "max_attempts: 1\n")

		s := w.Join("ann")
		for range 2 { // resuming without a fix pauses it again
			if units := w.Work(s, "ann"); units > 30 {
				t.Errorf("%d units were generated", units)
			}
			c := w.Show("c")
			if c.State != api.CampaignPaused || !c.Steered.Halt || c.Committed != 4 || c.Abandoned != 0 ||
				!strings.Contains(c.Waiting, "96 of the 100 train samples of round 1 are copies (r1-t0-i4-a") || !strings.Contains(c.Waiting, "use each sample's seed") {
				t.Fatalf("%+v", c)
			}
			w.Refused(404, "", "GET", "/v1/datasets/c/1", "")
			w.Steer("resume", `{"author":"ann"}`)
		}

		w.setContent(func(loop.Name) string { return "" })
		w.Work(s, "ann")
		w.Ends("c", "done", api.Counts{Requested: 100, Committed: 100, Rejected: 192, Replaced: 96})
	})
}

// A withdrawn sample is no longer kept, so its replacement may have the same content.
func TestWithdrawnSampleMatchesNothing(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.setContent(func(n loop.Name) string { return fmt.Sprint(n.Index) })
		w.Campaign(coordinatortest.FourRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Revoke(w.View.Rows()[5])
		w.Work(s, "ann")
		if c := w.Show("c"); c.Committed != 100 || c.Rejected != 0 {
			t.Errorf("%+v", c.Counts)
		}
		if slices.ContainsFunc(w.View.Scanned[1:], func(q loop.FingerprintQuery) bool { return q.After == 0 }) {
			t.Errorf("the withdrawal made the leader read all fingerprints again: %+v", w.View.Scanned)
		}
	})
}

// A pass that takes long delays only its own campaign, which is not done until the pass is.
func TestPassBlocksNoOtherCampaign(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		release := make(chan struct{})
		w.View.Set(func(v *coordinatortest.View) {
			v.BeforeScan = func(ctx context.Context, q loop.FingerprintQuery) error {
				if q.Campaign == "c" {
					select {
					case <-release:
					case <-ctx.Done():
					}
				}
				return ctx.Err()
			}
		})

		w.setContent(func(loop.Name) string { return "" })
		w.Campaign("name: c\n" + twoHundred)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Campaign("name: d\n" + twoHundred)
		w.Work(s, "ann")
		w.Ends("d", "done", api.Counts{Requested: 200, Committed: 200})
		if c := w.Show("c"); c.State != api.CampaignRunning || c.Waiting != "the check for duplicates" {
			t.Errorf("%s, waiting for %q", c.State, c.Waiting)
		}

		close(release)
		w.Settle()
		w.Ends("c", "done", api.Counts{Requested: 200, Committed: 200})
	})
}
