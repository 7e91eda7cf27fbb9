package coordinator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
	"hone/loop"
	"hone/tests/coordinatortest"
)

// parts are the parts of samples that the catalogue holds.
func (w *world) parts() (all []loop.Added) {
	w.Node.View(func(s *state.State) { all = s.Parts(loop.SampleParts, "lab") })
	return all
}

// Small parts become few, and nothing else changes: the same samples are committed,
// published and revoked, and what was merged is garbage (C21, C18).
func TestCompaction(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 4, Linger: time.Millisecond}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 200\nrounds: 2\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		units := w.Next(s, 100)
		for _, u := range units {
			w.Accepted(s, "ann", u)
		}

		before := len(w.parts())
		sorted := func() (rows []string) {
			for _, r := range w.View.Rows() {
				rows = append(rows, fmt.Sprint(r))
			}
			slices.Sort(rows)
			return rows
		}
		rows := sorted()
		w.Pass(upkeep.CompactEvery)
		if got := len(w.parts()); before != 10 || got != 4 || !slices.Equal(sorted(), rows) {
			t.Errorf("%d parts became %d, and the rows are as before: %v", before, got, slices.Equal(sorted(), rows))
		}

		w.Check(coordinatortest.Exact)
		w.Revoke(w.View.Rows()[7])
		if again := w.Next(s, 1); len(again) != 1 || again[0].Attempt != 1 {
			t.Fatalf("%v", again)
		} else {
			w.Accepted(s, "ann", again[0])
		}

		if r := w.round("c", 1); r.State != "published" {
			t.Errorf("%+v", r)
		}
		deleted := w.collect().Kinds[slices.Index(upkeep.ObjectKinds[:], "parts")].Objects
		if gone := w.missing(); deleted != 8 || len(gone) > 0 {
			t.Errorf("%d parts collected, missing %v", deleted, gone)
		}

		w.Restart()
		w.Check(coordinatortest.Counted)
		w.Train("v1")
		s = w.Join("ann")
		w.Pass(w.Coord.ReconnectWindow())
		w.Work(s, "ann")
		if c := w.Show("c"); c.State != "done" || c.Committed != 200 {
			t.Errorf("%+v", c)
		}
	})
}

// A published version keeps its bytes even if all samples of a pack are revoked, regenerated and compacted away, so
// that only the version references the pack (I8).
func TestRevokedStaysPublished(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 2}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 20\nrounds: 1\n")
		s := w.Join("ann")
		w.Work(s, "ann")

		pack := w.View.Rows()[0].Address.Key
		for _, r := range w.View.Rows() {
			if r.Address.Key == pack {
				w.Revoke(r)
			}
		}

		w.Work(s, "ann")
		w.Pass(3 * upkeep.CompactEvery)
		w.collect()

		for _, p := range w.parts() {
			if packs, err := w.Lake.Packs(t.Context(), p.Part.Object.Key, nil, nil); err != nil || slices.Contains(packs, pack) {
				t.Errorf("%v, %v: %s is still named by a part", packs, err, pack)
			}
		}
		if gone := w.missing(); len(gone) > 0 || w.Lake.Bytes[pack] == nil {
			t.Errorf("missing: %v", gone)
		}
		w.Check(coordinatortest.Exact)
	})
}

// A sample that is revoked while its part is being merged stays revoked: the merge is rejected and retried (C21).
func TestCompactionRacesWithRevoke(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 4}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 40\nrounds: 1\n")
		s, times := w.Join("ann"), 0
		var row loop.SampleRow
		w.Lake.Merging = func() {
			if times++; times == 1 {
				row = w.View.Rows()[3]
				for i, r := range w.Lake.Samples[w.parts()[0].Part.Object.Key] {
					if r.Name == row.Name {
						if _, err := w.Node.Propose(t.Context(), state.Command{Revoke: &state.Revoke{Samples: []state.RevokedSample{
							{Campaign: "c", Name: row.Name, Reference: w.parts()[0].Reference, Row: uint32(i)}}}}); err != nil {
							t.Error(err)
						}
					}
				}
			}
		}

		w.Work(s, "ann")
		w.Pass(3 * upkeep.CompactEvery)
		if parts := w.parts(); len(parts) != 1 || parts[0].Part.Object.Rows != 39 || times != 2 {
			t.Errorf("%d parts of %d rows after %d merges", len(parts), parts[0].Part.Object.Rows, times)
		}
		if slices.ContainsFunc(w.View.Rows(), func(r loop.SampleRow) bool { return r.Name == row.Name }) {
			t.Errorf("%s is visible", row.Name.Key())
		}

		w.Work(s, "ann")
		w.Check(coordinatortest.Exact)
	})
}

// Incompatible parts stay unmerged, and the merge is tried once per term.
func TestCompactionOfUnlikeParts(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 2}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 20\nrounds: 1\n")
		asked := 0
		w.Lake.Merging = func() { asked++ }
		for i := range 4 {
			w.Post("net", "v1", fmt.Sprint("key", i), 2)
		}

		w.Pass(5 * upkeep.CompactEvery)
		if asked != 3 {
			t.Errorf("asked %d times", asked)
		}
		if strings.Contains(w.Log.String(), "cannot compact") {
			t.Error(w.Log.String())
		}
	})
}

// One part that the lake has lost stops no other from being merged, and is told of once.
func TestCompactionAroundALostPart(t *testing.T) {
	inWorld(t, coordinator.Options{MergeParts: 4, Linger: time.Millisecond}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 100\nrounds: 1\n")
		s := w.Join("ann")
		for _, u := range w.Next(s, 8) { // before anything is merged
			w.Accepted(s, "ann", u)
		}

		lost := w.parts()[1].Part.Object.Key
		w.Lake.Mu.Lock()
		delete(w.Lake.Bytes, lost)
		w.Lake.Mu.Unlock()

		w.Pass(5 * upkeep.CompactEvery)
		var rows []int64
		for _, p := range w.parts() {
			rows = append(rows, p.Part.Object.Rows)
		}

		if want := []int64{10, 10, 40, 10, 10}; !slices.Equal(rows, want) {
			t.Errorf("parts of %v rows, want %v", rows, want)
		}
		if told := w.Log.String(); strings.Count(told, lost) != 1 || strings.Contains(told, "cannot compact") {
			t.Error(told)
		}
	})
}
