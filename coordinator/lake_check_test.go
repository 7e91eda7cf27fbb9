package coordinator_test

import (
	"context"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/coordinator"
	"hone/coordinator/upkeep"
	"hone/internal/wait"
)

func TestAMissingPackIsReportedUntilItIsBack(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Campaign("name: c\nsamples: 10\nrounds: 1\n")
		w.Work(w.Join("ann"), "ann")
		w.Pass(time.Minute)
		w.litter()
		if problems := w.Coord.Upkeep().LakeProblems(); problems != (upkeep.LakeProblems{}) {
			t.Errorf("an intact lake has the problems %+v", problems)
		}

		w.Lake.Mu.Lock()
		intact := maps.Clone(w.Lake.Bytes)
		maps.DeleteFunc(w.Lake.Bytes, func(key string, _ []byte) bool { return strings.HasPrefix(key, "packs/") })
		w.Lake.Mu.Unlock()
		if missing := w.Coord.Upkeep().LakeProblems().Missing; !strings.Contains(missing, "the lake is missing packs/") {
			t.Errorf("without its packs, the lake has the problem %q", missing)
		}

		w.Lake.Mu.Lock()
		maps.Copy(w.Lake.Bytes, intact)
		w.Lake.Mu.Unlock()
		if missing := w.Coord.Upkeep().LakeProblems().Missing; missing != "" {
			t.Errorf("after its repair, the lake has the problem %q", missing)
		}
	})
}

func TestBackupsThatHaveStoppedAreReported(t *testing.T) {
	hourly := upkeep.Maintenance{SnapshotEvery: time.Hour}
	for name, test := range map[string]struct {
		store       *snapshotStore
		maintenance upkeep.Maintenance
		want        string
	}{
		"never scheduled":     {store: &snapshotStore{content: map[int64][]byte{}}},
		"running":             {store: &snapshotStore{content: map[int64][]byte{}}, maintenance: hourly},
		"failing":             {store: &snapshotStore{full: true}, maintenance: hourly, want: "could not be stored"},
		"no longer scheduled": {store: &snapshotStore{content: map[int64][]byte{1: nil}}, want: "with --snapshot-every 0"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, coordinator.Options{Snapshots: test.store, Maintenance: test.maintenance}, func(t *testing.T, w *world) {
				w.Pass(time.Second)

				got := w.Coord.Upkeep().LakeProblems().Backups

				if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}

// slowListing is a store whose listing takes a second.
type slowListing struct {
	snapshotStore
	calls atomic.Int64
}

func (s *slowListing) Snapshots(ctx context.Context) ([]time.Time, error) {
	s.calls.Add(1)
	wait.Sleep(ctx, time.Second)
	return nil, nil
}

func TestTheLakeIsNotListedForEachStatus(t *testing.T) {
	store := &slowListing{}
	inWorld(t, coordinator.Options{Snapshots: store}, func(t *testing.T, w *world) {
		for range 20 {
			w.Coord.Upkeep().LakeProblems()
			w.Pass(time.Minute)
		}
		if calls := store.calls.Load(); calls != 2 {
			t.Errorf("got %d listings in 20 minutes, want one every 1,000 seconds", calls)
		}
	})
}
