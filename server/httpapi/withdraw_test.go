package httpapi_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/tests/coordinatortest"
)

// A sample that turned out bad is taken back by its digest. Another is made in its place, and the
// versions that hold it say so, with the reason (C13).
func TestWithdraw(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		s := w.Join("ann")
		w.Work(s, "ann")
		w.Train("1")
		w.Work(s, "ann")
		_, rows := w.rowsOfVersion("c@2")
		bad := rows[slices.IndexFunc(rows, func(r api.Row) bool { return r.Round == 2 })]

		var why api.Why
		if err := json.Unmarshal([]byte(w.Must("GET", "/v1/samples/"+bad.Digest.String()+"/why", "")), &why); err != nil {
			t.Fatal(err)
		}
		made := why.Made[0]
		if made.Sample != "c/"+bad.Key || !strings.HasPrefix(made.AskedFor, "round 2 of c") || made.Sentence == "" || len(made.LearnedFrom) != 1 || !slices.Equal(made.Datasets, []string{"c@2"}) || !strings.Contains(made.Shows, "light=") {
			t.Errorf("%+v", made)
		}

		body := fmt.Sprintf(`{"digests":[%q],"author":"ann","reason":"it is mirrored"}`, bad.Digest)
		var out api.Withdrawn
		if err := json.Unmarshal([]byte(w.Must("POST", "/v1/samples/withdraw", body)), &out); err != nil || out.Samples != 1 || !slices.Equal(out.Versions, []string{"c@2"}) {
			t.Errorf("%+v %v", out, err)
		}
		if d := w.Must("GET", "/v1/datasets/c/2", ""); !strings.Contains(d, "1 of its samples was withdrawn after it was published: it is mirrored") {
			t.Error(d)
		}
		if r := w.Request("POST", "/v1/samples/withdraw", body); r.Code != 404 || !strings.Contains(r.Body.String(), "hone dataset show gives the reason") {
			t.Errorf("withdrawn again: %d %s", r.Code, r.Body)
		}
		if n := w.Work(s, "ann"); n != 1 {
			t.Errorf("%d units were made in its place", n)
		}
		w.Check(coordinatortest.Exact)

		if code, _, text := w.importDataset("photos", w.stageImport("photos", photos...)); code != 200 {
			t.Fatal(text)
		}
		_, imported := w.rowsOfVersion("photos@1")
		for _, samples := range []int{1, 0} {
			out = api.Withdrawn{}
			text := w.Must("POST", "/v1/samples/withdraw", fmt.Sprintf(`{"digests":[%q],"reason":"it shows a person"}`, imported[0].Digest))
			if err := json.Unmarshal([]byte(text), &out); err != nil || out.Samples != samples || len(out.Versions) != samples {
				t.Errorf("%s %v", text, err)
			}
		}
		why = api.Why{}
		if err := json.Unmarshal([]byte(w.Must("GET", "/v1/samples/"+imported[0].Digest.String()+"/why", "")), &why); err != nil || !strings.Contains(why.Made[0].Withdrawn, "it shows a person") {
			t.Errorf("%+v %v", why, err)
		}
		if d := w.Must("GET", "/v1/datasets/photos/1", ""); !strings.Contains(d, "1 of its samples was withdrawn after it was published: it shows a person") {
			t.Error(d)
		}
	})
}

// Evaluation on a published set continues after one of its samples is withdrawn: that sample's outcome is accepted,
// but is not evidence (C13).
func TestOutcomesOfWithdrawn(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.Work(w.Join("ann"), "ann")
		_, rows := w.rowsOfVersion("c.eval@1")
		digests := []loop.Digest{rows[0].Digest, {1}}
		find := func() map[loop.Digest]loop.Resolved {
			found, err := coordinator.Withdrawn(t.Context(), w.Node, w.Lake, "lab", "c.eval@1", digests)
			if err != nil {
				t.Fatal(err)
			}
			return found
		}
		if found := find(); len(found) != 0 {
			t.Errorf("%+v is not withdrawn", found)
		}

		w.Must("POST", "/v1/samples/withdraw", fmt.Sprintf(`{"digests":[%q]}`, rows[0].Digest))
		found := find()
		one := found[rows[0].Digest]
		if len(found) != 1 || one.Domain != sample.Evaluation || one.Source != "" || one.SpaceVersion != 1 || len(one.Scenario.Codes) == 0 || slices.ContainsFunc(one.Scenario.Codes, func(c loop.Code) bool { return c != space.Unknown }) {
			t.Errorf("%+v", found)
		}
	})
}

// C13: of two attempts of one index that were both withdrawn, each keeps the versions that were published with it.
func TestAWithdrawnSampleKeepsItsOwnVersions(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		session := w.Join("ann")
		w.Work(session, "ann")
		_, rows := w.rowsOfVersion("c@1")
		name, _ := loop.ParseKey(rows[0].Key)
		withdraw := func(attempt int, reason string) loop.Digest {
			name.Attempt = attempt
			digest := coordinatortest.SampleDigest("c", name)
			w.Pass(time.Second)
			w.Must("POST", "/v1/samples/withdraw", fmt.Sprintf(`{"digests":[%q],"author":"ann","reason":%q}`, digest, reason))
			w.Pass(time.Second)
			return digest
		}

		first := withdraw(0, "mirrored")
		w.Work(session, "ann")
		w.Train("1")
		w.Work(session, "ann")
		second := withdraw(1, "blank")
		w.Restart()

		for digest, want := range map[loop.Digest]string{first: "by ann: mirrored [c@1]", second: "by ann: blank [c@2 c.revised@1]"} {
			made := asked[api.Why](w, "GET", "/v1/samples/"+digest.String()+"/why", "").Made[0]
			if got := fmt.Sprint(made.Withdrawal, " ", made.Datasets); got != want {
				t.Errorf("%s: got %s, want %s", made.Sample, got, want)
			}
		}
	})
}

func TestTheLineageOfAListedSampleNamesNoPolicy(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/campaigns", "{name: c, space: lab, generator: shapes, make: [{count: 2}]}")
		w.Work(w.Join("ann"), "ann")
		_, rows := w.rowsOfVersion("c@1")

		made := asked[api.Why](w, "GET", "/v1/samples/"+rows[0].Digest.String()+"/why", "").Made[0]

		if made.Policy != "" {
			t.Errorf("the policy is %q", made.Policy)
		}
	})
}
