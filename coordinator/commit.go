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
	"hone/internal/wait"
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
	// compacted (see leader.PickCompaction).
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
	space := b.t.spaceOf(judged[0].Unit)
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
		batch := pendingBatch{t: t}
		for _, judged := range carriedOver { // what the previous batch deferred
			batch.add(judged)
		}
		if !batch.start(ctx) {
			break
		}
		batch.waitForBulk(ctx, lastCommit)
		lastCommit = time.Now()
		if !batch.growUntilAcquired(ctx, semaphore) {
			break
		}

		carriedOver = batch.deferred
		group.Go(func() error {
			t.commitBatch(ctx, batch.deliveries)
			<-semaphore
			return nil
		})
	}
	return errors.Join(context.Cause(ctx), group.Wait())
}

// start waits for the first delivery of an empty batch, and returns false if ctx ends first. It then lingers for more,
// up to enoughRows.
func (b *pendingBatch) start(ctx context.Context) bool {
	if len(b.deliveries) == 0 {
		select {
		case judged := <-b.t.judged:
			b.add(judged)
		case <-ctx.Done():
			return false
		}
	}
	if b.isBelow(enoughRows) {
		gather(ctx, b.t.judged, b.t.options.Linger, b.add)
	}
	return true
}

// waitForBulk lets a batch that is not urgent grow, until bulkInterval has passed since the last commit.
func (b *pendingBatch) waitForBulk(ctx context.Context, lastCommit time.Time) {
	const recheckEvery = bulkInterval / 8 // a batch may become urgent without an arrival
	targetRows := enoughRows
	if b.deliveries[0].Unit.Count >= leader.LargeUnit {
		targetRows = bulkRows
	}

	for b.isBelow(targetRows) && time.Since(lastCommit) < bulkInterval &&
		ctx.Err() == nil && b.t.canWait(b.deliveries) {
		gather(ctx, b.t.judged, recheckEvery, func(judged []*delivery) bool {
			b.add(judged)
			return false // check the conditions again after every arrival
		})
	}
}

// growUntilAcquired acquires a commit slot, and meanwhile grows the batch up to maxPartRows. It returns false if ctx
// ends first.
func (b *pendingBatch) growUntilAcquired(ctx context.Context, semaphore chan<- struct{}) bool {
	for {
		arrivals := b.t.judged
		if !b.isBelow(maxPartRows) {
			arrivals = nil // a nil channel is never selected
		}

		select {
		case judged := <-arrivals:
			b.add(judged)
		case semaphore <- struct{}{}:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// canWait reports whether a batch may wait for more deliveries: see [leader.Leader.CanWait].
func (t *term) canWait(batch []*delivery) (can bool) {
	// CanWait requires every delivery to be a direct upload, which its worker wrote to the lake. Testing the first here
	// saves taking the leader's lock.
	if batch[0].Direct {
		t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { can = l.CanWait(unwrapAll(batch)) })
	}
	return can
}

// spaceOf returns the space version of a unit's round, which determines the columns of a part.
func (t *term) spaceOf(u loop.Unit) (space string) {
	t.node.View(func(s *state.State) {
		if d, ok := s.Definition(u.Campaign, u.Round); ok {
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
	// each call may drop deliveries from the batch. A call that drops one responds to it or requeues it, and this
	// function responds to those that remain.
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
			// Adds the meter readings, and what the leader knows of the workers' health.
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
		wait.Signal(t.withdrawalNeeded)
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
	var ready, ofOldEpoch, rejudge []*delivery
	for _, d := range batch {
		switch {
		case t.gatesChangedSince(d), t.gateMachineHeld(d):
			rejudge = append(rejudge, d)
		case d.Epoch != epoch && len(d.Judged.Packs) > 0:
			ofOldEpoch = append(ofOldEpoch, d)
		default:
			ready = append(ready, d)
		}
	}

	repacked, err := t.repack(ctx, epoch, ofOldEpoch)
	if err != nil {
		return nil, err
	}
	if len(rejudge) > 0 {
		t.route(rejudge)
	}
	return append(ready, repacked...), nil
}

// repack writes the packs of deliveries again, under the given epoch. A stage that is no Repacker judges them again.
func (t *term) repack(ctx context.Context, epoch uint64, ofOldEpoch []*delivery) (repacked []*delivery, err error) {
	if len(ofOldEpoch) == 0 {
		return nil, nil
	}

	stage, ok := t.options.Gates.(Repacker)
	if !ok {
		return t.runGates(ctx, epoch, ofOldEpoch)
	}

	judged := lists.Map(ofOldEpoch, func(d *delivery) loop.Judged { return d.Judged })
	judged, err = stage.Repack(ctx, epoch, judged)
	if err != nil {
		return nil, err
	}

	for i, d := range ofOldEpoch {
		d.Judged = judged[i]
		d.Epoch = epoch
		if d.Judged.Err != nil {
			t.handleUnjudged(d, d.Judged.Err)
		} else {
			repacked = append(repacked, d)
		}
	}
	return repacked, nil
}

// buildCommit makes the rows of a batch durable under the epoch, and returns the commit command.
func (t *term) buildCommit(ctx context.Context, epoch uint64, batch []*delivery) (command state.Commit, err error) {
	if len(batch) == 0 { // all were erased, requeued for the gates, or could not be repacked
		return command, nil
	}

	fault.Point("commit-judged")
	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) {
		l.RecordVerdicts(s, unwrapAll(batch), now)
		l.LimitKept(s, unwrapAll(batch)) // the rejected samples that are kept for reviewers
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
