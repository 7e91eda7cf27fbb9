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
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

// This file is the middle stage of the delivery pipeline:
//
//	Deliver (delivery.go) ─▶ inbox or lanes ─▶ judgeBatch ─▶ term.judged ─▶ commitLoop (commit.go)
//
// A delivery that the gates cannot judge leaves the pipeline here, with a response that tells its worker what to do.

// maxConcurrentBatches is the number of concurrent batches at the gates, and also in commit, so that judging overlaps
// with disk I/O.
const maxConcurrentBatches = 4

// spacingFactor is the minimum interval between partial batches, in multiples of Linger. A trickle of deliveries then
// makes two or three packs and parts a second rather than a hundred, each of which every node's view has to read.
const spacingFactor = 16

// batchSpacing returns the minimum interval between partial batches. There is none in the first second after a failover
// or restart: workers reconnect one by one, and each gets new leases only when one of its units has been judged.
func (t *term) batchSpacing() time.Duration {
	hasHistory := t.startSequence > 0 // a new cluster has no workers that reconnect
	if hasHistory && time.Since(t.startTime) < time.Second {
		return 0
	}
	return spacingFactor * t.options.Linger
}

// judgeLoop runs deliveries through the gates in batches of up to a pack. The first delivery after an idle period waits
// only for Linger.
func (t *term) judgeLoop(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	semaphore := make(chan struct{}, maxConcurrentBatches)
	var nextBatchAt time.Time
	for wait.For(ctx, t.inbox.arrived) {
		// Wait for more deliveries, until they fill a pack or the timer fires.
		timer := time.NewTimer(max(t.options.Linger, time.Until(nextBatchAt)))
		for lingering := true; lingering && !t.inbox.fillsPack(); {
			select {
			case <-t.inbox.arrived:
			case <-timer.C:
				lingering = false
			case <-ctx.Done():
				lingering = false
			}
		}
		timer.Stop()

		// Acquire a slot before taking the batch, because urgent deliveries may arrive while all slots are busy.
		if !wait.Send(ctx, semaphore, struct{}{}) {
			continue
		}

		batch := t.inbox.take(t.rank)
		if len(batch) > 0 {
			nextBatchAt = time.Now().Add(t.batchSpacing())
		}

		group.Go(func() error {
			t.judgeBatch(ctx, batch)
			<-semaphore
			return nil
		})
	}
	return errors.Join(context.Cause(ctx), group.Wait())
}

// rank sorts campaigns into the order in which the gates serve them, so that slow gates judge urgent work first.
func (t *term) rank(campaigns []string) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.RankAtGates(s, campaigns, now) })
}

// gather passes the items that arrive within the linger time to take, until take returns false or ctx ends.
func gather[T any](ctx context.Context, from <-chan T, linger time.Duration, take func(T) (more bool)) {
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

// judgeBatch runs a batch through the gates, and passes the judged deliveries to commitLoop.
func (t *term) judgeBatch(ctx context.Context, batch []*delivery) {
	// No pack may be written with a sample that a user has erased, so a purge can interrupt the batch:
	//
	//  1. The batch is registered, and only then does dropErased remove what is erased already. That leaves no gap.
	//  2. After a later erasure, interruptErased cancels gateCtx with the cause ErrRerouted, and waits for done.
	//  3. runGates sees that cause and queues the deliveries again, so that they pass dropErased once more.
	gateCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	registered := batch // a slice cannot be a key, but its address can
	done := make(chan struct{})
	t.batchesAtGates.Store(&registered, func() {
		cancel(loop.ErrRerouted)
		<-done
	})
	defer t.batchesAtGates.Delete(&registered)
	defer close(done)

	batch = t.dropErased(batch)
	batch = t.applyBreaker(batch)
	if len(batch) == 0 {
		return
	}

	judged, err := t.runGates(gateCtx, t.node.Epoch(), batch)
	if err != nil {
		if ctx.Err() == nil {
			t.log.Error("the gate stage failed", "deliveries", len(batch), "error", err)
		}
		for _, d := range batch {
			t.respondUnknown(d, fmt.Errorf("judge: %w", err))
		}
		return
	}

	// A part has the columns of one version of a space, so group the deliveries by that version, in order of
	// appearance.
	var order []string
	bySpace := make(map[string][]*delivery)
	var last loop.Unit
	space := ""
	for _, d := range judged {
		// Consecutive deliveries of a round share one lookup.
		if d.Unit.Campaign != last.Campaign || d.Unit.Round != last.Round {
			last = d.Unit
			space = t.spaceOf(d.Unit)
		}
		if bySpace[space] == nil {
			order = append(order, space)
		}
		bySpace[space] = append(bySpace[space], d)
	}

	for _, space := range order {
		if !wait.Send(ctx, t.judged, bySpace[space]) {
			return // the end of the term fails these deliveries
		}
	}
}

// runGates runs a batch through the gates, which write packs under the epoch, and returns the judged deliveries. It
// responds to, or requeues, the deliveries that could not be judged, unless it returns an error.
func (t *term) runGates(ctx context.Context, epoch uint64, batch []*delivery) (judged []*delivery, err error) {
	deliveries := lists.Map(batch, func(d *delivery) loop.Delivery { return d.Delivery.Delivery })
	lookup := &gateLookup{t: t, byCampaign: make(map[string]campaignGates)}
	results, err := t.options.Gates.Judge(ctx, lookup.lookup, epoch, deliveries)
	if err != nil && errors.Is(context.Cause(ctx), loop.ErrRerouted) { // see judgeBatch
		results = slices.Repeat([]loop.Judged{{Err: loop.ErrRerouted}}, len(batch))
		err = nil
	}
	if err == nil && len(results) != len(batch) {
		err = fmt.Errorf("%d answers for %d deliveries", len(results), len(batch))
	}
	if err != nil {
		return nil, err
	}

	for i, d := range batch {
		if used := results[i].Usage; len(used) > 0 {
			t.withLeader(func(l *leader.Leader, s *state.State, _ time.Time) {
				l.RecordUsage(s, d.Unit.Campaign, used)
			})
		}

		d.GateChanges = lookup.byCampaign[d.Unit.Campaign].changes
		d.Judged = results[i]
		d.Epoch = epoch
		if d.Judged.Err != nil {
			t.handleUnjudged(d, d.Judged.Err)
			continue
		}
		judged = append(judged, d)
	}

	return judged, nil
}

// handleUnjudged requeues, or responds to, a delivery that the gates could not judge.
func (t *term) handleUnjudged(d *delivery, err error) {
	// Not-found and conflict errors count as invalid too, but they are failures of the stage, not of the worker's data.
	rejection, isRejection := invalid.As(err)
	isStageFailure := errors.Is(err, loop.ErrNotFound) || errors.Is(err, loop.ErrConflict) ||
		errors.Is(err, loop.ErrUnavailable)

	// The delivery may be the probe with which an open circuit breaker tests the gates. If its error says nothing about
	// them, the breaker may send another probe at once.
	inconclusive := func(l *leader.Leader, _ *state.State, _ time.Time) { l.ProbeInconclusive(d.Unit.Campaign) }
	switch {
	case errors.Is(err, loop.ErrRerouted): // judging was called off, so queue the delivery again
		t.withLeader(inconclusive)
		t.route([]*delivery{d})
	case errors.Is(err, loop.ErrStagingGone):
		if d.Direct {
			t.log.Warn("cannot read a direct upload; the worker will send it through the leader",
				"worker", d.Worker, "unit", d.Unit.ID(), "error", err)
			t.sweep(t.ctx, d) // a damaged copy must not hide the next one
		}
		t.respondStagingGone(d)
	case errors.Is(err, loop.ErrGateLoading):
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.GateLoading(s, &d.Delivery, err, now) })
		t.retryOrReject(d, false /* exhausted */, err) // waiting for a gate to load uses up no retries
	case isRejection && !isStageFailure:
		t.log.Warn("delivery refused", "worker", d.Worker, "unit", d.Unit.ID(), "error", err)
		t.withLeader(inconclusive)
		t.reject(d, rejection)
	default:
		t.log.Error("delivery not judged", "worker", d.Worker, "unit", d.Unit.ID(), "error", err)
		t.respondUnknown(d, fmt.Errorf("judge: %w", err))
	}
}

// respondStagingGone responds to a delivery whose bytes are no longer staged.
func (t *term) respondStagingGone(d *delivery) {
	var status loop.Standing
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { status = l.DeliveryLost(s, &d.Delivery, now) })
	d.respond(loop.Answer{Standing: status})
}

// reject rejects a delivery as a whole. Its unit is retried on another worker.
func (t *term) reject(d *delivery, err *loop.Error) {
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.Rejected(s, &d.Delivery, err.Error(), now) })
	t.sweep(t.ctx, d) // before the unit can be staged again
	d.respond(loop.Answer{Err: err})
}

// respondUnknown responds that the result of a delivery is unknown (C10).
func (t *term) respondUnknown(d *delivery, err error) {
	exhausted := false
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		exhausted = l.InDoubt(s, &d.Delivery, err, now)
	})
	t.retryOrReject(d, exhausted, err)
}

// applyBreaker turns away the deliveries that a circuit breaker blocks, so that they do not delay others, and returns
// the rest.
func (t *term) applyBreaker(batch []*delivery) (rest []*delivery) {
	type blockedDelivery struct {
		d         *delivery
		exhausted bool
		cause     error
	}
	var blocked []blockedDelivery
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		for _, d := range batch {
			if l.BreakerAllows(d.Unit.Campaign, now) {
				rest = append(rest, d)
				continue
			}
			exhausted, cause := l.ShortCircuited(s, &d.Delivery, now)
			blocked = append(blocked, blockedDelivery{d, exhausted, cause})
		}
	})

	for _, b := range blocked {
		t.retryOrReject(b.d, b.exhausted, b.cause)
	}
	return rest
}

// retryOrReject asks the worker to redeliver a unit or, if the worker has exhausted its retry budget, rejects
// the delivery.
func (t *term) retryOrReject(d *delivery, exhausted bool, cause error) {
	if exhausted {
		t.log.Error("unit could not be judged and will be regenerated",
			"worker", d.Worker, "unit", d.Unit.ID(), "error", cause)
		t.reject(d, invalid.Errorf("unit", "%s cannot be judged: %v", d.Unit.ID(), cause))
		return
	}
	d.respond(loop.Answer{Err: fmt.Errorf("%w: %w", cause, loop.ErrUnavailable)})
}
