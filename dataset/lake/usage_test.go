package lake

import (
	"slices"
	"testing"

	"hone/api"
)

func TestUsageCountsTheFilesAndBytesOfEachKind(t *testing.T) {
	l := lakeWithSnapshots(t, later, earlier)
	must(t, l.PeriodicSnapshots().DeleteSnapshot(t.Context(), earlier))
	put(t, l, Pack, 1, []byte("12345"))

	usage, err := l.Usage(t.Context())
	must(t, err)

	got := slices.DeleteFunc(usage, func(u api.DiskUse) bool { return u.Files == 0 })
	want := []api.DiskUse{
		{Kind: "packs", Files: 1, Bytes: 5},
		{Kind: "snapshots", Files: 1, Bytes: int64(len(SnapshotPath(later)))},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
