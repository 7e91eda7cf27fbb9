//go:build linux

package analytics

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/await"
	"hone/tests/long"
)

// C19.
func TestAFullDiskKeepsTheView(t *testing.T) {
	long.Medium(t)
	for name, prepare := range map[string]func(t *testing.T, v *running) (restart bool){
		"during a commit": func(*testing.T, *running) bool { return false },
		"during a checkpoint, which DuckDB does not survive": func(t *testing.T, v *running) bool {
			v.follower.mu.RLock()
			defer v.follower.mu.RUnlock()
			if err := v.follower.store.checkpoint(t.Context()); !isFatal(err) {
				t.Fatalf("got %v, want a fatal error", err)
			}
			return false
		},
		"during a restart": func(*testing.T, *running) bool { return true },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=32m"); err != nil {
				long.Missing(t, "mounting needs root: %v", err)
			}
			t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })

			w := newWorld(t)
			s := shapes()
			w.addSpace(s)
			addSamples := func(first uint64) loop.Object {
				rows := make([]loop.SampleRow, 100)
				for i := range rows {
					rows[i] = sample("c", loop.Name{Round: 1, Index: first + uint64(i)}, 0, 0, 0, space.Absent)
				}
				part := w.samples(s, rows...)
				w.addPart(loop.SampleParts, s.Name, part)
				return part
			}
			early := addSamples(0)
			v := w.run(dir).latest(w)

			ballast := filepath.Join(dir, "ballast")
			if err := os.WriteFile(ballast, make([]byte, 32<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("got %v, want a full disk", err)
			}
			if prepare(t, v) {
				_ = v.close() // its checkpoint fails
				v.stop()
				v = w.run(dir)
			}
			late := addSamples(100)
			w.until(late.Key, 2*maxAttempts)

			if err := os.Remove(ballast); err != nil {
				t.Fatal(err)
			}
			if err := await.Poll(func() error { return v.Wait(t.Context(), 3) }); err != nil {
				t.Fatal(err)
			}

			w.mu.Lock()
			reads := w.asked[early.Key]
			w.mu.Unlock()
			if reads != 1 {
				t.Errorf("the earlier part was read %d times", reads)
			}
			equalLines(t, "rows", v.table(`SELECT count(*) FROM shapes.samples`), []string{"200"})
		})
	}
}
