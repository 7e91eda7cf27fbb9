package lake

import (
	"io"
	"io/fs"
	"slices"
	"testing"
	"time"
)

// Two times that differ by the resolution of a snapshot's name.
var (
	earlier = time.UnixMicro(1_700_000_000_000_001)
	later   = time.UnixMicro(1_700_000_000_000_002)
)

// lakeWithSnapshots returns a lake with a snapshot for each time. A snapshot's content is its path.
func lakeWithSnapshots(t *testing.T, times ...time.Time) *Lake {
	t.Helper()
	l := openLake(t)
	for _, at := range times {
		must(t, l.PeriodicSnapshots().PutSnapshot(t.Context(), at, writing([]byte(SnapshotPath(at)))))
	}
	return l
}

func checkSnapshots(t *testing.T, l *Lake, want ...time.Time) {
	t.Helper()
	got, err := l.PeriodicSnapshots().Snapshots(t.Context())
	if err != nil || !slices.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("got the snapshots %v (%v), want %v", got, err, want)
	}
}

func TestASnapshotIsNamedAndOpenedByItsTime(t *testing.T) {
	l := lakeWithSnapshots(t, later, earlier)

	reader, err := l.PeriodicSnapshots().OpenSnapshot(t.Context(), later)
	must(t, err)

	const want = "snapshots/20231114T221320.000002Z.snapshot"
	if got := readAndClose(t, reader); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSnapshotsAreListedNewestFirst(t *testing.T) {
	l := lakeWithSnapshots(t, later, earlier)

	checkSnapshots(t, l, later, earlier)
}

func TestSavedSnapshotsAreListedApartFromPeriodicOnes(t *testing.T) {
	l := lakeWithSnapshots(t, earlier)

	must(t, l.SavedSnapshots().PutSnapshot(t.Context(), later, writing([]byte("saved"))))

	checkSnapshots(t, l, earlier)
	got, err := l.SavedSnapshots().Snapshots(t.Context())
	if err != nil || !slices.EqualFunc(got, []time.Time{later}, time.Time.Equal) {
		t.Errorf("got the saved snapshots %v (%v), want %v", got, err, later)
	}
}

func TestASnapshotWhoseWriterFailsIsNotStored(t *testing.T) {
	l := lakeWithSnapshots(t, earlier)

	err := l.PeriodicSnapshots().PutSnapshot(t.Context(), later, func(io.Writer) error { return io.ErrShortWrite })

	checkErrorIs(t, "put the snapshot", err, io.ErrShortWrite)
	checkSnapshots(t, l, earlier)
}

func TestADeletedSnapshotCannotBeOpened(t *testing.T) {
	l := lakeWithSnapshots(t, later, earlier)

	must(t, l.PeriodicSnapshots().DeleteSnapshot(t.Context(), earlier))

	checkErrorIs(t, "open the snapshot", errorOf(l.PeriodicSnapshots().OpenSnapshot(t.Context(), earlier)), fs.ErrNotExist)
	checkSnapshots(t, l, later)
}

func TestDeletingASnapshotTwiceSucceeds(t *testing.T) {
	l := lakeWithSnapshots(t, earlier)
	must(t, l.PeriodicSnapshots().DeleteSnapshot(t.Context(), earlier))

	if err := l.PeriodicSnapshots().DeleteSnapshot(t.Context(), earlier); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
