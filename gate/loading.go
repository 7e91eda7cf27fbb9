package gate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/loop"
)

// loads caches configured gates by setup. Each is loaded by its own goroutine, which outlives the call that started it.
type loads struct {
	ctx    context.Context
	cancel context.CancelFunc
	active sync.WaitGroup

	mu    sync.Mutex
	known map[string]*load
}

// load is one gate with one setup. Its results are valid once done is closed.
type load struct {
	done  chan struct{}
	began time.Time
	used  time.Time // guarded by loads.mu

	gate      Gate
	scorer    Scorer
	reference strataScores
	err       error
	ended     time.Time
}

const (
	// Loads that were idle for loadIdle are dropped when another starts. Loads in use are never dropped, since
	// campaigns would then evict each other's without end.
	loadIdle = 10 * time.Minute
	// A failed load is reported for loadRetry, and then tried again.
	loadRetry = 30 * time.Second
)

func (l *load) finished() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// start returns the load of a configured gate, and starts it if necessary.
func (s *Stage) start(space *loop.Space, c *configured) *load {
	key := fmt.Sprintf("%s\n%s@%d\n%s", c.label(), space.Name, space.Version, c.setup.Key())
	s.loads.mu.Lock()
	defer s.loads.mu.Unlock()
	now := time.Now()
	if l := s.loads.known[key]; l != nil && !(l.finished() && l.err != nil && now.Sub(l.ended) > loadRetry) {
		l.used = now
		return l
	}
	for key, l := range s.loads.known {
		if l.finished() && now.Sub(l.used) > loadIdle {
			delete(s.loads.known, key)
		}
	}
	l := &load{done: make(chan struct{}), began: now, used: now}
	s.loads.known[key] = l
	s.loads.active.Go(func() {
		defer close(l.done)
		defer func() {
			if p := recover(); p != nil {
				l.err = fmt.Errorf("panic: %v", p)
			}
			l.ended = time.Now()
		}()
		data := &Data{Space: space, Setup: c.setup, references: s.references, plan: c.plan}
		if c.plan.Load != nil {
			l.gate, l.err = c.plan.Load(s.loads.ctx, data)
		} else if l.scorer, l.err = c.plan.Fit(s.loads.ctx, data); l.err == nil && c.needsReference() {
			l.reference, l.err = s.scoreReference(s.loads.ctx, c, data, l.scorer)
		}
	})
	return l
}

func (c *configured) needsReference() bool { return len(c.explicit) < len(c.plan.Checks) }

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
	return s.load(ctx, space, names, gating, 0)
}

// load is like Load, but if wait is not 0, it returns loop.ErrGateLoading for a gate that has been loading for longer.
func (s *Stage) load(ctx context.Context, space *loop.Space, names []string, gating *loop.Gating, wait time.Duration) (*Loaded, error) {
	all, err := s.configure(space, names, gating)
	if err != nil {
		return nil, err
	}
	if gating == nil {
		gating = &loop.Gating{}
	}
	started, labels, budgeted := make([]*load, len(all)), make([]string, len(all)), 0
	for i := range all {
		if labels[i] = all[i].label(); all[i].plan != nil {
			started[i] = s.start(space, &all[i])
		}
		budgeted += all[i].budgeted()
	}
	alpha := cmp.Or(gating.FalseRejections, loop.DefaultFalseRejections) / float64(max(1, budgeted))
	loaded := &Loaded{Gates: make([]Gate, len(all)), Versions: strings.Join(labels, ",")}
	for i, l := range started {
		c := &all[i]
		if l == nil {
			loaded.Gates[i] = c.gate
			continue
		}
		if err := l.wait(ctx, wait); err != nil {
			return nil, fmt.Errorf("gate %s: %w", names[i], err)
		}
		if loaded.Gates[i] = l.gate; l.gate != nil {
			continue
		}
		g := &Calibrated{configured: c, scorer: l.scorer, reference: l.reference, reviewed: c.reviewedScores(space, gating.Reviewed), alpha: alpha}
		if loaded.Gates[i] = g; c.plan.Private {
			if at := slices.IndexFunc(g.Thresholds(""), func(t Threshold) bool { return !t.Set }); at >= 0 {
				t := g.Thresholds("")[at]
				return nil, fmt.Errorf("gate %s: %s has %d usable samples, but calibration needs %d: use a larger dataset, raise false_rejections or set thresholds",
					names[i], c.plan.CalibrateOn, t.References, t.Needed)
			}
		}
	}
	return loaded, nil
}

// wait returns the load's error as plain text, so that it is not mistaken for an invalid delivery.
func (l *load) wait(ctx context.Context, wait time.Duration) error {
	var expired <-chan time.Time
	if !l.finished() && wait > 0 {
		expired = time.After(wait - time.Since(l.began))
	}
	select {
	case <-l.done:
		if l.err != nil {
			return fmt.Errorf("load: %s", l.err.Error())
		}
		return nil
	case <-expired:
		return loop.ErrGateLoading
	case <-ctx.Done():
		return ctx.Err()
	}
}
