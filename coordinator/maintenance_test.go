package coordinator_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
)

// snapshotStore holds snapshots by Unix microseconds.
type snapshotStore struct {
	mu      sync.Mutex
	content map[int64][]byte
	full    bool
}

func (s *snapshotStore) PutSnapshot(_ context.Context, at time.Time, write func(io.Writer) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.full {
		return errors.New("the disk is full")
	}
	var b bytes.Buffer
	err := write(&b)
	s.content[at.UnixMicro()] = b.Bytes()
	return err
}

func (s *snapshotStore) Snapshots(context.Context) (times []time.Time, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(s.content))) {
		times = append(times, time.UnixMicro(at))
	}
	return times, nil
}

func (s *snapshotStore) OpenSnapshot(_ context.Context, at time.Time) (io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if content, ok := s.content[at.UnixMicro()]; ok {
		return io.NopCloser(bytes.NewReader(content)), nil
	}
	return nil, fs.ErrNotExist
}

func (s *snapshotStore) DeleteSnapshot(_ context.Context, at time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.content, at.UnixMicro())
	return nil
}

// restorable returns the number of snapshots, and fails the test if the lake lacks an object of one.
func (s *snapshotStore) restorable(w *world) int {
	w.T.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()

	w.Lake.Mu.Lock()
	defer w.Lake.Mu.Unlock()

	for at, content := range s.content {
		restored, err := state.Restore(bytes.NewReader(content))
		if err != nil {
			w.T.Fatal(err)
		}
		for key := range restored.Referenced() {
			if _, ok := w.Lake.Bytes[key]; !ok {
				w.T.Errorf("the snapshot of %v lacks %s", time.UnixMicro(at), key)
			}
		}
	}
	return len(s.content)
}

func (s *snapshotStore) edit(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// C38: compaction makes the small parts garbage, but they stay for as long as a snapshot that references them.
func TestSnapshotsKeepTheirObjects(t *testing.T) {
	store := &snapshotStore{content: map[int64][]byte{}}
	options := coordinator.Options{MergeParts: 4, Linger: time.Millisecond, Snapshots: store,
		Maintenance: upkeep.Maintenance{SnapshotEvery: upkeep.CompactEvery / 2, SnapshotsKept: 4}}
	inWorld(t, options, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 200\nrounds: 2\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		for _, u := range w.Next(s, 100) {
			w.Accepted(s, "ann", u)
		}

		w.Pass(upkeep.CompactEvery)
		if out := w.collect(); out.PinnedBytes == 0 || store.restorable(w) < 2 {
			t.Fatalf("nothing is kept for the snapshots: %+v", out)
		}

		before := w.objects()
		for range 6 {
			w.Pass(upkeep.CompactEvery / 2)
			w.collect()
			if n := store.restorable(w); n > 4 {
				t.Errorf("%d snapshots are kept", n)
			}
		}

		if out := w.collect(); out.PinnedBytes != 0 || w.objects() >= before || len(w.missing()) > 0 {
			t.Errorf("%d objects of %d remain, missing %v: %+v", w.objects(), before, w.missing(), out)
		}
	})
}

func TestASavedSnapshotKeepsItsObjectsForItsLifetimeC38(t *testing.T) {
	saved := &snapshotStore{content: map[int64][]byte{}}
	options := coordinator.Options{MergeParts: 4, Linger: time.Millisecond, SavedSnapshots: saved}
	inWorld(t, options, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 200\nrounds: 2\nlearn_from: [{model_line: net}]\n")
		s := w.Join("ann")
		for _, u := range w.Next(s, 100) {
			w.Accepted(s, "ann", u)
		}
		if _, err := w.Coord.Upkeep().SaveSnapshot(t.Context()); err != nil {
			t.Fatal(err)
		}

		w.Pass(upkeep.CompactEvery)
		if out := w.collect(); out.PinnedBytes == 0 || saved.restorable(w) != 1 {
			t.Fatalf("nothing is kept for the snapshot: %+v", out)
		}

		saved.edit(func() {
			for at, content := range maps.Clone(saved.content) {
				saved.content = map[int64][]byte{at - upkeep.SavedSnapshotLifetime.Microseconds(): content}
			}
		})
		if out := w.collect(); out.PinnedBytes != 0 || saved.restorable(w) != 0 {
			t.Errorf("a snapshot is kept beyond its lifetime: %+v", out)
		}
	})
}

func TestALeaderStoresItsChangesBeforeItStopsC38(t *testing.T) {
	store := &snapshotStore{content: map[int64][]byte{}}
	options := coordinator.Options{Snapshots: store, Maintenance: upkeep.DefaultMaintenance()}
	inWorld(t, options, func(t *testing.T, w *world) {
		w.Pass(time.Second)
		before := store.restorable(w)
		w.Campaign("name: c\nsamples: 20\n")

		err := w.Coord.Upkeep().StoreLastSnapshot(t.Context())

		if after := store.restorable(w); err != nil || after != before+1 {
			t.Errorf("%d snapshots after %d: %v", after, before, err)
		}
	})
}

// C38: the references of a corrupt snapshot are unknown, so garbage collection deletes nothing until it is gone.
func TestCorruptSnapshotStopsCollection(t *testing.T) {
	store := &snapshotStore{content: map[int64][]byte{1: []byte("hone state\n")}}
	inWorld(t, coordinator.Options{Snapshots: store}, func(t *testing.T, w *world) {
		w.litter()
		before := w.objects()
		_, err := w.Coord.Upkeep().CollectGarbage(t.Context(), api.Collect{}, func(int64, int64) {})
		if err == nil || !strings.Contains(err.Error(), "delete it from the lake") || w.objects() != before {
			t.Errorf("%d objects of %d remain: %v", w.objects(), before, err)
		}
		store.edit(func() { clear(store.content) })
		if _, err := w.Coord.Upkeep().CollectGarbage(t.Context(), api.Collect{}, func(int64, int64) {}); err != nil || w.objects() != 0 {
			t.Errorf("%d objects remain: %v", w.objects(), err)
		}
	})
}

func TestScheduledJobs(t *testing.T) {
	store := &snapshotStore{content: map[int64][]byte{}, full: true}
	options := coordinator.Options{Snapshots: store, Maintenance: upkeep.Maintenance{SnapshotEvery: time.Hour, CollectEvery: time.Minute}}
	inWorld(t, options, func(t *testing.T, w *world) {
		w.litter()
		if failing := w.Coord.Upkeep().FailingJobs(); !failing["snapshot"] || failing["gc"] || !strings.Contains(w.Log.String(), "the disk is full") {
			t.Errorf("failing: %v; log: %s", failing, &w.Log)
		}

		store.edit(func() { store.full = false })
		w.Pass(6 * time.Minute)
		if w.Coord.Upkeep().FailingJobs()["snapshot"] || store.restorable(w) != 1 {
			t.Error("the failed snapshot was not retried")
		}
		if w.objects() != 0 {
			t.Errorf("%d unreferenced objects remain", w.objects())
		}
	})
}

func TestALeaderRemovesTheCredentialsThatAnEarlierReleaseHasStoredC38(t *testing.T) {
	periodic := &snapshotStore{content: map[int64][]byte{}}
	saved := &snapshotStore{content: map[int64][]byte{}}
	inWorld(t, coordinator.Options{Snapshots: periodic, SavedSnapshots: saved}, func(t *testing.T, w *world) {
		endpoint := state.Endpoint{Name: "team", URL: "https://chat.example/hidden", Secret: "whsec_hidden", Format: "json"}
		w.Propose(state.Command{PutWebhook: &state.PutWebhook{Endpoint: endpoint}})
		snapshot, err := w.Node.Snapshot()
		now := time.Now()
		err = errors.Join(err, periodic.PutSnapshot(t.Context(), now, snapshot.Encode), saved.PutSnapshot(t.Context(), now, snapshot.Encode))
		if err != nil {
			t.Fatal(err)
		}
		w.Propose(state.Command{PutWebhook: &state.PutWebhook{Endpoint: state.Endpoint{Name: "team"}, Version: 1}})
		hasCredentials := func(s *snapshotStore) (found bool) {
			s.edit(func() { found = bytes.Contains(s.content[now.UnixMicro()], []byte("hidden")) })
			return found
		}

		periodic.edit(func() { periodic.full = true })
		w.Restart()
		w.Pass(time.Minute)
		if !hasCredentials(periodic) || hasCredentials(saved) {
			t.Errorf("with one full disk, credentials remain: periodic %v, saved %v", hasCredentials(periodic), hasCredentials(saved))
		}

		periodic.edit(func() { periodic.full = false })
		w.Pass(10 * time.Minute)
		if hasCredentials(periodic) || periodic.restorable(w) != 1 || saved.restorable(w) != 1 {
			t.Error("a snapshot has kept its credentials, or is lost")
		}
	})
}
