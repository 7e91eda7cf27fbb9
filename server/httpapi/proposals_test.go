package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
	"hone/tests/long"
)

const askedRounds = twoRounds + "decide: propose\n"

func (w *world) preview(n int) (p api.Preview) {
	w.T.Helper()
	if err := json.Unmarshal([]byte(w.Must("GET", fmt.Sprintf("/v1/campaigns/c/rounds/%d/preview", n), "")), &p); err != nil {
		w.T.Fatal(err)
	}
	return p
}

// C8: a decided round waits for approval indefinitely, also across a restart, and opens exactly as reviewed. An
// amended round waits again, and can be replayed.
func TestProposeAmendApprove(t *testing.T) {
	long.Medium(t)
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", eagerPolicy)
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+askedRounds)
		w.Join("ann")
		first := w.Proposal()
		if c := w.Show("c"); first.Round != 1 || first.State != api.ProposalWaiting || first.Author != "hone" || !strings.HasPrefix(c.Waiting, "approval of round 1, proposed at ") ||
			c.Proposal == nil || c.Proposal.Digest != first.Digest || c.Round != 0 {
			t.Fatalf("%+v, waiting for %q", first, c.Waiting)
		}
		w.Pass(2 * time.Hour)
		w.Restart()
		s := w.Join("ann")
		w.Check(coordinatortest.Exact)
		if units := w.Work(s, "ann"); units != 0 || len(w.Proposals()) != 1 {
			t.Fatalf("made %d units of what nobody approved; %d proposals", units, len(w.Proposals()))
		}
		if code := w.Rule("approve", first, "ann", ""); code != 200 {
			t.Fatalf("approve: %d", code)
		}
		if r := w.decided(1); r == nil || r.Round.Digest() != first.Digest {
			t.Fatal("what opened is not what was proposed")
		}
		if code := w.Rule("approve", first, "ann", ""); code != 200 {
			t.Errorf("approved again: %d", code)
		}
		if code := w.Rule("reject", first, "bob", ""); code != 409 {
			t.Errorf("rejected afterwards: %d", code)
		}
		w.Pass(3 * time.Second) // the reconnect window
		w.Work(s, "ann")
		w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = failing(40) })
		w.Train("v1")

		second := w.Proposal()
		p := w.preview(2)
		if p.Standing != "proposed" || p.Digest != second.Digest || p.Guards == nil || p.Price.Training != 100 || p.Price.Evaluation != 20 || len(p.Slices) < 2 || len(p.Factors) != 2 {
			t.Fatalf("%+v", p)
		}
		// The round has more dark samples than deployment, which has a quarter.
		if dark := p.Factors[0].Levels[0]; dark.Level != "low" || dark.From > .4 || dark.To < dark.From+.05 {
			t.Errorf("the factor that fails goes from %.3f to %.3f", dark.From, dark.To)
		}
		if from, to := sum(p.Slices); from < .999 || from > 1.001 || to < .999 || to > 1.001 {
			t.Errorf("shares sum to %v and %v", from, to)
		}
		low := `,"pins":[{"slice":{"light":"low"},"share":0.05}]`
		if code := w.Rule("amend", second, "ann", low); code != 200 {
			t.Fatalf("amend: %d", code)
		}
		if code := w.Rule("amend", second, "ann", low); code != 200 || len(w.Proposals()) != 3 {
			t.Errorf("the same amendment again: %d, %d proposals", code, len(w.Proposals()))
		}
		if code := w.Rule("approve", second, "bob", ""); code != 409 {
			t.Errorf("what was amended since is approved: %d", code)
		}
		third := w.Proposal()
		if third.Author != "ann" || third.Digest == second.Digest || len(third.Changes) == 0 {
			t.Fatalf("%+v", third)
		}
		if was := w.Proposals()[1]; was.State != api.ProposalAmended || was.Ruling.Author != "ann" || was.Ruling.Reason != "because" {
			t.Errorf("%+v", was)
		}
		if code := w.Rule("amend", third, "bob", `,"bans":[{"slice":{"glove":"worn"}}]`); code != 200 {
			t.Fatalf("amend: %d", code)
		}
		fourth := w.Proposal()
		p = w.preview(2)
		if len(p.Guards.Pins) != 1 || p.Guards.Pins[0].Author != "ann" || len(p.Guards.Bans) != 1 || p.Guards.Bans[0].Author != "bob" {
			t.Errorf("the constraints: %+v", p.Guards)
		}
		if code := w.Rule("approve", fourth, "bob", ""); code != 200 {
			t.Fatalf("approve: %d", code)
		}
		r := w.decided(2)
		if r.Round.Digest() != fourth.Digest {
			t.Fatal("what opened is not what was proposed")
		}
		own := uint64(0)
		for i := range r.Round.Components {
			if c := &r.Round.Components[i]; c.Domain == sample.Train && c.Slice.Equal(loop.Slice{{Factor: 0, Level: 0}}) {
				own = c.Quota
				if c.Reason.Pin == nil || c.Reason.Pin.Author != "ann" {
					t.Errorf("the round does not say who pinned: %+v", c.Reason)
				}
			}
		}
		if own != 5 {
			t.Errorf("%d samples of what was pinned at 5 of 100", own)
		}
		w.Work(s, "ann")
		w.Ends("c", "done", api.Counts{Requested: 200, Committed: 200})
		for n := 1; n <= 2; n++ {
			if r := w.replay(n); !r.Identical {
				t.Errorf("round %d: %+v", n, r)
			}
		}
	})
}

func sum(shares []api.ShareChange) (from, to float64) {
	for _, s := range shares {
		from += s.From
		to += s.To
	}
	return from, to
}

// C8: after a rejection, a campaign proposes again when it has new evidence, a new version of its specification, or a
// user's request.
func TestRejectedRoundIsProposedAgain(t *testing.T) {
	long.Medium(t)
	for name, x := range map[string]struct {
		again  func(w *world)
		author string
		reason string
	}{
		"asked for": {func(w *world) { w.Must("POST", "/v1/campaigns/c/propose", `{"author":"bob","reason":"labels mended"}`) }, "bob", "labels mended"},
		"extended":  {func(w *world) { w.Steer("extend", `{"samples":1000,"rounds":5}`) }, "hone", "the campaign was extended, or follows another policy"},
		"new model": {func(w *world) { w.Train("v2") }, "hone", "there is new evidence"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
				w.Must("POST", "/v1/policies", eagerPolicy)
				w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+askedRounds)
				s := w.Join("ann")
				w.Rule("approve", w.Proposal(), "ann", "")
				w.Work(s, "ann")
				if answer := w.Request("POST", "/v1/campaigns/c/propose", ""); answer.Code != 409 {
					t.Errorf("proposed before a model was sealed: %d", answer.Code)
				}

				w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = failing(40) })
				w.Train("v1")
				n := len(w.Proposals())
				if code := w.Rule("reject", w.Proposal(), "ann", ""); code != 200 {
					t.Fatalf("reject: %d", code)
				}

				w.Pass(time.Hour)
				w.Restart()
				if c := w.Show("c"); c.Waiting != "new evidence, or a request for another proposal of round 2: the last was rejected by ann (because)" || len(w.Proposals()) != n {
					t.Fatalf("waiting for %q, %d proposals", c.Waiting, len(w.Proposals()))
				}
				if p := w.preview(2); p.Standing != "imagined" || p.Proposal == nil || p.Proposal.State != api.ProposalRejected {
					t.Errorf("%+v", p)
				}

				x.again(w)
				if name == "asked for" {
					x.again(w) // as a client that heard no answer does (C10)
				}
				p := w.Proposal()
				if p.State != api.ProposalWaiting || p.Serial != n+1 || p.Author != x.author || p.Reason != x.reason {
					t.Fatalf("%+v", p)
				}
				if code := w.Rule("approve", p, "ann", ""); code != 200 || w.Show("c").Round != 2 {
					t.Errorf("approve: %d", code)
				}
				w.Check(coordinatortest.Counted)
			})
		})
	}
}

// A waiting round is proposed again, with the amendments, when the campaign is extended or a newer model is sealed. No
// round opens while the campaign is paused.
func TestWaitingRoundIsProposedAgain(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", eagerPolicy)
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+askedRounds)
		if code := w.Rule("amend", w.Proposal(), "ann", `,"pins":[{"slice":{"light":"low"},"share":0.2}]`); code != 200 {
			t.Fatalf("amend: %d", code)
		}

		amended := w.Proposal()
		w.Steer("pause", "")
		if code := w.Rule("approve", amended, "ann", ""); code != 409 {
			t.Errorf("approved while paused: %d", code)
		}

		w.Refused(409, "paused: resume it first", "POST", "/v1/campaigns/c/rounds/1/amend", `{"digest":"`+amended.Digest.String()+`","bans":[{"slice":{"glove":"worn"}}]}`)
		w.Refused(409, "paused: resume it first", "POST", "/v1/campaigns/c/propose", "{}")
		w.Steer("resume", "")
		if p := w.Proposal(); p.Digest != amended.Digest || p.State != api.ProposalWaiting {
			t.Errorf("a pause left %+v", p)
		}

		w.Steer("extend", `{"samples":400,"rounds":2}`)
		p := w.Proposal()
		w.Must("POST", "/v1/policies", eagerPolicy+"floor: 0.3\n")
		w.Must("POST", "/v1/campaigns/c/policy", "{}")

		if by := w.Proposal(); by.Serial != p.Serial+1 {
			t.Errorf("another policy, and still there waits %+v", by)
		} else if w.Proposals()[p.Serial-1].State != api.ProposalReplaced {
			t.Error("two wait")
		}

		w.Must("POST", "/v1/policies", eagerPolicy)
		w.Must("POST", "/v1/campaigns/c/policy", "{}")
		if p.Serial != amended.Serial+1 || p.State != api.ProposalWaiting || p.Author != "hone" || w.Proposals()[amended.Serial-1].State != api.ProposalReplaced {
			t.Fatalf("%+v", p)
		}
		if code := w.Rule("approve", amended, "ann", ""); code != 409 {
			t.Errorf("what was replaced is approved: %d", code)
		}

		p = w.Proposal()
		if code := w.Rule("approve", p, "ann", ""); code != 200 {
			t.Fatalf("approve: %d", code)
		}
		if b := w.decided(1).Budget; len(b.Pins) != 1 || b.Pins[0].Author != "ann" || b.Train != 200 {
			t.Errorf("opened with %+v", b)
		}

		s := w.Join("ann")
		w.Work(s, "ann")
		w.Train("v1")
		w.Steer("close", `{"author":"bob"}`)
		w.Pass(time.Minute)
		if p := w.Proposal(); p.State != api.ProposalVoid || p.Ruling.Author != "bob" {
			t.Errorf("after closing: %+v", p)
		}
		if c := w.Show("c"); !c.Ended() {
			t.Errorf("waiting for %q", c.Waiting)
		}
	})
}

// A client cannot know whether its request was applied (C10): a retry gets the same response, and the request takes
// effect once.
func TestProposalsWhereAnswersAreLost(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		turn := 0
		w.Lose = func() coordinatortest.Loss {
			turn++
			return []coordinatortest.Loss{coordinatortest.NothingLost, coordinatortest.AnswerLost, coordinatortest.CommandLost}[turn%3]
		}
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", eagerPolicy)
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+askedRounds)
		w.Pass(time.Minute)
		if code := w.Rule("amend", w.Proposal(), "ann", `,"pins":[{"slice":{"light":"low"},"share":0.2}]`); code != 200 {
			t.Fatalf("amend: %d", code)
		}

		w.Pass(time.Minute)
		if n := len(w.Proposals()); n != 2 {
			t.Errorf("%d proposals", n)
		}
		if code := w.Rule("approve", w.Proposal(), "ann", ""); code != 200 {
			t.Errorf("approve: %d", code)
		}

		w.Node.View(func(s *state.State) {
			if n := len(s.Rounds("c")); n != 1 {
				t.Errorf("%d rounds", n)
			}
		})
		w.Lose = nil
	})
}

// A campaign that decides by itself shows what it would decide now, and keeps
// nothing of it.
func TestPreviewOfWhatIsNotProposed(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		s := w.learning(twoRounds + "max_attempts: 2\n")
		w.Work(s, "ann")
		w.Steer("extend", `{"samples":300,"rounds":3}`)
		objects := len(w.Lake.Bytes)
		p := w.preview(3)
		if p.Standing != "imagined" || p.Proposal != nil || p.Price.Training != 100 || p.Guards == nil || len(w.Lake.Bytes) != objects || w.Show("c").Round != 2 {
			t.Errorf("%+v; %d objects more", p, len(w.Lake.Bytes)-objects)
		}

		w.Train("v2")
		if r := w.decided(3); r.Round.Digest() != p.Digest {
			t.Error("the same evidence gave another round than was shown (I4)")
		}

		for path, want := range map[string]int{"/v1/campaigns/c/rounds/3/preview": 409, "/v1/campaigns/c/rounds/4/preview": 404, "/v1/campaigns/none/rounds/1/preview": 404} {
			if answer := w.Request("GET", path, ""); answer.Code != want {
				t.Errorf("%s: %d, want %d", path, answer.Code, want)
			}
		}
	})
}
