package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hone/dataset/media/mediareader"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// Some gates must read reference datasets before they can judge; their plan says how. A calibrated gate scores samples,
// and rejects those beyond a threshold for each of its checks. It derives the thresholds from the scores of the
// reference, separately for each stratum (group of samples), so that a check rejects a valid sample with a probability
// of at most alpha.

// loadCache caches configured gates by setup. Each is loaded by its own goroutine, which outlives the call that started
// it.
type loadCache struct {
	ctx    context.Context
	cancel context.CancelFunc
	active sync.WaitGroup

	mu    sync.Mutex
	byKey map[string]*gateLoad
}

// gateLoad is the loading of one gate with one setup: a campaign's parameters and the dataset versions that they name.
type gateLoad struct {
	done      chan struct{}
	startedAt time.Time
	setup     loop.GateSetup
	lastUsed  time.Time // guarded by loadCache.mu
	// previousErr is the error of the failed attempt that this load retries. It is reported until this load succeeds,
	// so that retries do not reset the campaign's circuit breaker.
	previousErr error

	// The results, which are valid once done is closed. gate is set for a plan with Load; scorer, reference and
	// rescored for a calibrated gate; and auditor for the gate privacy. rescored has this version's scores of the
	// reviewed samples that another version of the gate scored.
	gate      Gate
	scorer    Scorer
	reference strataScores
	rescored  map[loop.Digest][]float64
	auditor   *auditor
	err       error
	endedAt   time.Time

	// last is the latest calibration. A batch of deliveries shares one Gating, and so one calibration.
	last atomic.Pointer[Calibrated]
}

const (
	// Loads that were idle for loadIdle are dropped when another starts. Loads in use are never dropped, since
	// campaigns would then evict each other's without end.
	loadIdle = 10 * time.Minute
	// A failed load is reported for loadRetry, and then tried again.
	loadRetry = 30 * time.Second
)

func (l *gateLoad) finished() bool { return wait.Closed(l.done) }

// The modes of findLoad.
const (
	peekOnly       = false
	startIfMissing = true
)

// findLoad returns the load of a configured gate. With peekOnly, it returns nil if none has started. With
// startIfMissing, it starts one if there is none, or the last failed more than loadRetry ago.
func (s *Stage) findLoad(space *loop.Space, c *configuredGate, start bool) *gateLoad {
	// A load depends on the gate, the space, the setup, and the reviewed samples that it must score again because
	// another version of the gate scored them (rescoring.go).
	key := fmt.Sprintf("%s\n%s@%d\n%s\n%x", c.label(), space.Name, space.Version, c.setup.Key(), c.outdatedKey())
	s.loads.mu.Lock()
	defer s.loads.mu.Unlock()

	existing := s.loads.byKey[key]
	if !start {
		return existing
	}

	now := time.Now()
	var previousErr error
	if existing != nil {
		retryIsDue := existing.finished() && existing.err != nil && now.Sub(existing.endedAt) > loadRetry
		if !retryIsDue {
			existing.lastUsed = now
			return existing
		}
		previousErr = errors.New(existing.err.Error()) // as plain text: see gateLoad.result
	}

	maps.DeleteFunc(s.loads.byKey, func(_ string, l *gateLoad) bool {
		return l.finished() && now.Sub(l.lastUsed) > loadIdle
	})

	l := &gateLoad{done: make(chan struct{}), startedAt: now, setup: c.setup, lastUsed: now}
	l.previousErr = previousErr
	s.loads.byKey[key] = l
	s.loads.active.Go(func() {
		defer close(l.done)
		defer func() { l.endedAt = time.Now() }()
		defer recoverAs(&l.err)

		// A plan either loads a finished gate, or fits a scorer and then scores the reference, for calibration.
		ctx := s.loads.ctx
		data := &Data{Space: space, Setup: c.setup, references: s.references, plan: c.plan, needsImages: comparesImages(c.gate)}
		if c.plan.Load != nil {
			l.gate, l.err = c.plan.Load(ctx, data)
		} else {
			l.scorer, l.err = c.plan.Fit(ctx, data)
			if l.err == nil && c.needsReference() {
				l.reference, l.err = s.scoreReference(ctx, c, data, l.scorer)
			}
		}

		// A plan with Load has no scorer, but no reviewed samples to score again either.
		if l.err == nil {
			l.rescored, l.err = s.rescore(ctx, c, space, l.scorer)
		}
		l.auditor = data.auditor
	})

	return l
}

// needsReference reports whether some check has no explicit threshold, and so must be calibrated.
func (c *configuredGate) needsReference() bool { return len(c.explicit) < len(c.plan.Checks) }

// Forget drops what the gates have loaded from a dataset version, NAME@VERSION, that was deleted or lost samples (C35).
// A gate that is used again loads the remaining samples. A gate that keeps copies itself has such a method too.
//
// Forget also drops the cached descriptions of all generated samples. If dataset is "", it drops only those.
func (s *Stage) Forget(dataset string) (err error) {
	s.inspector.Forget()
	mediareader.Forget()
	if dataset == "" {
		return nil
	}

	for _, g := range s.gates {
		if forgetter, ok := g.(interface{ Forget(dataset string) error }); ok {
			err = errors.Join(err, forgetter.Forget(dataset))
		}
	}

	s.loads.mu.Lock()
	defer s.loads.mu.Unlock()

	maps.DeleteFunc(s.loads.byKey, func(_ string, l *gateLoad) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(l.setup.References)), func(r loop.Reference) bool {
			return r.String() == dataset
		})
	})
	return err
}

// Close cancels the loading of references, and waits for it to stop.
func (s *Stage) Close() {
	s.loads.cancel()
	s.loads.active.Wait()
}

// Loaded is a campaign's gates, ready to judge.
type Loaded struct {
	// Gates are in the campaign's order. A calibrated gate is a *[Calibrated].
	Gates []Gate
	// Versions is the list that lineage records: see loop.SampleRow.Gates.
	Versions string
}

// Load configures the named gates, and waits until their references are loaded. Gating may be nil. Invalid parameters
// give a *loop.Error. If ctx ends first, loading continues in the background.
func (s *Stage) Load(ctx context.Context, space *loop.Space, names []string, gating *loop.Gating) (*Loaded, error) {
	return s.loadWithin(ctx, space, names, gating, 0)
}

// loadWithin is like Load, but if timeout is not 0, it returns loop.ErrGateLoading for a gate that has been loading
// for longer.
func (s *Stage) loadWithin(
	ctx context.Context, space *loop.Space, names []string, gating *loop.Gating, timeout time.Duration,
) (*Loaded, error) {
	all, err := s.configure(space, names, gating)
	if err != nil {
		return nil, err
	}

	// Start all loads before waiting for any, so that they run concurrently. A gate without a plan needs no load.
	started := make([]*gateLoad, len(all))
	labels := make([]string, len(all))
	for i := range all {
		labels[i] = all[i].label()
		if all[i].plan != nil {
			started[i] = s.findLoad(space, &all[i], startIfMissing)
		}
	}

	alpha := shareOfBudget(all, gating)
	loaded := &Loaded{Gates: make([]Gate, len(all)), Versions: strings.Join(labels, ",")}
	for i, l := range started {
		loaded.Gates[i] = all[i].gate
		if l == nil {
			continue
		}

		err = l.wait(ctx, timeout)
		if err == nil {
			loaded.Gates[i], err = l.result(space, &all[i], gating, alpha)
		}
		if err != nil {
			return nil, fmt.Errorf("gate %s: %w", names[i], err)
		}
	}

	return loaded, nil
}

// wait waits until the load has finished. A timeout other than 0 counts from the start of the load.
func (l *gateLoad) wait(ctx context.Context, timeout time.Duration) error {
	if l.finished() {
		return nil
	}

	var expired <-chan time.Time
	if timeout > 0 {
		expired = time.After(timeout - time.Since(l.startedAt))
	}

	select {
	case <-l.done:
		return nil
	case <-expired:
		return cmp.Or(l.previousErr, loop.ErrGateLoading)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// result returns the gate of a finished load. Its error is plain text, so that it is not mistaken for an invalid
// delivery, unless it is about the campaign's field tilt_by: that error pauses the campaign. alpha is each check's
// share of the campaign's budget of false rejections.
func (l *gateLoad) result(space *loop.Space, c *configuredGate, gating *loop.Gating, alpha float64) (Gate, error) {
	if fieldErr, ok := invalid.As(l.err); ok && fieldErr.Field == "tilt_by" {
		return nil, fieldErr
	} else if l.err != nil {
		return nil, errors.New(l.err.Error())
	}

	if c.plan.Load != nil {
		return l.gate, nil
	}
	if g := l.last.Load(); g != nil && g.gating == gating && g.alpha == alpha {
		return g, nil
	}

	// Calibrate anew, from the reference and from the samples that people have reviewed. The gate must not lose a
	// threshold that an earlier version of it had.
	g := &Calibrated{
		configuredGate: c,
		scorer:         l.scorer,
		reference:      l.reference,
		gating:         gating,
		alpha:          alpha,
	}
	g.reviewed, g.appealed = c.reviewedScores(space, l.rescored)
	if err := g.checkRecalibrated(space, l.rescored); err != nil {
		return nil, err
	}

	// A private gate shows no scores, so it cannot get missing thresholds from reviews. It has one stratum, "".
	for _, t := range g.Thresholds("") {
		if c.plan.Private && !t.Set {
			return nil, fmt.Errorf(
				"%s has %d usable samples, but calibration needs %d: use a larger dataset, raise false_rejections or set thresholds",
				c.plan.CalibrateOn, t.References, t.Needed)
		}
	}

	l.last.Store(g)
	return g, nil
}
