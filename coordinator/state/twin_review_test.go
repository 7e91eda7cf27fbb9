package state

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// recordReviews gives every sample the verdict, or none of them.
func (w *twin) recordReviews(r *RecordReviews) (Event, bool) {
	c := w.campaigns[r.Campaign]
	event, verdicts, revoke := ReviewsRecorded{Campaign: r.Campaign}, map[loop.Name]loop.ReviewVerdict{}, Revoke{}
	maps.Copy(verdicts, c.verdicts)

	for _, x := range r.Samples {
		before := verdicts[x.Name]
		if before == r.Verdict {
			continue
		}
		if w.find(r.Campaign, x.Name.Round, x.Name.Domain, x.Name.Component) == nil {
			return nil, true
		}

		committed := w.judge(r.Campaign, x.Name) == JudgedDuplicate
		if before != "" && !(before == loop.ReviewAccept && r.Overrule) || (before == "" || committed) && committed != (x.RejectedBy == "") {
			return nil, true
		}
		if verdicts[x.Name] = r.Verdict; committed && r.Verdict != loop.ReviewAccept {
			revoke.Samples = append(revoke.Samples, RevokedSample{r.Campaign, x.Name, x.Reference, x.Row, x.Provenance})
		}
		event.Recorded++
	}

	revoked, refused := w.revoke(&revoke)
	if refused {
		return nil, true
	}
	c.verdicts, event.Revoked = verdicts, revoked.(Revoked)
	return event, false
}

// review proposes a verdict on samples that are or were committed, sometimes with a wrong row or as if a gate had
// rejected them.
func (m *machine) review(t *rapid.T) {
	r := &RecordReviews{Campaign: rapid.SampledFrom(m.campaigns).Draw(t, "campaign").Name, Author: "ann", Reason: "because", Overrule: rapid.Bool().Draw(t, "overrule"),
		Verdict: rapid.SampledFrom([]loop.ReviewVerdict{loop.ReviewAccept, loop.ReviewAccept, loop.ReviewReject, loop.ReviewWrongLabel}).Draw(t, "verdict")}
	var candidates []ReviewedSample
	for _, reference := range m.references() {
		names := m.twin.parts[reference].names
		for _, row := range slices.Sorted(maps.Keys(names)) {
			if x := names[row]; x.campaign == r.Campaign {
				candidates = append(candidates, ReviewedSample{Name: x.name, Reference: reference, Row: row, Calibration: &loop.Reviewed{Gates: x.name.Key()}})
			}
		}
	}

	if len(candidates) == 0 {
		t.Skip("nothing was committed")
	}

	r.Samples = rapid.SliceOfN(rapid.SampledFrom(candidates), 1, 3).Draw(t, "samples")
	switch last := &r.Samples[len(r.Samples)-1]; rapid.IntRange(0, 7).Draw(t, "fault") {
	case 0:
		last.Row += 100
	case 1:
		last.RejectedBy = "blank"
	}

	if m.propose(Command{RecordReviews: r}); rapid.Bool().Draw(t, "at once") {
		m.enter(t, Entry{Commands: []Command{{RecordReviews: r}}})
	}
}

// checkReviews compares the verdicts, and checks that exactly the accepted samples calibrate.
func (m *machine) checkReviews(t *rapid.T, campaign string) {
	got, want := map[loop.Name]loop.ReviewVerdict{}, m.twin.campaigns[campaign].verdicts
	var calibrating, accepted []string
	for name, review := range LatestReviews(m.state.Reviews(campaign)) {
		if got[name] = review.Verdict; review.Verdict == loop.ReviewAccept {
			accepted = append(accepted, name.Key())
		}
	}

	if gating := m.state.Gating(campaign); gating != nil {
		for _, r := range gating.Reviewed {
			calibrating = append(calibrating, r.Gates)
		}
	}
	if slices.Sort(accepted); !maps.Equal(got, want) || !slices.Equal(slices.Sorted(slices.Values(calibrating)), accepted) {
		t.Fatalf("%s has the verdicts %v, of which %v calibrate; the twin %v (C32)", campaign, got, calibrating, want)
	}
}

// TestStateMachine with reviewers: verdicts are atomic with their withdrawals, idempotent, and survive snapshots (C32).
func TestStateMachineReviews(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newMachine()
		m.enter(t, Entry{Commands: []Command{raise(Reviewing)}})
		actions := m.actions()
		for _, seldom := range []string{"post", "seal", "repeat", "import", "tune", "revoke 2", "nodes", "adopt", "agree", "worker", "gate"} {
			delete(actions, seldom)
		}
		actions["review"], actions["review 2"], actions["review 3"] = m.review, m.review, m.review
		t.Repeat(actions)
	})
}

// C32: packs of rejected samples are referenced up to the campaign's limits, also after a snapshot. A duplicate
// delivery's pack is garbage.
func TestKeptRejectionsAreBoundedC32(t *testing.T) {
	for name, size := range map[string]Kept{"samples": {MaxKeptSamples / 2, 1}, "bytes": {1, MaxKeptBytes / 2}} {
		s := prepared(t, 100, 1, 5)
		if _, limit := s.KeptRejections("c"); limit != (Kept{}) {
			t.Errorf("the limit is %+v before all nodes support review", limit)
		}

		apply(t, s, raise(Reviewing))
		answer[RoundOpened](t, s, openRound(testRound("c", 1, 100), nil, []uint64{100}))

		var keys []string
		for i, index := range []int{0, 0, 1, 2} {
			c := rejectedUnit(unit("c", 1, 0, 0, index, 1))
			pack := objectAt("packs", 1, fmt.Sprint("kept", i), int(size.Samples))
			pack.Bytes, c.Commit.Deliveries[0].Kept, keys = size.Bytes, pack, append(keys, pack.Key)
			answer[Committed](t, s, c)
		}

		for _, s := range []*State{s, restored(t, s)} {
			for i, want := range []bool{true, false, true, false} {
				if s.References(keys[i]) != want {
					t.Errorf("at the limit of %s, pack %d is referenced: %v", name, i, !want)
				}
			}
		}
	}
}

// C32: a campaign's verdicts are bounded, and a full campaign still recognises duplicates.
func TestReviewsAreBoundedC32(t *testing.T) {
	s := prepared(t, 100, 1, 5)
	answer[RoundOpened](t, s, openRound(testRound("c", 1, 100), nil, []uint64{100}))
	appeals := func(first, n int) Command {
		r := &RecordReviews{Campaign: "c", Verdict: loop.ReviewAccept, Author: "ann"}
		for i := range n {
			r.Samples = append(r.Samples, ReviewedSample{Name: sampleName(1, 0, first+i, 1), RejectedBy: "blank"})
		}
		return Command{RecordReviews: r}
	}
	refusedAs(t, s, Invalid, appeals(0, MaxReviewBatch+1))
	for first := 0; first < MaxReviews; first += MaxReviewBatch {
		s.Apply(Entry{Commands: []Command{appeals(first, MaxReviewBatch)}})
	}

	refusedAs(t, s, Conflict, appeals(MaxReviews, 1))
	if got := answer[ReviewsRecorded](t, s, appeals(0, 1)); got.Recorded != 0 || len(s.Reviews("c")) != MaxReviews {
		t.Errorf("%+v, with %d verdicts", got, len(s.Reviews("c")))
	}
}
