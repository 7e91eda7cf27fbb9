package analytics

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/await"
	"hone/tests/long"
)

// hangingParts blocks every request for an object until resume is closed.
type hangingParts struct {
	Parts
	resume chan struct{}
}

func (p hangingParts) Path(ctx context.Context, key string) (string, func(), error) {
	select {
	case <-p.resume:
	case <-ctx.Done():
	}
	return p.Parts.Path(ctx, key)
}

// No read waits for a view that fails or hangs. Clients get the cause, with a status that they retry.
func TestStalledViewFailsReads(t *testing.T) {
	long.Medium(t)
	for _, cause := range []string{"unavailable", "has applied no change"} {
		w, s := newWorld(t), shapes()
		w.addSpace(s)
		parts := hangingParts{w, make(chan struct{})}
		v := w.run(t.TempDir(), func(o *Options) { o.Queries.Hold, o.Parts = time.Nanosecond, parts }).latest(w)
		object := w.samples(s, sample("c", loop.Name{Round: 1}, 0, 0, 0, space.Absent))
		setAway := func(key string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.away = key
		}

		repair := func() { close(parts.resume) }
		if cause == "unavailable" {
			close(parts.resume)
			setAway(object.Key)
			repair = func() { setAway("") }
		} else {
			v.hungAfter = time.Millisecond
		}

		at := w.addPart(loop.SampleParts, s.Name, object)
		_, err := v.SamplesByDigest(t.Context(), []loop.Digest{{1}}, at)
		if p := api.ProblemFrom(err); p.Status != http.StatusServiceUnavailable || !strings.Contains(p.Detail, cause) || !strings.Contains(v.Failure(), cause) {
			t.Errorf("%s: the read gets %d %v, and the view reports %q", cause, p.Status, p, v.Failure())
		}

		v.mu.Lock()
		advanced := v.advanced
		v.mu.Unlock()

		for repair(); v.Sequence() < at; {
			await.Receive(t, advanced)
			v.mu.Lock()
			advanced = v.advanced
			v.mu.Unlock()
		}
		if _, err := v.SamplesByDigest(t.Context(), []loop.Digest{{1}}, at); err != nil || v.Failure() != "" {
			t.Errorf("%s, after the repair: %v, and the view reports %q", cause, err, v.Failure())
		}
	}
}

// Queries leave half of the free disk space to the Raft log, with their copies and with their spill files.
func TestQueriesLeaveDiskSpace(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	w.addSpace(shapes())
	var free atomic.Int64
	v := w.run(t.TempDir(), func(o *Options) {
		o.Queries.Memory = 32 << 20
		o.DiskSpace = func() (int64, int64) { return free.Load(), 1 << 40 }
	}).latest(w)
	_, err := v.Query(t.Context(), "SELECT 1", 0, 0)
	if _, held := errors.AsType[*StalledError](err); !held || !strings.Contains(v.Failure(), "SQL queries fail: the view's copy needs") {
		t.Errorf("on a full disk: %v, and the view reports %q", err, v.Failure())
	}

	// The table has 61 MiB, and is read twice.
	const spills = "WITH t AS MATERIALIZED (SELECT hash(i) AS h FROM range(8000000) r(i)) SELECT bit_xor(h) FROM t WHERE h < (SELECT max(h) FROM t)"
	free.Store(64 << 20)
	if got := refused(t, v, spills); !strings.Contains(got.Problem, "8 MiB of disk") || v.Failure() != "" {
		t.Errorf("with little space: %v, and the view reports %q", got, v.Failure())
	}
	free.Store(1 << 40)
	if _, err := v.Query(t.Context(), spills, 0, 0); err != nil {
		t.Errorf("with enough space: %v", err)
	}
}
