package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Sizes of a batch, in samples. Each batch is written as one part, with a row per sample.
const (
	// maxPartRows is the size at which a batch stops growing.
	maxPartRows = 8192
	// enoughRows amortises the cost of writing a part, syncing it and loading it into every node's view, so a batch of
	// that size does not wait for more.
	enoughRows = 1024
	// bulkRows replaces enoughRows for a batch of large units that are not urgent. From this size on, a part is rarely
	// compacted (see tierLimits).
	bulkRows = 4096
)

// bulkInterval is the interval between the commits of deliveries that can wait: see [leader.Leader.CanWait]. Each
// commit costs a part, a log entry and a transaction in every view.
const bulkInterval = 2 * time.Second

// pendingBatch collects judged deliveries of one space version for the next commit.
type pendingBatch struct {
	t          *term
	deliveries []*delivery
	space      string
	rows       int
	// deferred are the groups of deliveries that did not fit, and begin the next batch.
	deferred [][]*delivery
}

// add adds a group of deliveries to the batch or, if they do not fit, defers them. It reports whether the batch wants
// more: it is not large enough, and nothing was deferred.
func (b *pendingBatch) add(judged []*delivery) (more bool) {
	space := b.t.spaceOf(judged[0].Unit.Campaign)
	if len(b.deliveries) > 0 && (space != b.space || b.rows > maxPartRows) {
		b.deferred = append(b.deferred, judged)
		return false
	}

	b.space = space
	b.deliveries = append(b.deliveries, judged...)
	for _, d := range judged {
		b.rows += d.Unit.Count
	}
	return b.isBelow(enoughRows)
}

// isBelow reports whether the batch has fewer than the given rows, and can still grow.
func (b *pendingBatch) isBelow(rows int) bool { return len(b.deferred) == 0 && b.rows < rows }

// commitLoop is the group commit loop: it batches judged deliveries of one space version into a part and a log entry.
func (t *term) commitLoop(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	semaphore := make(chan struct{}, maxConcurrentBatches)
	var carriedOver [][]*delivery
	var lastCommit time.Time
	for {
		// Start with the deliveries that the previous batch deferred, or else wait for the first. Then linger for more.
		batch := pendingBatch{t: t}
		for _, judged := range carriedOver {
			batch.add(judged)
		}
		if len(batch.deliveries) == 0 {
			select {
			case judged := <-t.judged:
				batch.add(judged)
			case <-ctx.Done():
				return errors.Join(context.Cause(ctx), group.Wait())
			}
		}
		if batch.isBelow(enoughRows) {
			gather(ctx, t.judged, t.options.Linger, batch.add)
		}

		// Deliveries that are not urgent wait for a larger batch, until bulkInterval has passed since the last commit.
		targetRows := enoughRows
		if batch.deliveries[0].Unit.Count >= leader.LargeUnit {
			targetRows = bulkRows
		}

		for batch.isBelow(targetRows) && time.Since(lastCommit) < bulkInterval {
			if ctx.Err() != nil || !t.canWait(batch.deliveries) {
				break
			}
			gather(ctx, t.judged, bulkInterval/8, func(judged []*delivery) bool {
				batch.add(judged)
				return false // check the conditions again after every arrival
			})
		}

		lastCommit = time.Now()

		// Keep growing the batch while earlier batches occupy all commit slots.
		for acquired := false; !acquired; {
			arrivals := t.judged
			if !batch.isBelow(maxPartRows) {
				arrivals = nil // a nil channel is never selected
			}

			select {
			case judged := <-arrivals:
				batch.add(judged)
			case semaphore <- struct{}{}:
				acquired = true
			case <-ctx.Done():
				return errors.Join(context.Cause(ctx), group.Wait())
			}
		}

		carriedOver = batch.deferred
		group.Go(func() error {
			t.commitBatch(ctx, batch.deliveries)
			<-semaphore
			return nil
		})
	}
}

// canWait reports whether a batch may wait for more deliveries: see [leader.Leader.CanWait].
func (t *term) canWait(batch []*delivery) (can bool) {
	// Only direct uploads, which workers write to the lake themselves, can wait. Others need not take the leader's lock.
	if batch[0].Direct {
		t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { can = l.CanWait(unwrapAll(batch)) })
	}
	return can
}

// spaceOf returns the space version that a campaign is pinned to, which determines the columns of a part.
func (t *term) spaceOf(campaign string) (space string) {
	t.node.View(func(s *state.State) {
		if d, ok := s.Definition(campaign, 1); ok { // of the first round
			space = humanize.Versioned(d.Space.Name, d.Space.Version)
		}
	})
	return space
}

// commitBatch makes the rows durable, proposes the commit, and responds to the workers (C17).
func (t *term) commitBatch(ctx context.Context, batch []*delivery) {
	if fault.Planted("acknowledge before apply") {
		for _, d := range batch {
			d.respond(loop.Answer{Standing: loop.Standing{Fresh: d.Unit.Count}})
		}
	}

	// prepare writes the parts and builds the command. ProposePut calls it again if the epoch closes meanwhile, and
	// each call may drop deliveries from the batch.
	var readings []state.Meter // the meter readings that the last prepared command carries
	prepare := func(epoch uint64) (state.Command, error) {
		batch = t.dropErased(batch)
		packed, err := t.ensurePacked(ctx, epoch, batch)
		if err != nil {
			return state.Command{}, err
		}

		batch = packed
		commit, err := t.buildCommit(ctx, epoch, batch)
		t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
			l.FillCommit(s, &commit, unwrapAll(batch), now)
		})
		readings = commit.Meters
		return state.Command{Commit: &commit}, err
	}
	event, err := t.node.ProposePut(ctx, prepare)

	// The state rejects verdicts of gates that have changed since. On the retry, prepare sends those deliveries back to
	// the gates, and commits the rest.
	for errors.Is(err, replica.ErrStale) && slices.ContainsFunc(batch, t.gatesChangedSince) && ctx.Err() == nil {
		event, err = t.node.ProposePut(ctx, prepare)
	}

	if err != nil {
		if ctx.Err() == nil {
			t.log.Error("cannot commit deliveries", "deliveries", len(batch), "error", err)
		}
		for _, d := range batch {
			t.respondUnknown(d, fmt.Errorf("commit: %w", err))
		}
		return
	}

	fault.Point("commit-answered")
	committed := event.(state.Committed)
	// If a gate machine was held while this commit was in flight, the hold's withdrawal may have missed these samples.
	if slices.ContainsFunc(batch, t.gateMachineHeld) {
		signal(t.withdrawalNeeded)
	}

	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.Accounted(s, readings)
		for i, d := range batch {
			l.Committed(s, &d.Delivery, committed.Deliveries[i], now)
		}
		l.Halted(s, committed.Halted)
	})
	t.acknowledge(ctx, batch, committed.Deliveries)
}

// unwrapAll returns the leader.Delivery of each delivery.
func unwrapAll(batch []*delivery) []*leader.Delivery {
	return lists.Map(batch, func(d *delivery) *leader.Delivery { return &d.Delivery })
}

// gatesChangedSince reports whether the campaign's gates have changed since the delivery was judged.
func (t *term) gatesChangedSince(d *delivery) (changed bool) {
	t.node.View(func(s *state.State) {
		_, changes := s.Gates(d.Unit.Campaign)
		changed = changes != d.GateChanges
	})
	return changed
}

// Repacker is a gate stage that can write the packs of judged deliveries again, under another epoch, without running
// the gates again.
type Repacker interface {
	Repack(ctx context.Context, epoch uint64, judged []loop.Judged) ([]loop.Judged, error)
}

// ensurePacked returns the deliveries of a batch that can be committed under the epoch. Those with packs of an earlier
// epoch are repacked with their verdicts, and get a response here if that fails. Those whose campaign's gates have
// changed, or whose gate machine has been held, go back into the gate queue.
func (t *term) ensurePacked(ctx context.Context, epoch uint64, batch []*delivery) ([]*delivery, error) {
	var ready, stale, rejudge []*delivery
	for _, d := range batch {
		switch {
		case t.gatesChangedSince(d), t.gateMachineHeld(d):
			rejudge = append(rejudge, d)
		case d.Epoch != epoch && len(d.Judged.Packs) > 0:
			stale = append(stale, d)
		default:
			ready = append(ready, d)
		}
	}

	repacked, err := t.repack(ctx, epoch, stale)
	if err != nil {
		return nil, err
	}
	if len(rejudge) > 0 {
		t.route(rejudge)
	}
	return append(ready, repacked...), nil
}

// repack writes the packs of stale deliveries again under the epoch. A stage that is no Repacker judges them again.
func (t *term) repack(ctx context.Context, epoch uint64, stale []*delivery) (repacked []*delivery, err error) {
	if len(stale) == 0 {
		return nil, nil
	}

	stage, ok := t.options.Gates.(Repacker)
	if !ok {
		return t.runGates(ctx, epoch, stale)
	}

	judged := lists.Map(stale, func(d *delivery) loop.Judged { return d.Judged })
	judged, err = stage.Repack(ctx, epoch, judged)
	if err != nil {
		return nil, err
	}

	for i, d := range stale {
		d.Judged = judged[i]
		d.Epoch = epoch
		if d.Judged.Err != nil {
			t.respondUnjudged(d, d.Judged.Err)
		} else {
			repacked = append(repacked, d)
		}
	}
	return repacked, nil
}

// buildCommit makes the rows of a batch durable under the epoch, and returns the commit command.
func (t *term) buildCommit(ctx context.Context, epoch uint64, batch []*delivery) (command state.Commit, err error) {
	if len(batch) == 0 { // all were erased, sent back to the gates, or could not be repacked
		return command, nil
	}

	fault.Point("commit-judged")
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.RecordVerdicts(s, unwrapAll(batch), now)
		l.LimitKept(s, unwrapAll(batch))
	})
	b := leader.BatchOf(unwrapAll(batch))
	command = b.Commit
	definition, err := t.coordinator.definition(batch[0].Unit.Campaign, batch[0].Unit.Round)
	if err != nil {
		return command, err
	}

	if len(b.Samples) > 0 {
		part, err := t.options.Parts.WriteSamples(ctx, epoch, &definition.Space, b.Samples)
		if err != nil {
			return command, err
		}
		command.Samples = &part
	}

	if len(b.Verdicts) > 0 {
		part, err := t.options.Parts.WriteVerdicts(ctx, epoch, &definition.Space, b.Verdicts)
		if err != nil {
			return command, err
		}
		command.Verdicts = &part
	}

	fault.Point("commit-written")
	return command, nil
}
