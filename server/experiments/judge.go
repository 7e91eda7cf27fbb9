package experiments

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
)

// AbandonReason is the reason with which hone run pauses the campaigns of an unfinished experiment after an edit.
const AbandonReason = "the project was edited"

// StopReason is the reason with which hone run pauses its campaigns when it ends early.
const StopReason = "its run has stopped; repeat hone run to continue"

const (
	// HeartbeatInterval is how often a program repeats that its experiment is running.
	HeartbeatInterval = 15 * time.Second
	heartbeatTimeout  = 5 * HeartbeatInterval

	scanInterval = 2 * time.Second
	// recomputeInterval separates the comparisons of a running experiment, and the retries of a failed comparison.
	recomputeInterval = 30 * time.Second
	// maxAwait limits how long a request waits for figures to be stored.
	maxAwait = 20 * time.Second
)

// Queries runs SQL on data that reflect at least a sequence.
type Queries interface {
	Query(ctx context.Context, query string, atLeast uint64) (api.Table, error)
}

// Judge computes verdicts. Its methods may be called concurrently.
type Judge struct {
	node    *replica.Node
	queries Queries
	logger  *slog.Logger
	wake    chan struct{}

	// mu guards the leader's soft state, which is keyed by experiment.
	mu         sync.Mutex
	heartbeats map[string]time.Time
	notBefore  map[string]time.Time // the earliest time of the next comparison
}

// NewJudge returns a judge. Until [Judge.Run] is called, it stores nothing.
func NewJudge(node *replica.Node, queries Queries, logger *slog.Logger) *Judge {
	return &Judge{
		node:       node,
		queries:    queries,
		logger:     logger,
		wake:       make(chan struct{}, 1),
		heartbeats: map[string]time.Time{},
		notBefore:  map[string]time.Time{},
	}
}

// Run keeps the stored figures and states up to date while the node leads.
func (j *Judge) Run(ctx context.Context) error {
	for {
		if j.node.Leading() {
			j.scan(ctx)
		} else {
			j.mu.Lock()
			clear(j.heartbeats)
			j.mu.Unlock()
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-j.wake:
		case <-time.After(scanInterval):
		}
	}
}

// Reported notes the state that a program has reported. If that is done, it waits until the figures are stored.
func (j *Judge) Reported(ctx context.Context, name, reported string) {
	j.mu.Lock()
	j.heartbeats[name] = time.Now()
	if reported != api.ExperimentRunning {
		delete(j.heartbeats, name)
		delete(j.notBefore, name)
		select {
		case j.wake <- struct{}{}:
		default:
		}
	} else if j.notBefore[name].IsZero() {
		j.notBefore[name] = time.Now().Add(recomputeInterval)
	}
	j.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, maxAwait)
	defer cancel()
	for reported == api.ExperimentDone && wait.Sleep(ctx, 20*time.Millisecond) {
		if e, err := j.read(ctx, name); err != nil || !e.NeedsVerdicts() {
			return
		}
	}
}

// pending returns the experiments that are running or lack figures, the newest first. It locks the state for one at a
// time, so that commits do not wait.
func (j *Judge) pending(ctx context.Context) (found []subject) {
	var names []string
	j.node.ViewAs(ctx, func(s *state.State) { names = s.ExperimentNames() })

	for _, name := range names {
		e, err := j.read(ctx, name)
		if err == nil && (e.NeedsVerdicts() || e.Reported == api.ExperimentRunning) {
			found = append(found, e)
		}
	}
	lists.SortByDescending(found, func(e subject) int64 { return e.At })
	return found
}

// scan updates the pending experiments. A migration may leave thousands, so it stops for a run that has just ended.
func (j *Judge) scan(ctx context.Context) {
	for _, listed := range j.pending(ctx) {
		e, err := j.read(ctx, listed.Name) // the earlier comparisons may have taken minutes
		if err != nil {
			continue
		}

		err = errors.Join(j.checkHeartbeat(ctx, &e), j.storeFigures(ctx, &e))
		if ctx.Err() != nil || !j.node.Leading() {
			return
		}
		if err != nil {
			j.logger.Warn("an experiment was not updated; it will be retried", "experiment", e.Name, "error", err)
		}
		if len(j.wake) > 0 {
			return
		}
	}
}

// checkHeartbeat marks a running experiment as interrupted if its program is silent. A later heartbeat undoes that.
func (j *Judge) checkHeartbeat(ctx context.Context, e *subject) error {
	if e.Reported != api.ExperimentRunning {
		return nil
	}

	j.mu.Lock()
	last := cmp.Or(j.heartbeats[e.Name], time.Now())
	j.heartbeats[e.Name] = last
	j.mu.Unlock()
	if time.Since(last) < heartbeatTimeout {
		return nil
	}

	_, err := j.node.Propose(ctx, state.Command{PutExperiment: &state.PutExperiment{
		Name:     e.Name,
		Owner:    e.Owner,
		Space:    e.Space,
		Seeds:    e.Seeds,
		Reported: api.ExperimentInterrupted,
	}})
	return err
}

// storeFigures compares an experiment's arms, if the stored figures are out of date and a comparison is due.
func (j *Judge) storeFigures(ctx context.Context, e *subject) error {
	j.mu.Lock()
	isDue := e.NeedsVerdicts() && time.Now().After(j.notBefore[e.Name])
	if isDue {
		j.notBefore[e.Name] = time.Now().Add(recomputeInterval)
	}
	j.mu.Unlock()
	if !isDue {
		return nil
	}

	verdicts, err := e.figures(ctx)
	if err != nil {
		return err
	}
	command := &state.RecordVerdicts{Experiment: e.Name, Inputs: e.Inputs, Verdicts: verdicts}
	_, err = j.node.Propose(ctx, state.Command{RecordVerdicts: command})
	if err != nil && !errors.Is(err, replica.ErrStale) {
		return err
	}

	if e.Reported != api.ExperimentRunning {
		j.mu.Lock()
		delete(j.notBefore, e.Name)
		j.mu.Unlock()
	}
	return nil
}
