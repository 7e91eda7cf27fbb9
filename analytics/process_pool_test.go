package analytics

import (
	"context"
	"fmt"
	"testing"
	"time"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// viewWithIdleProcess returns a view whose only idle process has served the reader of ctx, and never expires.
func viewWithIdleProcess(ctx context.Context, t *testing.T) (*world, *running, *pooledProcess) {
	t.Parallel()
	w := newWorld(t)
	w.addSpace(shapes())
	v := w.run(t.TempDir(), withScopes, func(o *Options) { o.Queries.Disk = 1 << 20 }).latest(w)
	v.idle.idleTime = time.Hour

	mustQuery(ctx, v, "SELECT 1")
	if len(v.idle.idle) == 0 {
		t.Skip("the start of a process exceeds its budget of CPU time, as under the race detector")
	}
	return w, v, v.idle.idle[0]
}

func mustQuery(ctx context.Context, v *running, query string) string {
	v.t.Helper()
	result, err := v.Query(ctx, query, 0, 0)
	if err != nil {
		v.t.Fatal(err)
	}
	return fmt.Sprint(result.Rows)
}

func hasExited(p *pooledProcess) bool { return p.command.ProcessState != nil }

func TestTheNextQueryReusesTheProcessWithoutItsTemporaryTables(t *testing.T) {
	long.Medium(t)
	_, v, first := viewWithIdleProcess(t.Context(), t)

	// Each query creates the temporary table campaigns, which would fail if that still existed.
	mustQuery(t.Context(), v, "FROM campaigns")
	mustQuery(t.Context(), v, "FROM campaigns")

	if hasExited(first) {
		state := first.command.ProcessState
		if used := state.UserTime() + state.SystemTime(); used < demoteAfter/2 {
			t.Errorf("the process was replaced after only %s of CPU time", used)
		}
	}
}

func TestAnIdleProcessDoesNotHideNewRows(t *testing.T) {
	w, v, _ := viewWithIdleProcess(t.Context(), t)
	w.addPart(loop.SampleParts, "shapes", w.samples(shapes(), sample("c", loop.Name{Round: 1}, 0, 0, 0, space.Absent)))

	if got := mustQuery(t.Context(), v.latest(w), "SELECT count(*) FROM shapes.samples"); got != "[[1]]" {
		t.Errorf("got %s samples, want 1", got)
	}
}

func TestAudiencesShareNoProcessC39(t *testing.T) {
	long.Medium(t)
	as := func(audience string) context.Context {
		public := []string{"shapes"}
		scope := &Scope{Audience: audience, Spaces: public, Public: public, Sequence: 1}
		return context.WithValue(t.Context(), scopeKey{}, scope)
	}
	_, v, first := viewWithIdleProcess(as("vision"), t)

	mustQuery(as("speech"), v, "SELECT 1")

	if !hasExited(first) {
		t.Error("the first audience's process was not replaced")
	}
}

func TestNoIdleProcessKeepsAPurgedCopyOpenC35(t *testing.T) {
	_, v, process := viewWithIdleProcess(t.Context(), t)

	if err := v.discardCopies(t.Context()); err != nil {
		t.Fatal(err)
	}

	if !hasExited(process) {
		t.Error("the process still runs")
	}
}

func TestNoIdleProcessOutlivesTheView(t *testing.T) {
	_, v, process := viewWithIdleProcess(t.Context(), t)

	v.stop()

	if !hasExited(process) {
		t.Error("the process still runs")
	}
}

func TestAQuerySucceedsAfterTheIdleProcessWasKilled(t *testing.T) {
	_, v, process := viewWithIdleProcess(t.Context(), t)

	process.kill()

	if got := mustQuery(t.Context(), v, "SELECT 7"); got != "[[7]]" {
		t.Errorf("got %s, want 7", got)
	}
}

func BenchmarkSmallQuery(b *testing.B) {
	w := newWorld(b)
	w.addSpace(shapes())
	v := w.run(b.TempDir()).latest(w)
	const query = "SELECT count(*) FROM shapes.samples"
	mustQuery(b.Context(), v, query) // builds the copy

	b.Run("new process", func(b *testing.B) {
		for b.Loop() {
			v.idle.stopAll()
			mustQuery(b.Context(), v, query)
		}
	})
	b.Run("idle process", func(b *testing.B) {
		for b.Loop() {
			mustQuery(b.Context(), v, query)
		}
	})
}
