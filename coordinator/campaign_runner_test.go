package coordinator_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	loopevidence "hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/coordinatortest"
)

func (w *world) round(name string, n int) (r api.Round) {
	w.T.Helper()
	answer := w.Request("GET", fmt.Sprintf("/v1/campaigns/%s/rounds/%d", name, n), "")
	if answer.Code == 404 {
		return r
	}
	if err := json.Unmarshal(answer.Body.Bytes(), &r); err != nil {
		w.T.Fatalf("%s: %v", answer.Body, err)
	}
	return r
}

// In sealed mode a round is decided when the one before it is published and a
// model version has been sealed since; its evidence is that of the newest sealed
// versions, as many as the policy's window (C8, C15).
func TestThreeRounds(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		// Before there is any campaign: these are the ages of the first round.
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Train("old1")
		w.Train("old2")
		w.Must("POST", "/v1/policies", "name: plain\nstrategy: uniform\nwindow: 3\n")
		w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+coordinatortest.ThreeRounds)

		s := w.Join("ann")
		for n := 1; n <= 3; n++ {
			if r := w.round("c", n); r.State != api.RoundOpen || r.Requested != 30 {
				t.Fatalf("round %d: %+v", n, r)
			}

			w.Work(s, "ann")
			r := w.round("c", n)
			if r.State != api.RoundPublished || r.Dataset != fmt.Sprintf("c@%d", n) || r.EvalDataset != fmt.Sprintf("c.eval@%d", n) || r.Committed != 30 {
				t.Fatalf("round %d: %+v", n, r)
			}
			if next := w.round("c", n+1); next.Round != 0 {
				t.Fatalf("round %d is open though nothing was sealed", n+1)
			}
			if c := w.Show("c"); n < 3 && c.Waiting != fmt.Sprintf("a sealed version of model line net, trained on c@%d", n) {
				t.Errorf("waiting for %q", c.Waiting)
			}

			w.Check(coordinatortest.Exact)
			w.Train(fmt.Sprint("v", n))
		}

		w.Ends("c", "done", api.Counts{Requested: 90, Committed: 90})
		if c := w.Show("c"); *c.Evaluation != (api.Counts{Requested: 60, Committed: 60}) {
			t.Errorf("evaluation: %+v", c.Evaluation)
		}
		want := [][]string{{"old2", "old1"}, {"v1", "old2", "old1"}, {"v2", "v1", "old2"}}
		if len(w.View.Asked) != len(want) {
			t.Fatalf("evidence was asked for %d times", len(w.View.Asked))
		}

		for n, q := range w.View.Asked {
			var versions []string
			for age, m := range q.Models {
				if m.ModelLine != "net" || int(m.Age) != age || m.Task != "detect" || m.EvalSet != "c.eval" {
					t.Errorf("round %d asked for %+v", n+1, m)
				}
				versions = append(versions, m.Version)
			}

			if fmt.Sprint(versions) != fmt.Sprint(want[n]) || q.Space != "lab" {
				t.Errorf("round %d asked for the evidence of %v in %s, want %v", n+1, versions, q.Space, want[n])
			}

			// It holds all outcomes of the newest, and never goes back (C15).
			if r := w.round("c", n+1); q.AtLeast == 0 || r.Sequence < q.AtLeast || n > 0 && q.AtLeast <= w.View.Asked[n-1].AtLeast {
				t.Errorf("round %d asked at least at %d and was decided at %d", n+1, q.AtLeast, r.Sequence)
			}
		}

		// The training version holds all rounds, the evaluation version its own.
		for name, lines := range map[string]int{"c/1": 30, "c/2": 60, "c/3": 90, "c.eval/1": 20, "c.eval/3": 20} {
			manifest := w.Must("GET", "/v1/datasets/"+name+"/manifest", "")
			if got := strings.Count(manifest, "\n") - 1; got != lines {
				t.Errorf("%s has %d samples, want %d", name, got, lines)
			}
		}
	})
}

// With advance: published, a campaign that names a model line goes on without its models (C8).
func TestAdvanceWithoutModels(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds + "\nadvance: published")
		s := w.Join("ann")
		for range 3 {
			w.Work(s, "ann")
		}
		if c := w.Show("c"); c.State != api.CampaignDone || c.Round != 3 {
			t.Errorf("the campaign is %s in round %d, and waits for %q", c.State, c.Round, c.Waiting)
		}
	})
}

// A version that was sealed before the round was published does not advance it,
// neither do another line's, nor the one that the round was decided from (C8);
// that holds after a restart too.
func TestSealedBeforePublished(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		s := w.Join("ann")
		units := w.Next(s, 100)
		for _, u := range units[1:] {
			w.Accepted(s, "ann", u)
		}

		w.Train("early")

		// The last delivery, and then a seal while the manifest is being written:
		// at the very sequence at which the selection was evaluated.
		publishing, goOn := make(chan struct{}), make(chan struct{})
		w.View.Set(func(v *coordinatortest.View) {
			v.Hide = func(row loop.SampleRow) bool {
				if row.Name.Index == 0 && row.Name.Domain == sample.Train {
					publishing <- struct{}{}
					<-goOn
				}
				return false
			}
		})

		w.Stage("ann", units[0])
		delivered := make(chan error, 1)
		go func() {
			_, err := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", units[0]))
			delivered <- err
		}()
		<-publishing
		if err := <-delivered; err != nil {
			t.Fatal(err)
		}

		w.Must("POST", "/v1/models/net/empty/seal", `{"rows":0}`)
		w.View.Set(func(v *coordinatortest.View) { v.Hide = nil })
		goOn <- struct{}{}
		w.Settle()
		if r := w.round("c", 1); r.State != api.RoundPublished {
			t.Fatalf("round 1: %+v", r)
		}

		quiet := func(when string) {
			t.Helper()
			w.Pass(time.Minute)
			if r := w.round("c", 2); r.Round != 0 {
				t.Fatalf("round 2 was opened %s", when)
			}
		}
		quiet("by versions that were sealed before round 1 was published")
		w.Post("other", "1", "x", 3)
		w.Must("POST", "/v1/models/other/1/seal", `{"rows":3}`)
		quiet("by another line's version")
		w.Restart()
		quiet("by a restart")
		w.Train("late")
		if r := w.round("c", 2); r.Round != 2 {
			t.Fatalf("round 2 is not open after a version was sealed: %q", w.Show("c").Waiting)
		}

		s = w.Join("ann")
		w.Work(s, "ann")
		w.Pass(3 * time.Second)
		w.Work(s, "ann")
		quietRound3 := w.round("c", 3)
		if w.round("c", 2).State != api.RoundPublished || quietRound3.Round != 0 {
			t.Errorf("round 2: %+v; round 3: %+v", w.round("c", 2), quietRound3)
		}
	})
}

// Several lines that a campaign learns from must each have a version sealed.
func TestAllLinesSealed(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 20\nrounds: 2\nlearn_from: [{model_line: net}, {model_line: twin}]\n")
		w.Work(w.Join("ann"), "ann")
		if c := w.Show("c"); !strings.Contains(c.Waiting, "net and one of twin") {
			t.Errorf("waiting for %q", c.Waiting)
		}

		w.Train("1")
		if c := w.Show("c"); c.Round != 1 || !strings.Contains(c.Waiting, "line twin,") {
			t.Errorf("round %d, waiting for %q", c.Round, c.Waiting)
		}

		w.Pass(time.Second) // one without outcomes is known by its time alone
		w.Must("POST", "/v1/models/twin/1/seal", `{"rows":0}`)
		if c := w.Show("c"); c.Round != 2 {
			t.Errorf("round %d, waiting for %q", c.Round, c.Waiting)
		}
	})
}

// The error of a campaign's failed step is shown to users. The step is retried, and the error is cleared when it
// succeeds.
func TestTroubleIsShown(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		s := w.Join("ann")
		w.FailWrites("manifests", errors.New("disk full"))
		w.Work(s, "ann")
		if c := w.Show("c"); !strings.Contains(c.Waiting, "publish c.eval@1: disk full") {
			t.Errorf("waiting for %q", c.Waiting)
		}

		w.Pass(time.Hour)
		if n := strings.Count(w.Log.String(), "cannot advance campaign"); n != 1 {
			t.Errorf("logged %d times:\n%s", n, w.Log.String())
		}

		w.FailWrites("manifests", nil)
		w.Pass(coordinator.MaxRetryAfter)
		if c := w.Show("c"); w.round("c", 1).State != api.RoundPublished || strings.Contains(c.Waiting, "disk") {
			t.Errorf("%+v", c)
		}

		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(loop.EvidenceQuery) (loop.Evidence, error) {
				return loop.Evidence{}, errors.New("the view is gone")
			}
		})

		w.Train("1")
		if c := w.Show("c"); c.Round != 1 || !strings.Contains(c.Waiting, "open round 2 of c: decide: the view is gone") {
			t.Errorf("round %d, waiting for %q", c.Round, c.Waiting)
		}

		// Evidence that contradicts itself is Decide's to refuse.
		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(loop.EvidenceQuery) (loop.Evidence, error) {
				e := loop.Evidence{}
				e.Append(loopevidence.Line{Codes: []loop.Code{0, 0}, Source: space.SourceTarget, Origin: loopevidence.Real, Rows: 3, Failures: 4})
				return e, nil
			}
		})

		w.Pass(coordinator.MaxRetryAfter)
		if c := w.Show("c"); c.Round != 1 || !strings.Contains(c.Waiting, "4 failures of 3 rows") {
			t.Errorf("round %d, waiting for %q", c.Round, c.Waiting)
		}

		w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = nil })
		w.Pass(coordinator.MaxRetryAfter)
		if c := w.Show("c"); c.Round != 2 {
			t.Errorf("round %d, waiting for %q", c.Round, c.Waiting)
		}
	})
}

// A round's evidence is kept by digest and key, with the versions that it consists of (I4, I10).
func TestEvidenceIsKept(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		evidence := loop.Evidence{}
		evidence.Append(loopevidence.Line{Codes: []loop.Code{0, 1}, Source: space.SourceTarget, Origin: loopevidence.Synthetic, Rows: 30, Failures: 4})
		w.View.Set(func(v *coordinatortest.View) {
			v.EvidenceOf = func(loop.EvidenceQuery) (loop.Evidence, error) { return evidence, nil }
		})
		w.Work(w.Join("ann"), "ann")
		w.Train("1")
		w.Node.View(func(s *state.State) {
			r, ok := s.Round("c", 2)
			if !ok {
				t.Fatal("there is no round 2")
			}

			d := r.Decided
			if d.Round.Evidence != evidence.Digest() || d.Round.EvidenceRows != 30 || len(d.Models) != 1 || d.Models[0].Version != "1" {
				t.Errorf("decided from %+v", d)
			}
			if string(w.Lake.Bytes[d.EvidenceKey]) != string(evidence.Encode()) || !s.References(d.EvidenceKey) {
				t.Errorf("the evidence object %q is not what was decided from", d.EvidenceKey)
			}
		})
	})
}

// Nothing is published that the view and state do not agree on (I7): a sample
// too few or too many, or another one.
func TestViewDisagrees(t *testing.T) {
	for name, hide := range map[string]func(loop.SampleRow) bool{
		"first": func(r loop.SampleRow) bool { return r.Name.Index == 0 },
		"last":  func(r loop.SampleRow) bool { return r.Name.Index == 99 },
		"all":   func(loop.SampleRow) bool { return true },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.View.Set(func(v *coordinatortest.View) { v.Hide = hide })
				w.Campaign(coordinatortest.OneRound)
				w.Work(w.Join("ann"), "ann")
				if c := w.Show("c"); !strings.Contains(c.Waiting, "the view") {
					t.Errorf("waiting for %q", c.Waiting)
				}
				if answer := w.Request("GET", "/v1/datasets/c/1", ""); answer.Code != 404 {
					t.Errorf("published: %s", answer.Body)
				}

				w.View.Set(func(v *coordinatortest.View) { v.Hide = nil })
				w.Pass(coordinator.MaxRetryAfter)
				if c := w.Show("c"); c.Waiting != "" || c.State != "done" {
					t.Errorf("%+v", c)
				}
				w.Must("GET", "/v1/datasets/c/1", "")
			})
		})
	}
}

// A revoke of an earlier round's sample is made good before the later round is
// published: its version holds the quota of all rounds (C8, C13).
func TestRevokeBeforePublish(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Train("1")
		units := w.Next(s, 100)

		rows := w.View.Rows()
		var reference uint64
		for _, c := range w.View.Changes() {
			if c.Part != nil && c.Part.Kind == loop.SampleParts && w.Lake.Samples[c.Part.Object.Key][0].Name == rows[0].Name {
				reference = c.Sequence
			}
		}

		w.Propose(state.Command{Revoke: &state.Revoke{Samples: []state.RevokedSample{{Campaign: "c", Name: rows[0].Name, Reference: reference}}}})
		for _, u := range units {
			w.Accepted(s, "ann", u)
		}

		if r := w.round("c", 2); r.State != api.RoundOpen || r.Pending != 0 {
			t.Errorf("round 2 with a sample of round 1 open: %+v", r)
		}
		if n := w.Work(s, "ann"); n != 1 {
			t.Errorf("%d units were leased for the one revoked sample", n)
		}
		w.Check(coordinatortest.Exact)
		if got := strings.Count(w.Must("GET", "/v1/datasets/c/2/manifest", ""), "\n") - 1; got != 60 {
			t.Errorf("c@2 has %d samples", got)
		}
	})
}

// Two runs of one campaign, with other workers in another order, decide the same
// rounds and publish the same manifests (I4).
func TestSealedModeIsReproducible(t *testing.T) {
	run := func(workers ...string) (out []string) {
		inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
			w.Campaign(coordinatortest.ThreeRounds)
			for n := 1; n <= 3; n++ {
				for round := 0; w.round("c", n).State != api.RoundPublished; round++ {
					if round > 100 {
						t.Fatal("the round does not end")
					}
					for _, name := range workers {
						s := w.Join(name)
						for _, u := range w.Next(s, 1+len(name)%3) {
							w.Accepted(s, name, u)
						}
						w.Coord.Leave(s, errors.New("done"))
					}
				}

				w.Train(fmt.Sprint(n))
				out = append(out, w.Must("GET", fmt.Sprintf("/v1/campaigns/c/rounds/%d/canonical", n), ""),
					w.Must("GET", fmt.Sprintf("/v1/datasets/c/%d/manifest", n), ""),
					w.Must("GET", fmt.Sprintf("/v1/datasets/c.eval/%d/manifest", n), ""))
			}
		})

		return out
	}

	one, many := run("ann"), run("bob", "carl", "david", "ed")
	for i := range one {
		if one[i] != many[i] {
			t.Errorf("answer %d differs:\n%s\n%s", i, one[i], many[i])
		}
	}
	if len(one) != 9 {
		t.Errorf("%d answers", len(one))
	}
}
