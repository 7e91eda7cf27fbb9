package coordinator_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// outcomes is what a view would find of model versions.
type outcomes struct {
	coordinator.Outcomes // only late results need the other methods
	posted               loop.Posted
	unposted             int
	// merged: the parts that it finds first have been merged when it answers.
	merged bool
}

func (o *outcomes) CountPosted(context.Context, string, string, uint64, func(string, loop.PartKind) bool) (loop.Posted, error) {
	if o.merged {
		o.merged = false
		return loop.Posted{Sets: o.posted.Sets, Repeated: []loop.Void{{Reference: 1, Rows: []uint32{0, 1, 2}}}}, nil
	}
	return o.posted, nil
}

func (o *outcomes) CountUnscored(context.Context, *loop.PostRows, uint64) (int, error) {
	return o.unposted, nil
}

// C22: a job was killed after three rows, and started again: its version has the five that
// it posted then, and a third start, after it was sealed, changes nothing.
func TestSealAfterARestart(t *testing.T) {
	found := &outcomes{}
	inWorld(t, coordinator.Options{Outcomes: found}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.Post("net", "1", "killed", 3)
		killed := w.Node.Sequence()
		w.Post("net", "1", "again", 5)
		found.posted = loop.Posted{
			Sets:     []loop.PostedSet{{Space: "lab", EvalSet: "field", Rows: 8, Examples: 5}},
			Repeated: []loop.Void{{Reference: killed, Rows: []uint32{0, 1, 2}}},
		}
		const seal = "/v1/models/net/1/seal"
		if got := w.Request("POST", seal, `{"rows":4}`); got.Code != 409 || !strings.Contains(got.Body.String(), "seal with 5 to count each example once") {
			t.Errorf("%d %s", got.Code, got.Body)
		}

		found.merged = true
		if got := w.Must("POST", seal, `{"rows":5}`); !strings.Contains(got, `"rows":5,"sealed":true`) {
			t.Error(got)
		}

		w.Must("POST", seal, `{"rows":5}`)
		w.Node.View(func(s *state.State) {
			if part, _ := s.Part(killed); !slices.Equal(part.Void, []uint32{0, 1, 2}) {
				t.Errorf("void are %v", part.Void)
			}
		})

		receipt := func() loop.Receipt {
			object, err := w.Lake.Put("parts", w.Coord.Epoch(), 1, []byte("third"))
			if err != nil {
				t.Fatal(err)
			}
			post := loop.PostRows{Post: loop.Post{Space: "lab", ModelLine: "net", Version: "1", Key: "third"}, Rows: []loop.Outcome{{Scored: true}}}
			got, err := w.Coord.Append(t.Context(), []loop.PostRows{post}, object)
			if err != nil {
				t.Fatal(err)
			}
			return got[0]
		}
		if got := receipt(); !got.Sealed || got.DuplicateOf == 0 || got.Err != nil {
			t.Errorf("examples that the sealed version has: %+v", got)
		}

		found.unposted = 1
		if got := receipt(); got.Err == nil {
			t.Errorf("an example that the sealed version has not: %+v", got)
		}
	})
}

// Ranks that share an evaluation out seal their version once, with the rows of all.
func TestRanksSealTogether(t *testing.T) {
	found := &outcomes{}
	inWorld(t, coordinator.Options{Outcomes: found}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		const seal = "/v1/models/net/1/seal"
		w.Post("net", "1", "rank 1", 5)
		if got := w.Must("POST", seal, `{"rows":5,"rank":1,"ranks":2,"job":"a"}`); !strings.Contains(got, `"sealed":false`) || !strings.Contains(got, "1 of 2 ranks (0)") {
			t.Error(got)
		}

		w.Post("net", "1", "rank 0", 5)
		for range 2 { // the answer got lost
			if got := w.Must("POST", seal, `{"rows":5,"rank":0,"ranks":2,"job":"a"}`); !strings.Contains(got, `"rows":10,"sealed":true`) {
				t.Error(got)
			}
		}
	})
}

// A campaign reports the models that it learns from, and what it is waiting for.
func TestPartialEvidenceIsNamed(t *testing.T) {
	found := &outcomes{posted: loop.Posted{Sets: []loop.PostedSet{{Space: "lab", EvalSet: "c.eval@1", Rows: 5, Examples: 5}}}}
	inWorld(t, coordinator.Options{Outcomes: found}, func(t *testing.T, w *world) {
		w.Campaign(coordinatortest.ThreeRounds)
		w.Work(w.Join("w"), "w")
		const seal = "/v1/models/net/1/seal"
		w.Post("net", "1", "rank 0", 5)
		w.Must("POST", seal, `{"rows":5,"rank":0,"ranks":2}`)
		if c := w.Show("c"); !strings.Contains(c.Waiting, "net@1 waits for 1 of 2 ranks (1)") {
			t.Errorf("the campaign waits for %q", c.Waiting)
		}

		w.Must("POST", seal, `{"rows":5}`)
		w.Settle()
		const want = "net@1 was judged on 5 of 20 examples of c.eval@1"
		if c := w.Show("c"); c.Partial != want {
			t.Errorf("the campaign says %q", c.Partial)
		}
		if r := w.round("c", 2); r.Decision == nil || !slices.Contains(r.Decision.Notes, want) {
			t.Errorf("round 2 says %+v", r.Decision)
		}
	})
}
