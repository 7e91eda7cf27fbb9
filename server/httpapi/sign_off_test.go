package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/coordinatortest"
)

// newSlices returns the slices that campaign c has boosted.
func (w *world) newSlices() (all []leader.NewSlice) {
	w.Coord.Node().View(func(s *state.State) {
		campaign, _ := s.Campaign("c")
		all = leader.NewSlices(s, &campaign)
	})
	return all
}

// review records a verdict on the committed sample with this name.
func (w *world) review(name loop.Name, verdict loop.ReviewVerdict) {
	w.T.Helper()
	kept, err := w.View.SamplesByDigest(w.T.Context(), []loop.Digest{coordinatortest.SampleDigest("c", name)}, 0)
	if err != nil || len(kept) != 1 {
		w.T.Fatalf("%s: %v, %v", name.Key(), kept, err)
	}
	w.Propose(state.Command{RecordReviews: &state.RecordReviews{Campaign: "c", Verdict: verdict, Author: "ann", Reason: "because",
		Samples: []state.ReviewedSample{{Name: name, Reference: kept[0].Reference, Row: kept[0].Row}}}})
}

// C32, I4: the round after a slice's first waits for its review, across a failover. A slice with enough accepted
// samples is boosted again; another is banned in the round's budget, so the round replays. Accepting the replacements
// of withdrawn samples does not lift the ban, but pinning the slice does.
func TestSignOffC32(t *testing.T) {
	for rejected, passes := range map[int]bool{1: true, 2: false} {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			const policy = eagerPolicy + "sign_off: {samples: 4, accepted: 0.75}\n"
			w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
			w.Must("POST", "/v1/policies", policy)
			w.Must("POST", "/v1/campaigns", "{name: c, space: lab, policy: plain, generator: shapes, unit_size: 10, samples: 500, rounds: 5, learn_from: [{model_line: net}]}")
			w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = failing(40) })
			session := w.Join("ann")
			next := func(version int) {
				w.Work(session, "ann")
				w.Train(fmt.Sprint("v", version))
			}
			next(1)
			next(2)
			all := w.newSlices()
			if len(all) != 1 || all[0].Round != 2 || len(all[0].Unreviewed) != 4 {
				t.Fatalf("new slices: %+v", all)
			}

			queued := all[0].Unreviewed
			for i, name := range queued {
				if c := w.Show("c"); c.Round != 2 || c.Waiting != fmt.Sprintf("sign-off (slices: 1, samples to review: %d): hone review c --queue slice", 4-i) {
					t.Fatalf("round %d waits for %q", c.Round, c.Waiting)
				}
				if got := w.attention(); !slices.Equal(got, []string{fmt.Sprintf("Campaign c waits for the sign-off of new slices (samples to review: %d).", 4-i)}) {
					t.Fatalf("needs attention: %q", got)
				}
				if i >= rejected {
					w.review(name, loop.ReviewAccept)
					continue
				}

				w.review(name, loop.ReviewWrongLabel)
				w.Restart()
				w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = failing(40) })
				session = w.Join("ann")
				w.Pass(time.Minute)
				w.Work(session, "ann")
				name.Attempt++
				w.review(name, loop.ReviewAccept)
			}

			boosts := func(number int) (boosted bool, notes string) {
				w.Coord.Node().View(func(s *state.State) {
					round, ok := s.Round("c", number)
					if !ok {
						t.Errorf("there is no round %d", number)
						return
					}
					boosted = slices.ContainsFunc(round.Decided.Round.Components, func(c space.Component) bool { return c.Slice.Equal(all[0].Slice) })
					notes = strings.Join(round.Decided.Round.Notes, " ")
				})
				return boosted, notes
			}
			if boosted, notes := boosts(3); boosted != passes || strings.Contains(notes, "failed sign-off: 2 of 4 samples of round 2 accepted") == passes || !w.replay(3).Identical {
				t.Errorf("with %d of 4 rejected, round 3 boosts the slice: %v; %s", rejected, boosted, notes)
			}

			w.Must("POST", "/v1/policies", policy+"pins: [{slice: {light: low}, share: 0.2}]")
			w.Must("POST", "/v1/campaigns/c/policy", `{"policy":"plain"}`)
			next(3)
			if boosted, notes := boosts(4); !boosted {
				t.Errorf("the pinned slice is not boosted: %s", notes)
			}
		})
	}
}
