package httpapi_test

import (
	"encoding/json"
	"runtime"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
	"hone/tests/coordinatortest"
)

const (
	eagerPolicy = "name: plain\nstrategy: hone\nminimum_rows: 100\n"
	twoRounds   = "name: c\nseed: 7\nsamples: 200\nrounds: 2\nevaluation: {target: 20}\nlearn_from: [{model_line: net}]\n"
)

// failing is evidence in which what is dark fails.
func failing(dark int64) func(loop.EvidenceQuery) (loop.Evidence, error) {
	return func(loop.EvidenceQuery) (loop.Evidence, error) {
		var e loop.Evidence
		for light := range int64(2) {
			for glove := range loop.Code(2) {
				failures := 2 + (1-light)*dark
				e.Append(evidence.Line{Codes: []loop.Code{loop.Code(light), glove}, Source: space.SourceTarget, Origin: evidence.Synthetic,
					Rows: 100, Failures: failures, Loss: failures * 1_000_000})
			}
		}
		e.Sort()
		return e, nil
	}
}

// learning runs a campaign up to its second round, which was decided from
// evidence.
func (w *world) learning(campaign string) (session string) {
	w.T.Helper()
	w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
	w.Must("POST", "/v1/policies", eagerPolicy)
	w.Must("POST", "/v1/campaigns", "space: lab\npolicy: plain\ngenerator: shapes\nunit_size: 10\n"+campaign)
	session = w.Join("ann")
	w.Work(session, "ann")
	w.View.Set(func(v *coordinatortest.View) { v.EvidenceOf = failing(40) })
	w.Train("v1")
	return session
}

func (w *world) replay(n int) (r api.Replay) {
	w.T.Helper()
	text := w.Must("POST", "/v1/campaigns/c/rounds/"+string(rune('0'+n))+"/replay", "")
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		w.T.Fatal(err)
	}
	return r
}

// I4: a past round replays to the same bytes, also when the campaign has been
// extended since; evidence that is altered or lost is said to be, and a round
// that comes out otherwise is shown with what differs.
func TestReplay(t *testing.T) {
	inWorld(t, coordinator.Options{Build: "1.0"}, func(t *testing.T, w *world) {
		w.learning(twoRounds)
		w.Steer("extend", `{"samples":1000,"rounds":5}`)
		w.Restart()
		build := api.Build{Version: "1.0", Architecture: runtime.GOARCH}
		for n, evidence := range map[int]string{1: api.EvidenceNone, 2: api.EvidenceIntact} {
			r := w.replay(n)
			if !r.Identical || r.Replayed == nil || *r.Replayed != r.Digest || r.Evidence != evidence || r.Problem != "" || r.EarlierRules || r.DecidedBy == nil || *r.DecidedBy != build {
				t.Errorf("round %d: %+v", n, r)
			}
		}
		if !slices.ContainsFunc(w.decided(2).Round.Components, func(c space.Component) bool { return len(c.Slice) > 0 }) {
			t.Fatal("nothing was boosted: there is little to compare")
		}
		if answer := w.Request("POST", "/v1/campaigns/c/rounds/3/replay", ""); answer.Code != 404 {
			t.Errorf("a round that there is not: %d", answer.Code)
		}

		// As another build might have decided it.
		w.decided(2).Round.Components[0].Share -= 1 << 22
		if r := w.replay(2); r.Identical || len(r.Differences) != 1 || r.Differences[0].Field != "components[0].share" || r.ShareDistance != 1./1024 {
			t.Errorf("another share: %+v", r)
		}
		w.decided(2).Budget.Revision = space.CurrentRevision - 1
		if r := w.replay(2); r.Identical || !r.EarlierRules || r.Problem != "" {
			t.Errorf("a round of an earlier release: %+v", r)
		}
		key := w.decided(2).EvidenceKey
		whole := w.Lake.Bytes[key]
		w.Lake.Bytes[key] = append([]byte("x"), whole...)
		if r := w.replay(2); r.Identical || r.Evidence != api.EvidenceAltered || r.Replayed != nil || !strings.Contains(r.Problem, "hashes to") {
			t.Errorf("altered evidence: %+v", r)
		}
		delete(w.Lake.Bytes, key)
		if r := w.replay(2); r.Identical || r.Evidence != api.EvidenceMissing || r.Replayed != nil {
			t.Errorf("lost evidence: %+v", r)
		}
	})
}

func (w *world) decided(n int) (d *loop.DecidedRound) {
	w.Node.View(func(s *state.State) {
		round, _ := s.Round("c", n)
		d = round.Decided
	})
	return d
}
