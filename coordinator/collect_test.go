package coordinator_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
)

// missing are the objects that are referenced and gone: those that state names, and
// the packs of every committed sample (I1) and of every published one (I8).
func (w *world) missing() (gone []string) {
	w.T.Helper()
	needed := map[string]bool{}
	for _, row := range w.View.Rows() {
		needed[row.Address.Key] = true
	}

	w.Node.View(func(s *state.State) {
		for key := range s.Referenced() {
			needed[key] = true
		}
	})

	w.Lake.Mu.Lock()
	defer w.Lake.Mu.Unlock()

	for list, addresses := range w.Lake.Addressed {
		for _, at := range addresses {
			if needed[list] {
				needed[at.Key] = true
			}
		}
	}

	for _, key := range slices.Sorted(maps.Keys(needed)) {
		if _, ok := w.Lake.Bytes[key]; !ok {
			gone = append(gone, key)
		}
	}
	return gone
}

func (w *world) collect() api.Collected {
	w.T.Helper()
	out, err := w.Coord.Upkeep().CollectGarbage(w.T.Context(), api.Collect{}, func(int64, int64) {})
	if err != nil {
		w.T.Errorf("collect: %v", err)
	}
	return out
}

func (w *world) objects() int {
	w.Lake.Mu.Lock()
	defer w.Lake.Mu.Unlock()
	return len(w.Lake.Bytes)
}

// litter puts an object of each kind that nothing will reference.
func (w *world) litter() {
	w.T.Helper()
	for _, kind := range upkeep.ObjectKinds {
		if _, err := w.Lake.Put(kind, w.Node.Epoch(), 1, []byte("litter of "+kind)); err != nil {
			w.T.Fatal(err)
		}
	}
}

// Unreferenced objects are deleted, and no others. A second collection finds nothing to delete (C18).
func TestCollect(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 40\nrounds: 2\nevaluation: {target: 5}\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		w.Work(s, "ann")
		before := w.objects()
		w.litter()
		dry := w.Request(http.MethodPost, "/v1/lake/collect", `{"dry_run":true}`)
		if want := `"epoch":1,`; dry.Code != http.StatusOK || !strings.Contains(dry.Body.String(), want) || w.objects() != before+4 {
			t.Errorf("dry run: %d %s; %d objects, want %d", dry.Code, dry.Body, w.objects(), before+4)
		}

		out := w.collect()
		for _, k := range out.Kinds {
			if k.Objects != 1 || k.Bytes != int64(len("litter of ")+len(k.Kind)) || k.Kept == 0 && k.Kind != "evidence" {
				t.Errorf("%+v", k)
			}
		}

		if gone := w.missing(); len(gone) > 0 || w.objects() != before || out.Epoch != 2 || w.Node.Epoch() != 2 {
			t.Errorf("missing %v; %d objects, want %d: %+v", gone, w.objects(), before, out)
		}
		if again := w.collect(); again.Epoch != 3 || slices.ContainsFunc(again.Kinds, func(k api.CollectedKind) bool { return k.Objects > 0 }) {
			t.Errorf("again: %+v", again)
		}

		// And everything goes on: what was made before the closing is published with
		// what was made after it.
		w.Train("v1")
		w.Work(s, "ann")
		if r := w.round("c", 2); r.State != api.RoundPublished || w.Show("c").State != "done" || len(w.missing()) > 0 {
			t.Errorf("%+v; missing %v", r, w.missing())
		}
	})
}

// C9: staged bytes of settled units are deleted, even if their worker never returned, and so are those that belong to
// no round. Open units and running imports are kept.
func TestCollectSweeps(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 40\nrounds: 1\n")
		s := w.Join("ann")
		units := w.Next(s, 2)
		w.Accepted(s, "ann", units[0])
		unknown := units[0]
		unknown.Round = 9
		for _, worker := range []string{"ann", "bob"} { // bob never joins
			w.Stage(worker, units[0])
			w.Stage(worker, units[1])
		}

		w.Stage("bob", unknown)
		w.Stage(api.ImportWorker, units[0])
		if dry := w.Request(http.MethodPost, "/v1/lake/collect", `{"dry_run":true}`); !strings.Contains(dry.Body.String(), `"staged":{"units":3,"kept":2}`) || !w.Lake.IsStaged("bob", units[0]) {
			t.Errorf("dry run: %s", dry.Body)
		}

		for n, want := range []api.CollectedStaged{{Units: 3, Kept: 2}, {Kept: 2}} {
			if out := w.collect(); out.Staged != want {
				t.Errorf("collected %d times: %+v", n+1, out.Staged)
			}
		}

		for _, worker := range []string{"ann", "bob"} {
			if w.Lake.IsStaged(worker, units[0]) || !w.Lake.IsStaged(worker, units[1]) {
				t.Errorf("%s: what is settled is there, or what is open is not", worker)
			}
		}

		if w.Lake.IsStaged("bob", unknown) || !w.Lake.IsStaged(api.ImportWorker, units[0]) {
			t.Error("what is of no round is there, or what is being imported is not")
		}
		if standing, err := w.Redeliver(s, "ann", units[1]); err != nil || standing.Fresh != units[1].Count {
			t.Errorf("%+v, %v", standing, err)
		}
	})
}

// The staged files of an interrupted import are deleted after a day. Those of an import that is still being staged all
// stay.
func TestCollectSweepsBrokenImports(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		old, slow := api.ImportedUnit("old", sample.Evaluation, 0, 10), api.ImportedUnit("slow", sample.Evaluation, 0, 10)
		w.Stage(api.ImportWorker, old)
		w.Stage(api.ImportWorker, slow)
		w.Stage(api.ImportWorker, api.ImportedUnit("slow", sample.Evaluation, 10, 10))
		for _, u := range []loop.Unit{old, slow} {
			w.Lake.Age(api.ImportWorker, u.ID(), 25*time.Hour)
		}
		if out := w.collect(); out.Staged != (api.CollectedStaged{Units: 1}) || w.Lake.IsStaged(api.ImportWorker, old) || !w.Lake.IsStaged(api.ImportWorker, slow) {
			t.Errorf("%+v", out.Staged)
		}
	})
}

// An epoch that is closed between a put and the proposal of what names it: the
// command is refused, all of it is put again under the open one, and counts once
// (C18); the objects of the first try are gone by then.
func TestLateCommitIsPutAgain(t *testing.T) {
	for _, at := range []string{"packs", "parts", "manifests"} {
		t.Run(at, func(t *testing.T) {
			inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
				w.Campaign("name: c\nsamples: 20\nrounds: 1\n")
				s, times := w.Join("ann"), 0
				w.Lake.After = func(kind string) {
					if kind == at && times < 2 {
						times++
						w.collect()
					}
				}

				w.Work(s, "ann")
				c := w.Show("c")
				if c.State != "done" || c.Committed != 20 || times != 2 || w.Node.Epoch() != 3 {
					t.Errorf("%+v after %d collections", c.Counts, times)
				}
				if r := w.round("c", 1); r.State != api.RoundPublished || len(w.missing()) > 0 {
					t.Errorf("missing %v", w.missing())
				}
				w.Check(coordinatortest.Exact)
			})
		})
	}
}

// So it is with the outcomes that ingest appends: it is told to put them again.
func TestLateAppendIsToldToPutAgain(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 20\nrounds: 1\n")
		rows, err := w.Lake.Put("parts", w.Node.Epoch(), 1, []byte("outcomes"))
		if err != nil {
			t.Fatal(err)
		}
		w.collect()
		_, err = w.Coord.Append(t.Context(), []loop.PostRows{{Post: loop.Post{Space: "lab", ModelLine: "net", Version: "1", Key: "k"}, Rows: make([]loop.Outcome, 1)}}, rows)
		if !errors.Is(err, loop.ErrEpochClosed) {
			t.Errorf("%v", err)
		}
	})
}

// whileCollecting has a unit delivered between the closing of an epoch and the
// listing of its objects, and committed after the deletions. What it put is of the
// open epoch, and not there to be deleted.
func whileCollecting(t *testing.T, w *world) (gone []string) {
	w.Campaign("name: c\nsamples: 20\nrounds: 1\n")
	s := w.Join("ann")
	units := w.Next(s, 2)
	w.Accepted(s, "ann", units[0])
	put, deleted, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	var once sync.Once
	w.Lake.Listing = func() {
		once.Do(func() {
			w.Lake.After = func(kind string) {
				if kind == "parts" {
					w.Lake.After = nil
					close(put)
					<-deleted
				}
			}

			w.Stage("ann", units[1])
			go func() {
				_, err := coordinatortest.Deliver(w.Coord, s, coordinatortest.Made("ann", units[1]))
				done <- err
			}()
			<-put
		})
	}

	w.collect()
	close(deleted)
	if err := <-done; err != nil {
		t.Error(err)
	}

	w.Settle()
	if c := w.Show("c"); c.Committed != 20 {
		t.Errorf("%+v", c.Counts)
	}
	return w.missing()
}

func TestCommitWhileCollecting(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		if gone := whileCollecting(t, w); len(gone) > 0 {
			t.Errorf("missing: %v", gone)
		}
	})
}

// A leader that is deposed while it collects may delete what it found at any later
// time, any number of times: what is put since, be it the very same bytes, has
// another key (C18).
func TestLateDelete(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 60\nrounds: 1\n")
		s := w.Join("ann")
		units := w.Next(s, 6)

		// The bytes of the second unit lie in the lake, of a commit that never came.
		w.Accepted(s, "ann", units[0])
		w.Lose = func() coordinatortest.Loss { return coordinatortest.CommandLost }
		if _, err := w.Deliver(s, "ann", units[1]); err == nil {
			t.Fatal("the commit was not lost")
		}

		w.Lose = nil
		var late []string
		w.Lake.Deletes = func(key string) { late = append(late, key) }
		w.collect()
		w.Lake.Deletes = nil
		if len(late) != 2 { // a pack, a part
			t.Fatalf("%v", late)
		}

		strike := func() {
			t.Helper()
			for _, key := range late {
				if err := w.Lake.Delete(t.Context(), key); err != nil {
					t.Error(err)
				}
			}
			if gone := w.missing(); len(gone) > 0 {
				t.Errorf("missing: %v", gone)
			}
		}

		w.Restart()
		s = w.Join("ann", units[1:]...)
		w.Accepted(s, "ann", units[1]) // the very same bytes
		strike()
		w.collect()
		w.Accepted(s, "ann", units[2])
		strike()
		w.Pass(w.Coord.ReconnectWindow())
		w.Work(s, "ann")
		strike()

		for _, u := range units {
			if st, err := w.Redeliver(s, "ann", u); err != nil || st.Fresh > 0 {
				t.Errorf("%s: %+v, %v", u.ID(), st, err)
			}
		}
	})
}

// A part that is referenced, and not there, is no reason to delete anything.
func TestCollectStopsAtALostPart(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 20\nrounds: 1\n")
		w.Work(w.Join("ann"), "ann")
		w.litter()
		var part string
		w.Node.View(func(s *state.State) { part = s.PackLists()[0] })
		delete(w.Lake.Bytes, part)
		before := w.objects()
		answer := w.Request(http.MethodPost, "/v1/lake/collect", `{}`)
		if answer.Code != http.StatusConflict || w.objects() != before {
			t.Errorf("%d %s; %d objects, were %d", answer.Code, answer.Body, w.objects(), before)
		}
		if !strings.Contains(answer.Body.String(), fmt.Sprintf("the lake lacks %s", part)) {
			t.Error(answer.Body.String())
		}
	})
}
