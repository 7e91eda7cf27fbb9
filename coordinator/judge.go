package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// judges is the number of concurrent batches at the gates, and also in commit, so that judging overlaps with disk I/O.
const judges = 4

// spacing is the minimum interval between partial batches, in multiples of Linger. A trickle of deliveries then makes
// two or three packs and parts a second rather than a hundred, each of which every node's view has to read.
const spacing = 16

// batchSpacing returns the minimum interval between partial batches. There is none in the first second after a failover
// or restart: workers reconnect one by one, and each gets new leases only when one of its units has been judged.
func (t *term) batchSpacing() time.Duration {
	if t.since > 0 && time.Since(t.began) < time.Second {
		return 0
	}
	return spacing * t.c.o.Linger
}

// judge runs deliveries through the gates in batches of up to a pack. The first delivery after an idle period waits
// only for Linger.
func (t *term) judge(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	before := make(chan struct{}, judges) // semaphore for the gates
	var next time.Time
	for {
		select {
		case <-t.inbox.came:
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), group.Wait())
		}
		timer := time.NewTimer(max(t.c.o.Linger, time.Until(next)))
		for waits := true; waits && !t.inbox.enough(); {
			select {
			case <-t.inbox.came:
			case <-timer.C:
				waits = false
			case <-ctx.Done():
				waits = false
			}
		}
		timer.Stop()
		select { // acquire first: urgent deliveries may arrive while all slots are busy
		case before <- struct{}{}:
		case <-ctx.Done():
			continue
		}
		batch := t.inbox.take(t.rank)
		if len(batch) > 0 {
			next = time.Now().Add(t.batchSpacing())
		}
		group.Go(func() error {
			t.judgeBatch(ctx, batch)
			<-before
			return nil
		})
	}
}

// rank sorts campaigns into the order in which the gates serve them, so that slow gates judge urgent work first.
func (t *term) rank(campaigns []string) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.RankAtGates(s, campaigns, now) })
}

// gather waits for a first item, then passes it and all that arrive within the linger time to take, until take returns
// false. It returns false if ctx ends before the first item.
func gather[T any](ctx context.Context, from <-chan T, linger func() time.Duration, take func(T) (more bool)) bool {
	select {
	case first := <-from:
		if !take(first) {
			return true
		}
	case <-ctx.Done():
		return false
	}
	gatherMore(ctx, from, linger(), take)
	return true
}

// gatherMore is gather for a caller that already has its first item.
func gatherMore[T any](ctx context.Context, from <-chan T, linger time.Duration, take func(T) (more bool)) {
	timer := time.NewTimer(linger)
	defer timer.Stop()
	for {
		select {
		case next := <-from:
			if !take(next) {
				return
			}
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (t *term) judgeBatch(ctx context.Context, batch []*delivery) {
	// The batch is registered before dropErased reads the state, so that no erasure misses both.
	gating, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	all, done := batch, make(chan struct{})
	t.atGates.Store(&all, func() { cancel(loop.ErrRerouted); <-done })
	defer t.atGates.Delete(&all)
	defer close(done)
	if batch = t.applyBreaker(t.dropErased(batch)); len(batch) == 0 {
		return
	}
	judged, err := t.pass(gating, t.c.node.Epoch(), batch)
	if err != nil {
		if ctx.Err() == nil {
			t.c.log.Error("the gate stage failed", "deliveries", len(batch), "error", err)
		}
		for _, d := range batch {
			t.unknown(d, fmt.Errorf("judge: %w", err))
		}
		return
	}
	// A part has the columns of one version of a space.
	var order []string
	passed := make(map[string][]*delivery)
	campaign, space := "", ""
	for _, d := range judged {
		if d.Unit.Campaign != campaign {
			campaign, space = d.Unit.Campaign, t.spaceOf(d.Unit.Campaign)
		}
		if passed[space] == nil {
			order = append(order, space)
		}
		passed[space] = append(passed[space], d)
	}
	for _, space := range order {
		select {
		case t.judged <- passed[space]:
		case <-ctx.Done():
			return // the end of the term fails these deliveries
		}
	}
}

// pass runs a batch through the gates, which write packs under the epoch, and returns the judged deliveries. The
// others have had their response, unless pass returns an error; then none has.
func (t *term) pass(ctx context.Context, epoch uint64, batch []*delivery) (judged []*delivery, err error) {
	deliveries := make([]loop.Delivery, len(batch))
	for i, d := range batch {
		deliveries[i] = d.Delivery.Delivery
	}
	by := &gateLookup{t: t, of: make(map[string]gating)}
	answers, err := t.c.o.Gates.Judge(ctx, by.lookup, epoch, deliveries)
	if err != nil && errors.Is(context.Cause(ctx), loop.ErrRerouted) { // see interruptErased
		answers, err = slices.Repeat([]loop.Judged{{Err: loop.ErrRerouted}}, len(batch)), nil
	}
	if err == nil && len(answers) != len(batch) {
		err = fmt.Errorf("%d answers for %d deliveries", len(answers), len(batch))
	}
	if err != nil {
		return nil, err
	}
	for i, d := range batch {
		if used := answers[i].Usage; len(used) > 0 {
			t.withLeader(func(l *leader.Leader, s *state.State, _ time.Time) { l.Used(s, d.Unit.Campaign, used) })
		}
		d.Gatings = by.of[d.Unit.Campaign].changes
		if d.Judged, d.Epoch = answers[i], epoch; d.Judged.Err != nil {
			t.unjudged(d, d.Judged.Err)
			continue
		}
		judged = append(judged, d)
	}
	return judged, nil
}

// unjudged responds to a delivery that the gates could not judge.
func (t *term) unjudged(d *delivery, err error) {
	refused, isRefused := errors.AsType[*loop.Error](err)
	switch {
	case errors.Is(err, loop.ErrRerouted):
		t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.Inconclusive(d.Unit.Campaign) })
		t.route([]*delivery{d})
	case errors.Is(err, loop.ErrStagingGone):
		if d.Direct {
			t.c.log.Warn("cannot read a direct upload; the worker will send it through the leader", "worker", d.Worker, "unit", d.Unit.ID(), "error", err)
			t.sweep(t.ctx, d) // a damaged copy must not hide the next one
		}
		t.gone(d)
	case errors.Is(err, loop.ErrGateLoading):
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.GateLoading(s, &d.Delivery, err, now) })
		t.retryLater(d, false, err)
	case isRefused && !errors.Is(err, loop.ErrNotFound) && !errors.Is(err, loop.ErrConflict) && !errors.Is(err, loop.ErrUnavailable):
		t.c.log.Warn("delivery refused", "worker", d.Worker, "unit", d.Unit.ID(), "error", err)
		t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.Inconclusive(d.Unit.Campaign) })
		t.refuse(d, refused)
	default:
		// Not-found and unavailable errors are failures of the stage, not invalid data from the worker.
		t.c.log.Error("delivery not judged", "worker", d.Worker, "unit", d.Unit.ID(), "error", err)
		t.unknown(d, fmt.Errorf("judge: %w", err))
	}
}

// gone responds to a delivery whose bytes are no longer staged.
func (t *term) gone(d *delivery) {
	var standing loop.Standing
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { standing = l.Gone(s, &d.Delivery, now) })
	d.answer(loop.Answer{Standing: standing})
}

// refuse rejects a delivery as a whole. Its unit is retried on another worker.
func (t *term) refuse(d *delivery, err *loop.Error) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Refused(s, &d.Delivery, err.Error(), now) })
	t.sweep(t.ctx, d) // before the unit can be staged again
	d.answer(loop.Answer{Err: err})
}

// unknown responds that the result of a delivery is unknown (C10).
func (t *term) unknown(d *delivery, err error) {
	hopeless := false
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { hopeless = l.Unknown(s, &d.Delivery, err, now) })
	t.retryLater(d, hopeless, err)
}

// applyBreaker turns away the deliveries that a circuit breaker blocks, so that they do not delay others, and returns
// the rest.
func (t *term) applyBreaker(batch []*delivery) (rest []*delivery) {
	type spared struct {
		d        *delivery
		hopeless bool
		why      error
	}
	var others []spared
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		for _, d := range batch {
			if l.Tries(d.Unit.Campaign, now) {
				rest = append(rest, d)
				continue
			}
			hopeless, why := l.Spared(s, &d.Delivery, now)
			others = append(others, spared{d, hopeless, why})
		}
	})
	for _, o := range others {
		t.retryLater(o.d, o.hopeless, o.why)
	}
	return rest
}

// retryLater asks the worker to redeliver a unit or, if that is hopeless, rejects the delivery.
func (t *term) retryLater(d *delivery, hopeless bool, why error) {
	if hopeless {
		t.c.log.Error("unit could not be judged and will be regenerated", "worker", d.Worker, "unit", d.Unit.ID(), "error", why)
		t.refuse(d, &loop.Error{Field: "unit", Problem: fmt.Sprintf("%s cannot be judged: %v", d.Unit.ID(), why)})
		return
	}
	d.answer(loop.Answer{Err: fmt.Errorf("%w: %w", why, loop.ErrUnavailable)})
}
