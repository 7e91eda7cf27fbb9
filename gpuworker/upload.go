package gpuworker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"hone/gpuworker/wire"
	"hone/internal/wait"
	"hone/loop"
)

// This file is the worker's end of a direct upload, which puts a bundle into the lake (the cluster's object store)
// without passing through the leader. The worker asks the hub for a target, and gets either a presigned URL or the name
// of an empty file, a draft, in a shared directory. The hub's end is in target.go.

const (
	// uploadHeartbeat is how often a worker tells the leader that a direct upload makes progress, and uploadStall how
	// long an upload may go without progress.
	uploadHeartbeat = 10 * time.Second
	uploadStall     = 3 * uploadHeartbeat
	// firstRetry and longestRetry bound the exponential backoff of direct uploads after a failure.
	firstRetry   = time.Minute
	longestRetry = time.Hour
	// putAttempts is how often a PUT is tried before the direct upload counts as failed.
	putAttempts = 3
)

// errNotShared means that the lake is a directory which this machine does not see. This is normal.
var errNotShared = errors.New(
	"the lake's directory is not mounted here; pass --lake if it has another path on this machine")

// uploadBreaker is the circuit breaker of direct uploads. After a failure, bundles go through the leader, except for
// one probe per backoff period. Only a verdict of the gates closes the breaker, which restores direct uploads: a store
// may accept uploads and lose them.
type uploadBreaker struct {
	mu          sync.Mutex
	backoff     time.Duration // 0 while closed
	lastFailure time.Time     // the last failure that counted
	nextProbe   time.Time     // when the next probe may start
}

// allows reports whether an upload that begins now may be direct.
func (b *uploadBreaker) allows(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.backoff > 0 && now.Before(b.nextProbe) {
		return false
	}
	b.nextProbe = now.Add(b.backoff)
	return true
}

// trip records that an upload has failed, and returns the backoff. It returns 0 for an upload that began before the
// last failure, so that concurrent failures count once.
func (b *uploadBreaker) trip(began, now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !began.After(b.lastFailure) {
		return 0
	}
	b.backoff = min(max(2*b.backoff, firstRetry), longestRetry)
	b.lastFailure = now
	b.nextProbe = now.Add(b.backoff)
	return b.backoff
}

// hasten shortens the backoff to its minimum.
func (b *uploadBreaker) hasten() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.backoff > firstRetry {
		b.backoff = firstRetry
		b.nextProbe = b.lastFailure.Add(firstRetry)
	}
}

// reset records that the gates have read an upload.
func (b *uploadBreaker) reset(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if began.After(b.lastFailure) {
		b.backoff = 0
	}
}

// tryDirect uploads a bundle into the lake, if the hub offers that and it has not failed lately. If it reports false,
// the caller stages through the leader (C19).
func (a *Agent) tryDirect(ctx context.Context, l *link, spooled *spooledUnit, bundle io.ReaderAt) bool {
	began := time.Now()
	if !l.direct || spooled.mustUseLeader || !a.breaker.allows(began) {
		return false
	}

	if err := a.uploadDirectly(ctx, l, spooled, bundle); err != nil {
		if ctx.Err() == nil {
			a.directFailed(began, err)
		}
		return false
	}
	spooled.directSince = began
	return true
}

// directFailed trips the breaker, and logs the failure unless a concurrent one has already done so.
func (a *Agent) directFailed(began time.Time, err error) {
	level := slog.LevelWarn
	if errors.Is(err, errNotShared) && a.o.Lake == "" { // without --lake, the user expects no shared directory
		level = slog.LevelInfo
	}
	if backoff := a.breaker.trip(began, time.Now()); backoff > 0 {
		a.o.Logger.Log(a.runCtx, level,
			"cannot upload to the lake directly; uploading through the leader", "retry_in", backoff, "error", err)
	}
}

// uploadDirectly requests a target and transfers the bundle. The transfer has its own goroutine, because a write to an
// unreachable network file system cannot be cancelled.
func (a *Agent) uploadDirectly(ctx context.Context, l *link, spooled *spooledUnit, bundle io.ReaderAt) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	unit := spooled.delivery.Unit
	targets := l.expectTarget(unit)
	defer l.targets.Delete(unit.ID())
	l.socket.post(wire.Frame{Upload: &wire.Upload{Unit: unit.ID(), Size: spooled.size}})

	body := &progressReader{ctx: ctx, in: bundle}
	done := make(chan error, 1)
	ticker := time.NewTicker(uploadHeartbeat)
	defer ticker.Stop()

	var stalled time.Duration
	for {
		select {
		case target := <-targets:
			targets = nil // disables this case
			go func() {
				if a.linkBundle(target, spooled) {
					done <- nil
					return
				}
				done <- a.transfer(ctx, target, unit, body, spooled.size)
			}()
		case err := <-done:
			return err
		case <-ticker.C:
			stalled += uploadHeartbeat
			if body.advanced.Swap(false) {
				stalled = 0
			}
			if stalled >= uploadStall {
				return fmt.Errorf("no progress for %s", stalled)
			}

			// An Upload frame without a size is the heartbeat.
			l.socket.post(wire.Frame{Upload: &wire.Upload{Unit: unit.ID()}})
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// expectTarget returns the channel that receives the hub's response to an upload request.
func (l *link) expectTarget(u loop.Unit) chan *wire.Target {
	targets := make(chan *wire.Target, 1)
	l.targets.Store(u.ID(), targets)
	return targets
}

// handleTarget passes a response to the upload that waits for it, if any.
func (l *link) handleTarget(t *wire.Target) {
	if waiting, ok := l.targets.LoadAndDelete(t.Unit); ok {
		waiting.(chan *wire.Target) <- t
	}
}

// linkBundle stages a bundle by a hard link, and reports whether that has worked. The spool must be on the lake's file
// system, and belong to the server's user, so that the server can read it. As in fillDraft, the draft identifies the lake.
func (a *Agent) linkBundle(t *wire.Target, spooled *spooledUnit) bool {
	area := path.Join(cmp.Or(a.o.Lake, t.Dir), "staging", a.o.Name, spooled.delivery.Unit.ID())
	draft := path.Join(area, t.Draft)
	if !isDraftName(t.Draft) || !isOwnEmptyFile(draft) {
		return false
	}
	if os.Link(path.Join(spooled.dir, loop.Bundle), path.Join(area, loop.Bundle)) != nil {
		return false
	}
	_ = os.Remove(draft) // otherwise the leader sweeps it
	return true
}

func isDraftName(name string) bool {
	return strings.HasPrefix(name, loop.UploadDraftPrefix) && path.Base(name) == name
}

func isOwnEmptyFile(name string) bool {
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() != 0 {
		return false
	}
	status, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(status.Uid) == os.Geteuid()
}

// transfer writes a bundle to its target. A PUT is retried after transient errors.
func (a *Agent) transfer(ctx context.Context, t *wire.Target, u loop.Unit, body io.ReaderAt, size int64) error {
	switch {
	case t.URL != "":
		backoff := wait.Backoff{Min: 200 * time.Millisecond, Max: time.Second}
		for attempt := 1; ; attempt++ {
			transient, err := a.put(ctx, t.URL, io.NewSectionReader(body, 0, size), size)
			if !transient || attempt == putAttempts || !backoff.Wait(ctx) {
				return err
			}
		}
	case t.Draft != "":
		return fillDraft(cmp.Or(a.o.Lake, t.Dir), a.o.Name, u, t.Draft, io.NewSectionReader(body, 0, size))
	}
	return fmt.Errorf("the leader issued no upload target: %s", t.Problem)
}

// errorCode finds the code in an S3 error document, whose other fields may repeat the signature.
var errorCode = regexp.MustCompile(`<Code>(\w{1,64})</Code>`)

// transientStatuses are the responses that object stores ask their clients to retry. A conflict is among them: a store
// on a file system reports one if a sweep removes the staging area's empty folder during the upload.
var transientStatuses = []int{http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests,
	http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// put uploads to a presigned URL. It sends no token and follows no redirect, and its errors omit the URL's query, which
// is a credential. transient reports whether it failed in a way that a retry may fix.
func (a *Agent) put(ctx context.Context, presigned string, body io.Reader, size int64) (transient bool, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, presigned, body)
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		return false, fmt.Errorf("the upload URL: %w", urlErr.Err)
	} else if err != nil {
		return false, err
	}

	request.ContentLength = size
	response, err := a.o.Transport.RoundTrip(request)
	if err != nil {
		return true, fmt.Errorf("PUT to %s: %w", request.URL.Host, err)
	}
	defer response.Body.Close()

	document, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // only for the message
	if response.StatusCode/100 == 2 {
		return false, nil
	}

	transient = slices.Contains(transientStatuses, response.StatusCode)
	if code := errorCode.FindSubmatch(document); code != nil {
		transient = transient || string(code[1]) == "RequestTimeout" // S3 reports this with status 400
		return transient, fmt.Errorf("PUT to %s: %s: %s", request.URL.Host, response.Status, code[1])
	}
	return transient, fmt.Errorf("PUT to %s: %s", request.URL.Host, response.Status)
}

// fillDraft writes a bundle into the empty file that the leader has just created in the worker's staging area, and
// renames it. The file's name is random, so finding it proves that dir is the cluster's lake, and not another lake or a
// copy at the same path. The worker creates nothing, so a write after a sweep leaves nothing behind.
func fillDraft(dir, worker string, u loop.Unit, draft string, body io.Reader) (err error) {
	if !isDraftName(draft) {
		return fmt.Errorf("%q is not the name of a draft", wire.Clip(draft))
	}

	area := path.Join("staging", worker, u.ID())
	draft = path.Join(area, draft)
	root, err := os.OpenRoot(dir)
	var f *os.File
	if err == nil {
		defer root.Close()
		f, err = root.OpenFile(draft, os.O_WRONLY, 0)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = errNotShared
	}
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}

	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() != 0 {
		return errors.Join(fmt.Errorf("%s in %s is not an empty file", draft, dir), err, f.Close())
	}

	// The wrapper hides the file's ReadFrom method, which would ignore the large buffer.
	_, err = io.CopyBuffer(struct{ io.Writer }{f}, body, make([]byte, 256<<10))
	err = errors.Join(err, f.Close())
	if err == nil {
		err = root.Rename(draft, path.Join(area, loop.Bundle))
	}
	if err != nil {
		_ = root.Remove(draft) // frees space if the disk is full; otherwise the leader sweeps it
	}
	return err
}

// progressReader records that bytes were read, and fails once its context is done.
type progressReader struct {
	ctx      context.Context
	in       io.ReaderAt
	advanced atomic.Bool
}

func (r *progressReader) ReadAt(p []byte, offset int64) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	r.advanced.Store(true)
	return r.in.ReadAt(p, offset)
}
