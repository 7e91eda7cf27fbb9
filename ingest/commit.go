package ingest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"hone/internal/fault"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// pendingPost is a validated post that waits for its receipt.
type pendingPost struct {
	post loop.PostRows
	// randomKey means that ingest generated the key, so only ingest's own retries can repeat it.
	randomKey bool
	result    chan commitResult // buffered, because the client may have disconnected
	// release is called once, when the post's rows no longer need their memory. The client may have disconnected by
	// then.
	release func()
	// requestCtx is the context of the post's request, for its values.
	requestCtx context.Context
}

type commitResult struct {
	receipt loop.Receipt
	err     error
}

// committer implements group commit: it writes concurrent posts as one part and appends them to the log as one entry.
// There is one lane per space version and kind of row. A lane commits one group at a time, and the posts that arrive
// meanwhile form the next group, so groups grow with the load.
type committer struct {
	*Options

	mu        sync.Mutex      // guards all below
	open      bool            // posts are accepted only while run is running
	commitCtx context.Context // outlives the run's context, so that queued posts are still committed
	lanes     map[laneKey]*lane
	drainers  sync.WaitGroup // one goroutine per lane
}

type laneKey struct {
	space   string
	version int
	kind    loop.PartKind
}

// lane is the queue of posts for one laneKey. waitingRows is their total number of rows.
type lane struct {
	space       *loop.Space
	waiting     []*pendingPost
	waitingRows int
	full        chan struct{} // of size 1; signals a full group, which need not linger
}

// run accepts posts until ctx ends, and then waits until the queued ones are committed.
func (c *committer) run(ctx context.Context) error {
	c.mu.Lock()
	c.open = true
	c.commitCtx = context.WithoutCancel(ctx)
	c.mu.Unlock()

	<-ctx.Done()

	c.mu.Lock()
	c.open = false
	c.mu.Unlock()
	c.drainers.Wait()
	return nil
}

// submit queues a post in its lane and waits for the receipt. The post is committed even if ctx ends first.
func (c *committer) submit(ctx context.Context, space *loop.Space, p *pendingPost) (loop.Receipt, error) {
	p.requestCtx = ctx
	if err := c.enqueue(space, p); err != nil {
		p.release()
		return loop.Receipt{}, err
	}

	select {
	case result := <-p.result:
		return result.receipt, result.err
	case <-ctx.Done():
		return loop.Receipt{}, fmt.Errorf("%w: %w", loop.ErrUnavailable, ctx.Err())
	}
}

// enqueue appends a post to its lane. For a new lane, it starts the goroutine that drains it.
func (c *committer) enqueue(space *loop.Space, p *pendingPost) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.open {
		return fmt.Errorf("the server is starting or stopping: %w", loop.ErrUnavailable)
	}

	key := laneKey{space.Name, space.Version, p.post.Kind()}
	l := c.lanes[key]
	if l == nil {
		l = &lane{space: space, full: make(chan struct{}, 1)}
		c.lanes[key] = l
		c.drainers.Go(func() { c.drain(key, l) })
	}

	l.waiting = append(l.waiting, p)
	l.waitingRows += len(p.post.Rows)
	c.wakeIfFull(l)
	return nil
}

// wakeIfFull wakes a lane that has enough rows queued for a full group.
func (c *committer) wakeIfFull(l *lane) {
	if l.waitingRows < c.MaxGroup {
		return
	}
	wait.Signal(l.full)
}

// drain commits a lane's groups until it is empty, and then removes the lane. To collect more posts, the first group
// waits for c.Linger and each later one for groupSpacing, unless it is full.
func (c *committer) drain(key laneKey, l *lane) {
	timer := time.NewTimer(c.Linger)
	defer timer.Stop()

	for {
		select {
		case <-timer.C:
		case <-l.full:
		}

		start := time.Now()
		group := c.nextGroup(key, l)
		if len(group) == 0 {
			return
		}
		c.commit(l.space, group)
		timer.Reset(time.Until(start.Add(groupSpacing(len(group)))))
	}
}

// groupSpacing returns the minimum time from the start of a group with that many posts to the start of the next. Each
// group costs about 10 ms of CPU regardless of its size: for its part, its log entry, loading it into the view, and
// merging the part. At 1,000 single-row posts per second, back-to-back groups would saturate two cores. The pause
// scales with the group, so that a lone sequential client is barely delayed.
func groupSpacing(posts int) time.Duration {
	return min(time.Duration(posts)*2500*time.Microsecond, 25*time.Millisecond)
}

// nextGroup removes the next group from the lane, or the lane if it is empty.
func (c *committer) nextGroup(key laneKey, l *lane) []*pendingPost {
	c.mu.Lock()
	defer c.mu.Unlock()

	if len(l.waiting) == 0 {
		delete(c.lanes, key)
		return nil
	}

	// Take as many posts as fit into MaxGroup, but at least one.
	n := 0
	rows := 0
	for n < len(l.waiting) && (n == 0 || rows+len(l.waiting[n].post.Rows) <= c.MaxGroup) {
		rows += len(l.waiting[n].post.Rows)
		n++
	}

	group := l.waiting[:n:n]
	l.waiting = l.waiting[n:]
	l.waitingRows -= rows
	c.wakeIfFull(l)
	return group
}

// timeoutPerRow is added to a commit's timeout for each row. A busy single-core machine needs that long to write a row,
// and would otherwise never commit a large post.
const timeoutPerRow = 80 * time.Microsecond

// commit writes a group as one part, appends it to the log, and responds to every post.
func (c *committer) commit(space *loop.Space, group []*pendingPost) {
	posts := make([]loop.PostRows, len(group))
	requests := make([]context.Context, len(group))
	rows := 0
	for i, p := range group {
		posts[i] = p.post
		requests[i] = p.requestCtx
		rows += len(p.post.Rows)
	}

	ctx, cancel := context.WithTimeout(c.commitCtx, c.CommitTimeout+time.Duration(rows)*timeoutPerRow)
	defer cancel()

	if c.Join != nil {
		ctx = c.Join(ctx, requests)
	}

	receipts, resent, err := c.write(ctx, space, posts)
	for i, p := range group {
		p.release()
		if err != nil {
			p.result <- commitResult{err: err}
			continue
		}

		receipt := receipts[i]
		if receipt.DuplicateOf != 0 && resent && p.randomKey {
			// No client knows this key, so the duplicate is our own earlier attempt, whose response was lost.
			receipt = loop.Receipt{Sequence: receipt.DuplicateOf, Accepted: int64(len(p.post.Rows)), Late: receipt.Late}
		}
		p.result <- commitResult{receipt: receipt}
	}
}

// write writes the part and appends it to the log, retrying with exponential backoff until ctx ends. resent reports
// that the append was sent more than once. A rejection by the log is final; after any other error the result is
// unknown, and the append is retried with the same keys (C10). The part is rewritten only if its lake epoch was closed:
// garbage collection may then delete the part, so the log no longer accepts it.
func (c *committer) write(
	ctx context.Context, space *loop.Space, posts []loop.PostRows,
) (receipts []loop.Receipt, resent bool, err error) {
	var object loop.Object
	written := false
	for backoff := 20 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		if !written {
			object, err = c.Parts.WriteOutcomes(ctx, space, posts)
			written = err == nil
		}

		// An injected bug, with which tests check that they would notice a violation of I1.
		if written && fault.Planted("answer a post before the log") {
			return make([]loop.Receipt, len(posts)), resent, nil
		}

		if written {
			receipts, err = c.Log.Append(ctx, posts, object)
			if err == nil && len(receipts) != len(posts) {
				err = fmt.Errorf("%d receipts for %d posts", len(receipts), len(posts))
			}
			if err == nil {
				return receipts, resent, nil
			}
			if errors.Is(err, loop.ErrEpochClosed) {
				written = false // the append had no effect: write the part again, without a backoff (C18)
				continue
			}
			resent = true
		}

		if isFinal(err, written) {
			return nil, resent, err
		}

		c.Logger.Warn("outcomes not committed yet", "space", space.Name, "posts", len(posts), "error", err)
		if !wait.Sleep(ctx, backoff) {
			return nil, resent, fmt.Errorf("commit outcomes: %w: %w", loop.ErrUnavailable, err)
		}
	}
}

// isFinal reports whether an error ends the retries of a commit. written says that it came from the log, and not from
// writing the part.
func isFinal(err error, written bool) bool {
	if errors.Is(err, loop.ErrNotLeader) || errors.Is(err, loop.ErrStopped) {
		return true // the clients retry with the new leader
	}

	// A retry would only repeat a rejection, unless that says that the log is unavailable.
	_, rejected := invalid.As(err)
	return rejected && (!written || !errors.Is(err, loop.ErrUnavailable))
}
