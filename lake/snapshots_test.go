package lake

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"testing"
	"time"

	"hone/api"
)

func TestSnapshots(t *testing.T) {
	l, ctx := opened(t, os.Getenv(bucketVariable), t.TempDir(), 0), t.Context()
	early, late := time.UnixMicro(1_700_000_000_000_001), time.UnixMicro(1_700_000_000_000_002)
	for _, at := range []time.Time{late, early} {
		if err := l.PutSnapshot(ctx, at, func(w io.Writer) error { _, err := io.WriteString(w, SnapshotPath(at)); return err }); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.PutSnapshot(ctx, late.Add(time.Hour), func(io.Writer) error { return io.ErrShortWrite }); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("a failed write: %v", err)
	}
	if stored, err := l.Snapshots(ctx); err != nil || !slices.EqualFunc(stored, []time.Time{late, early}, time.Time.Equal) {
		t.Errorf("listed %v, %v", stored, err)
	}
	if err := errors.Join(l.DeleteSnapshot(ctx, early), l.DeleteSnapshot(ctx, early)); err != nil {
		t.Error(err)
	}
	if _, err := l.OpenSnapshot(ctx, early); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a deleted snapshot: %v", err)
	}
	r, err := l.OpenSnapshot(ctx, late)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	content, err := io.ReadAll(r)
	if err != nil || string(content) != "snapshots/20231114T221320.000002Z.snapshot" {
		t.Errorf("read %q, %v", content, err)
	}

	if _, err := l.Put(ctx, Pack, 1, 1, func(w io.Writer) error { _, err := io.WriteString(w, "12345"); return err }); err != nil {
		t.Fatal(err)
	}
	usage, err := l.Usage(ctx)
	usage = slices.DeleteFunc(usage, func(u api.DiskUse) bool { return u.Files == 0 })
	if want := []api.DiskUse{{Kind: "packs", Files: 1, Bytes: 5}, {Kind: "snapshots", Files: 1, Bytes: int64(len(content))}}; err != nil || !slices.Equal(usage, want) {
		t.Errorf("usage %v, %v", usage, err)
	}
}
