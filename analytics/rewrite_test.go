package analytics

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/await"
	"hone/tests/long"
)

// DuckDB keeps the first eight bytes of a column's minimum and maximum.
const secret = "zzSECRET"

// withSecret returns a world whose first part of samples stays, and whose second has the secret in its first row.
func withSecret(t *testing.T) (w *world, staying string, tainted uint64) {
	w, s := newWorld(t), shapes()
	w.addSpace(s)
	first := w.samples(s, sample("c", loop.Name{Round: 1}, 0, 0, 0, space.Absent))
	w.addPart(loop.SampleParts, s.Name, first)
	row := sample("c", loop.Name{Round: 1, Index: 1}, 0, 0, 0, space.Absent)
	row.Worker = secret
	return w, first.Key, w.addPart(loop.SampleParts, s.Name, w.samples(s, row, sample("c", loop.Name{Round: 1, Index: 2}, 0, 0, 0, space.Absent)))
}

// purge takes a notice out of the catalogue, as the state does.
func (w *world) purge(notice uint64) uint64 {
	w.mu.Lock()
	w.taken[notice], w.purged = true, uint64(len(w.changes))+1
	w.whole = w.purged
	w.mu.Unlock()
	return w.add(loop.Change{Deleted: &loop.Deleted{}})
}

func (w *world) reads(key string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.asked[key]
}

func filesWithSecret(t *testing.T, dir string) (found []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range files {
		if b, _ := os.ReadFile(file); bytes.Contains(b, []byte(secret)) {
			found = append(found, filepath.Base(file))
		}
	}
	return found
}

// slowPart delays the reads of one object while it is armed.
type slowPart struct {
	*world
	key              string
	armed            atomic.Bool
	reached, release chan struct{}
}

func (p *slowPart) Path(ctx context.Context, key string) (string, func(), error) {
	if key == p.key && p.armed.CompareAndSwap(true, false) {
		close(p.reached)
		select {
		case <-p.release:
		case <-ctx.Done():
			return "", nil, ctx.Err()
		}
	}
	return p.world.Path(ctx, key)
}

func wantCount(t *testing.T, v *running, atLeast uint64, want int) {
	t.Helper()
	if a, err := v.Query(t.Context(), "SELECT count(*) FROM shapes.samples", atLeast, 0); err != nil || fmt.Sprint(a.Rows) != fmt.Sprintf("[[%d]]", want) {
		t.Errorf("%v samples, want %d: %v", a.Rows, want, err)
	}
}

// C35: the view follows new changes while its replacement is built. Afterwards no file has the purged value, also if
// the process was stopped in between. The purge reads each part once, however many copies analysts use.
func TestPurgeRewritesInTheBackgroundC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, restart := range []bool{false, true} {
		w, staying, part := withSecret(t)
		slow, dir := &slowPart{world: w, key: staying, reached: make(chan struct{}), release: make(chan struct{})}, t.TempDir()
		v := w.run(dir, func(o *Options) { o.Parts = slow }).latest(w)
		wantCount(t, v, 0, 3)
		v.stop()
		v = w.run(dir, func(o *Options) { o.Parts = slow })
		w.add(loop.Change{Void: &loop.Void{Reference: part, Rows: []uint32{0}}})
		notice := w.add(loop.Change{Deleted: &loop.Deleted{}})
		v.latest(w)
		w.compact(part)
		v.latest(w)
		if found := filesWithSecret(t, dir); !slices.Contains(found, "_view.duckdb") {
			t.Fatalf("before the purge, only %v have the value", found)
		}

		before := w.reads(staying)
		slow.armed.Store(true)
		w.purge(notice)
		await.Receive(t, slow.reached)
		last := w.addPart(loop.SampleParts, "shapes", w.samples(shapes(), sample("c", loop.Name{Round: 2}, 0, 0, 0, space.Absent)))
		equalLines(t, "during the rewrite", v.latest(w).table("SELECT count(*) FROM shapes.samples"), []string{"3"})
		if restart {
			v.stop()
			v = w.run(dir)
		}

		close(slow.release)
		wantCount(t, v, last, 3)
		wantCount(t, v, w.add(loop.Change{Deleted: &loop.Deleted{}}), 3) // on a refreshed copy
		if found := filesWithSecret(t, dir); len(found) > 0 {
			t.Errorf("after the purge, %v have the value", found)
		}
		if n := w.reads(staying) - before; n != 1 {
			t.Errorf("the purge read a part %d times", n)
		}
	}
}

// C35: a view that was down during a deletion and its purge does not serve the deleted row.
func TestAViewThatMissedADeletionIsRebuiltC35(t *testing.T) {
	t.Parallel()
	w, _, part := withSecret(t)
	dir := t.TempDir()
	w.run(dir).latest(w).stop()
	w.taken[part] = true
	w.purge(w.add(loop.Change{Deleted: &loop.Deleted{Space: "shapes", Kind: loop.SampleParts, First: part, Last: part}}))
	equalLines(t, "samples", w.run(dir).latest(w).table("SELECT count(*) FROM shapes.samples"), []string{"1"})
	if found := filesWithSecret(t, dir); len(found) > 0 {
		t.Errorf("%v have the value", found)
	}
}

// A copy applies a few changes itself, and takes many from the view's file.
func TestCopiesThatAreFarBehindAreCloned(t *testing.T) {
	long.Large(t)
	t.Parallel()
	w, first, _ := withSecret(t)
	v := w.run(t.TempDir()).latest(w)
	total := 3
	add := func(parts int) (key string) {
		object := w.samples(shapes(), sample("c", loop.Name{Round: total}, 0, 0, 0, space.Absent))
		for range parts {
			w.addPart(loop.SampleParts, "shapes", object)
		}
		total += parts
		wantCount(t, v.latest(w), 0, total)
		return object.Key
	}
	add(1)
	add(1)
	if few, many := add(1), add(100); w.reads(first) != 1 || w.reads(few) != 2 || w.reads(many) != 100 {
		t.Errorf("reads: %d of the first part, %d of a single later one, %d of a hundred", w.reads(first), w.reads(few), w.reads(many))
	}
}

func TestQueriesThatDoNotOverlapNeedOneCopy(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w, _, _ := withSecret(t)
	dir := t.TempDir()
	v := w.run(dir).latest(w)
	wantCount(t, v, 0, 3)

	added := w.addPart(loop.SampleParts, "shapes", w.samples(shapes(), sample("c", loop.Name{Round: 2}, 0, 0, 0, space.Absent)))
	wantCount(t, v, added, 4)
	if copies, _ := filepath.Glob(filepath.Join(dir, "_copy*")); len(copies) != 1 {
		t.Errorf("the copies are %v", copies)
	}
}
