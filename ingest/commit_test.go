package ingest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
)

func newCommitter(w *world, maxGroup int) *committer {
	options := &Options{
		Parts:         w,
		Log:           w,
		Logger:        slog.New(slog.DiscardHandler),
		Linger:        5 * time.Millisecond,
		CommitTimeout: 20 * time.Second,
		MaxGroup:      maxGroup,
	}
	return &committer{Options: options, lanes: map[laneKey]*lane{}}
}

func rowsOf(key string, n int) *pendingPost {
	p := &pendingPost{post: loop.PostRows{Post: loop.Post{Space: "test", ModelLine: "line", Version: "1", Key: key}}, result: make(chan commitResult, 1), release: func() {}}
	p.post.Rows = make([]loop.Outcome, n)
	return p
}

// inBubble runs a committer in a synctest bubble, so that its waits take no time
// and are exact.
func inBubble(t *testing.T, w *world, maxGroup int, test func(t *testing.T, c *committer, stop func())) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newCommitter(w, maxGroup)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { c.run(ctx); close(done) }()
		synctest.Wait()
		test(t, c, func() { cancel(); <-done })
		cancel()
		<-done
	})
}

// TestGroups: posts that arrive within the linger share a part and an entry, of
// at most so many rows, in the order of their arrival.
func TestGroups(t *testing.T) {
	w := newWorld()
	inBubble(t, w, 10, func(t *testing.T, c *committer, stop func()) {
		var posters sync.WaitGroup
		for i := range 7 {
			posters.Go(func() {
				time.Sleep(time.Duration(i) * time.Microsecond)
				r, err := c.submit(t.Context(), w.space, rowsOf(fmt.Sprint(i), 3))
				if err != nil || r.Err != nil || r.Accepted != 3 {
					t.Errorf("post %d: %+v, %v", i, r, err)
				}
			})
		}

		posters.Wait()
		for _, part := range w.parts {
			if len(part) > 3 {
				t.Errorf("a part of %d posts, %d rows", len(part), 3*len(part))
			}
		}

		// The fourth post fills the first group; what was left went at once.
		if len(w.parts) != 3 || len(w.parts[0]) != 3 || w.appends != 3 {
			t.Errorf("%d parts, %d appends", len(w.parts), w.appends)
		}

		for i, p := range w.counted {
			if p.Post.Key != fmt.Sprint(i) {
				t.Errorf("post %s was counted as number %d", p.Post.Key, i)
			}
		}
		stop()
		if len(c.lanes) != 0 {
			t.Error("a lane was left behind")
		}
	})
}

// TestLinger: one post waits for company as long as was said, a full group not
// at all.
func TestLinger(t *testing.T) {
	for _, c := range []struct {
		rows int
		want time.Duration
	}{{1, 5 * time.Millisecond}, {10, 0}, {1000, 0}} {
		w := newWorld()
		inBubble(t, w, 10, func(t *testing.T, committer *committer, _ func()) {
			start := time.Now()
			if _, err := committer.submit(t.Context(), w.space, rowsOf("k", c.rows)); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(start); took != c.want {
				t.Errorf("%d rows took %v, want %v", c.rows, took, c.want)
			}
		})
	}
}

// TestSpacing: of a thousand posts a second there are 40 groups, however little each takes; and who waits for an
// answer before the next post has it as soon as if there were no groups.
func TestSpacing(t *testing.T) {
	w := newWorld()
	inBubble(t, w, 1000, func(t *testing.T, c *committer, _ func()) {
		var posters sync.WaitGroup
		due := time.NewTicker(time.Millisecond)
		defer due.Stop()

		for i := range 1000 {
			<-due.C
			posters.Go(func() {
				start := time.Now()
				if _, err := c.submit(t.Context(), w.space, rowsOf(fmt.Sprint(i), 1)); err != nil || time.Since(start) > 25*time.Millisecond {
					t.Errorf("post %d: %v after %v", i, err, time.Since(start))
				}
			})
		}

		posters.Wait()
		if n := len(w.parts); n < 40 || n > 50 {
			t.Errorf("%d groups", n)
		}
	})

	w = newWorld()
	w.before = func(int) error { <-time.After(4 * time.Millisecond); return nil }
	inBubble(t, w, 1000, func(t *testing.T, c *committer, _ func()) {
		start := time.Now()
		for i := range 10 {
			if _, err := c.submit(t.Context(), w.space, rowsOf(fmt.Sprint(i), 1)); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(start); took > 10*(5+4)*time.Millisecond {
			t.Errorf("ten posts one after the other took %v", took)
		}
	})
}

// TestAcknowledgedAfterAppend is I1 and C17: no post is acknowledged before the log has it, and none is appended
// before its part is written.
func TestAcknowledgedAfterAppend(t *testing.T) {
	w := newWorld()
	release := make(chan struct{})
	w.before = func(int) error {
		if len(w.parts) != 1 {
			t.Error("appended before the part was written")
		}
		<-release
		return nil
	}

	synctest.Test(t, func(t *testing.T) {
		release = make(chan struct{})
		c := newCommitter(w, 10)
		ctx, cancel := context.WithCancel(t.Context())
		go c.run(ctx)
		synctest.Wait()
		answered := make(chan loop.Receipt, 1)
		go func() {
			r, _ := c.submit(t.Context(), w.space, rowsOf("k", 1))
			answered <- r
		}()
		time.Sleep(time.Second)

		select {
		case <-answered:
			t.Error("answered before the log was")
		default:
		}

		close(release)
		if r := <-answered; r.Sequence != 1 {
			t.Errorf("got %+v", r)
		}
		cancel()
		synctest.Wait()
	})
}

// TestPosterGone: who goes away has posted all the same, and the memory of the rows is
// accounted for as long as they wait.
func TestPosterGone(t *testing.T) {
	w := newWorld()
	inBubble(t, w, 10, func(t *testing.T, c *committer, stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		p, held := rowsOf("k", 1), true
		p.release = func() { held = false }
		if _, err := c.submit(ctx, w.space, p); !errors.Is(err, loop.ErrUnavailable) || !held {
			t.Errorf("got %v; held: %t", err, held)
		}

		stop()
		if len(w.counted) != 1 || held {
			t.Error("the post was not counted")
		}
	})
}

// TestStop: what was taken is finished, and then nothing more is taken.
func TestStop(t *testing.T) {
	w := newWorld()
	tries := 0
	w.before = func(int) error {
		if tries++; tries < 5 {
			return errors.New("no leader")
		}
		return nil
	}

	inBubble(t, w, 10, func(t *testing.T, c *committer, stop func()) {
		answered := make(chan error, 1)
		go func() {
			_, err := c.submit(t.Context(), w.space, rowsOf("k", 1))
			answered <- err
		}()
		synctest.Wait()
		stop()
		if err := <-answered; err != nil || len(w.counted) != 1 {
			t.Errorf("a post that was taken: %v, counted %d", err, len(w.counted))
		}
		if _, err := c.submit(t.Context(), w.space, rowsOf("l", 1)); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("after the stop: %v", err)
		}
	})
}

// TestPatience: after so long nothing is known, which is said, and the next post
// finds a committer that works.
func TestPatience(t *testing.T) {
	w := newWorld()
	down := true
	w.after = func(int) error {
		if down {
			return errors.New("the answer got lost")
		}
		return nil
	}

	inBubble(t, w, 10, func(t *testing.T, c *committer, _ func()) {
		start := time.Now()
		_, err := c.submit(t.Context(), w.space, rowsOf("k", 1))
		if took := time.Since(start); !errors.Is(err, loop.ErrUnavailable) || took < 20*time.Second || took > 21*time.Second {
			t.Errorf("got %v after %v", err, took)
		}
		if w.appends < 10 || len(w.parts) != 1 || len(w.counted) != 1 {
			t.Errorf("%d appends of %d parts, %d counted", w.appends, len(w.parts), len(w.counted))
		}

		down = false

		// The poster does as it was told: the same key again (C10).
		r, err := c.submit(t.Context(), w.space, rowsOf("k", 1))
		if err != nil || r.DuplicateOf != 1 || len(w.counted) != 1 {
			t.Errorf("sent again: %+v, %v", r, err)
		}
	})
}

// TestLeadershipMoved: who posted to a leader of before, or to a node that ends, is told at
// once, to find the next.
func TestLeadershipMoved(t *testing.T) {
	for _, moved := range []error{loop.ErrNotLeader, loop.ErrStopped} {
		w := newWorld()
		w.before = func(n int) error {
			if n == 1 {
				return loop.ErrUnavailable // there is no leader yet
			}
			return fmt.Errorf("%w: %w", moved, loop.ErrUnavailable)
		}

		inBubble(t, w, 10, func(t *testing.T, c *committer, _ func()) {
			start := time.Now()
			if _, err := c.submit(t.Context(), w.space, rowsOf("k", 1)); !errors.Is(err, loop.ErrUnavailable) || w.appends != 2 || time.Since(start) > time.Second {
				t.Errorf("%v: got %v after %d appends and %v", moved, err, w.appends, time.Since(start))
			}
		})
	}
}

// TestRefusedWhole: an entry that the log rejects as a whole is not retried.
func TestRefusedWhole(t *testing.T) {
	w := newWorld()
	w.before = func(int) error { return loop.NotFound("space", "there is no such space") }
	inBubble(t, w, 10, func(t *testing.T, c *committer, _ func()) {
		if _, err := c.submit(t.Context(), w.space, rowsOf("k", 1)); !errors.Is(err, loop.ErrNotFound) || w.appends != 1 {
			t.Errorf("got %v after %d appends", err, w.appends)
		}
	})
}

// TestSpacesApart: a lane is a space's version, and a slow one holds up no other.
func TestSpacesApart(t *testing.T) {
	w := newWorld()
	next := *w.space
	next.Version = 2
	w.before = func(n int) error {
		if n == 1 {
			time.Sleep(time.Hour)
		}
		return nil
	}

	inBubble(t, w, 10, func(t *testing.T, c *committer, _ func()) {
		first := make(chan error, 1)
		go func() {
			_, err := c.submit(t.Context(), w.space, rowsOf("a", 1))
			first <- err
		}()
		time.Sleep(time.Second)
		start := time.Now()
		if r, err := c.submit(t.Context(), &next, rowsOf("b", 1)); err != nil || r.Accepted != 1 || time.Since(start) > time.Second {
			t.Errorf("got %+v, %v after %v", r, err, time.Since(start))
		}
		<-first
	})
}

// slowParts writes for so long, unless it is told to stop.
type slowParts struct {
	*world
	takes time.Duration
}

func (p slowParts) WriteOutcomes(ctx context.Context, space *loop.Space, posts []loop.PostRows) (loop.Object, error) {
	select {
	case <-time.After(p.takes):
		return p.world.WriteOutcomes(ctx, space, posts)
	case <-ctx.Done():
		return loop.Object{}, ctx.Err()
	}
}

// A large post is written to its end on a slow machine, too.
func TestLargePostOnASlowMachine(t *testing.T) {
	w := newWorld()
	inBubble(t, w, 10, func(t *testing.T, c *committer, _ func()) {
		c.Parts = slowParts{w, c.CommitTimeout + 5*time.Second}
		if _, err := c.submit(t.Context(), w.space, rowsOf("small", 1)); !errors.Is(err, loop.ErrUnavailable) {
			t.Errorf("a small post whose writing hangs: %v", err)
		}
		if r, err := c.submit(t.Context(), w.space, rowsOf("large", 100_000)); err != nil || r.Accepted != 100_000 {
			t.Errorf("%+v, %v", r, err)
		}
	})
}

// TestEpochClosed: where a part's lake epoch was closed before the log had it, the
// part is put again, and counts once (C18).
func TestEpochClosed(t *testing.T) {
	w := newWorld()
	w.before = func(n int) error {
		if n <= 2 {
			return fmt.Errorf("%w: %w", loop.ErrEpochClosed, &loop.Error{Field: "part.key", Problem: "it is of a closed epoch"})
		}
		return nil
	}

	inBubble(t, w, 10, func(t *testing.T, c *committer, _ func()) {
		r, err := c.submit(t.Context(), w.space, rowsOf("k", 3))
		if err != nil || r.Accepted != 3 || len(w.parts) != 3 || w.appends != 3 || len(w.counted) != 1 {
			t.Errorf("%+v, %v: %d parts, %d appends", r, err, len(w.parts), w.appends)
		}
	})
}
