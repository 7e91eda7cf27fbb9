package server

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"regexp"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/server/httpapi"
	"hone/server/httpapi/deletions"
	"hone/server/httpapi/route"
)

// restoreBarrier withholds all data of a restored node, until the node has repeated the deletions that its snapshot
// lacks (C35). No other node can join meanwhile, so this one leads.
type restoreBarrier struct {
	coord  *coordinator.Coordinator
	logger *slog.Logger
	// lifted is closed once the node may serve data.
	lifted chan struct{}
	// failure names the deletion that could not be repeated in the last attempt, if any.
	failure atomic.Pointer[deletions.ReplayError]
}

const (
	// barrierWait is how long a request waits for the barrier to be lifted.
	barrierWait = 10 * time.Second
	// minReplayPause is the shortest pause after a failed attempt.
	minReplayPause = time.Second
)

func newRestoreBarrier(coord *coordinator.Coordinator, logger *slog.Logger) *restoreBarrier {
	b := &restoreBarrier{coord: coord, logger: logger, lifted: make(chan struct{})}
	if !coord.Node().Restoring() {
		close(b.lifted)
	}
	return b
}

// run repeats the deletions, lifts the barrier, and waits for ctx to end.
func (b *restoreBarrier) run(ctx context.Context, routes httpapi.Options) error {
	var lastFailure string
	for !wait.Closed(b.lifted) && wait.For(ctx, b.coord.Ready()) {
		began := time.Now()
		err := b.replay(ctx, routes)
		if err == nil {
			close(b.lifted)
			break
		}

		if failure, ok := errors.AsType[*deletions.ReplayError](err); ok {
			b.failure.Store(failure)
		}
		if err.Error() != lastFailure && ctx.Err() == nil {
			b.logger.Error("cannot repeat a deletion that the restored snapshot lacks; no data is served", "error", err)
		}
		lastFailure = err.Error()

		if !wait.Sleep(ctx, max(minReplayPause, time.Since(began))) {
			break
		}
	}

	<-ctx.Done()
	return ctx.Err()
}

func (b *restoreBarrier) replay(ctx context.Context, routes httpapi.Options) error {
	// If other nodes have joined, an earlier release has served from this directory, and this node may never lead.
	node := b.coord.Node()
	var hasPeers bool
	node.View(func(s *state.State) { hasPeers = len(s.Nodes()) > 1 })
	if !hasPeers {
		if err := httpapi.ReplayDeletions(ctx, routes); err != nil {
			return err
		}
	}
	return node.FinishRestore()
}

// wrap holds back the requests that could read data.
func (b *restoreBarrier) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if wait.Closed(b.lifted) || b.admits(r) {
			next.ServeHTTP(w, r)
			return
		}

		w.Header().Set("Retry-After", "1")
		route.WriteProblem(w, api.NewProblem(http.StatusServiceUnavailable, b.refusal()))
	})
}

// refusal says why a request is held back. The caller is not authenticated yet, so names stay in the log.
func (b *restoreBarrier) refusal() string {
	failure := b.failure.Load()
	if failure == nil {
		return "the restored node is repeating the deletions that its snapshot lacks"
	}

	remedy := "its log says why: remove the cause"
	if failure.InUse {
		remedy = "its log says what still uses the data: " +
			"close such a campaign or change its gates, delete such a dataset"
	}
	return "the restored node serves no data, because it cannot repeat the erasure or deletion in the lake's file " +
		failure.Path + "; " + remedy + ", or delete that file and repeat the request by hand"
}

// endsUse matches the routes by which a user ends the use of a deleted dataset. None returns a sample or a row.
var endsUse = regexp.MustCompile(`^/v1/(campaigns/[^/]+/(close|gates|delete)|datasets/[^/]+/delete)$`)

// admits reports whether a request may pass the barrier. It waits for a while, unless the replay is failing.
func (b *restoreBarrier) admits(r *http.Request) bool {
	switch r.URL.Path {
	case "/healthz", "/v1/node", "/v1/cluster/clock": // a leader with clock skew begins no term (C24)
		return true
	case "/readyz":
		return false
	}
	if failure := b.failure.Load(); failure != nil {
		return failure.InUse && r.Method == http.MethodPost && endsUse.MatchString(r.URL.Path)
	}

	ctx, cancel := context.WithTimeout(r.Context(), barrierWait)
	defer cancel()
	return wait.For(ctx, b.lifted)
}
