package coordinator

import (
	"context"
	"errors"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// A gate machine is a remote process that runs gates for the server. One that is caught judging wrongly is held: it
// gets no more batches, and the samples that it passed are withdrawn, which reopens their indices (C29).

// PooledGates is a gate stage that sends batches to gate machines (C29). Package gatepool implements it.
type PooledGates interface {
	// Capacity says where samples with the gates are judged now. It must not call the coordinator.
	Capacity(gates []string, generator string) loop.GateCapacity
}

// GateRows finds the samples that a gate machine passed. Package analytics implements it.
type GateRows interface {
	// PassedBy returns up to limit committed samples that the machine judged, and that were committed from since until
	// before until, as of sequence atLeast or later.
	PassedBy(ctx context.Context, machine string, since, until time.Time, limit int, atLeast uint64) ([]loop.KeptSample, error)
}

// AdmitGateMachine checks that this node can accept a gate machine's connection, and returns a context that ends with
// the term. Its error wraps loop.ErrUnavailable.
func (c *Coordinator) AdmitGateMachine() (context.Context, error) {
	t, err := c.currentTerm()
	if err != nil {
		return nil, err
	}
	return t.ctx, nil
}

// GateMachineStatus returns "held" or "draining", and the reason, if a gate machine must get no batches.
func (c *Coordinator) GateMachineStatus(name, process string) (status, reason string) {
	c.node.View(func(s *state.State) {
		if h, held := s.GateHold(name); held {
			status = state.WorkerHeld.String()
			reason = h.Reason
		} else if w := s.SteeredWorker(name); w.Blocks(process) {
			status = w.To.String()
			reason = "by a user"
			if w.Reason != "" {
				reason += ": " + w.Reason
			}
		}
	})
	return status, reason
}

// HoldGateMachine holds (cordons) a gate machine until a user releases it, and withdraws the samples that it passed
// since the given time. It retries until the hold is replicated or the term ends. It then tries the withdrawal once
// itself, so that the batch that exposed the machine cannot complete a round that still has the machine's samples.
func (c *Coordinator) HoldGateMachine(name, gate, reason string, since time.Time) error {
	t, err := c.currentTerm()
	if err != nil {
		return err
	}
	defer wait.Signal(t.withdrawalNeeded)

	for {
		_, err := c.node.Propose(t.ctx, state.Command{HoldWorker: leader.HoldGateMachine(name, gate, reason, since)})
		if err == nil {
			t.withdrawAll(t.ctx)
			return nil
		}
		if _, rejected := invalid.As(err); rejected && !errors.Is(err, loop.ErrUnavailable) {
			return err // a retry would be rejected too
		}
		if !wait.Sleep(t.ctx, retryAfter) {
			return err
		}
	}
}

// GatesChanged tells the leader that gate machines have joined or left.
func (c *Coordinator) GatesChanged() {
	if t, err := c.currentTerm(); err == nil {
		wait.Signal(t.lanes.changed)
	}
}

// UsedGates returns the gates that campaigns name, with repetitions.
func (c *Coordinator) UsedGates() (names []string) {
	c.node.View(func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			names = append(names, campaign.Campaign.Gates...)
		}
	})
	return names
}

// GateQueues returns the gate queue of every campaign that is generating; none on a follower.
func (c *Coordinator) GateQueues() (queues []loop.GateQueue) {
	c.ifLeading(func(l *leader.Leader, s *state.State, _ time.Time) { queues = l.GateQueues(s) })
	return queues
}

// gateMachineHeld reports whether the gate machine that judged a delivery has been held since.
func (t *term) gateMachineHeld(d *delivery) (held bool) {
	t.node.View(func(s *state.State) { held = d.JudgeHeld(s) })
	return held
}

// maxWithdrawn bounds the samples of one Revoke command.
const maxWithdrawn = 4096

// withdrawMisjudged withdraws the samples that held gate machines passed (C29). It runs at the start of the term,
// because the previous leader may not have finished, and again after every hold and every commit that raced with one.
func (t *term) withdrawMisjudged(ctx context.Context) error {
	for {
		var retry <-chan time.Time
		if !t.withdrawAll(ctx) {
			retry = time.After(retryAfter)
		}
		select {
		case <-t.withdrawalNeeded:
		case <-retry:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// withdrawAll withdraws the samples that held gate machines passed, and reports whether nothing is left to withdraw.
func (t *term) withdrawAll(ctx context.Context) (done bool) {
	// One withdrawal runs at a time.
	select {
	case t.withdrawalSlot <- struct{}{}:
		defer func() { <-t.withdrawalSlot }()
	case <-ctx.Done():
		return false
	}

	var holds []state.Hold
	t.node.View(func(s *state.State) { holds = leader.GateHolds(s) })

	done = true
	for _, h := range holds {
		if err := t.withdrawPassed(ctx, h); err != nil && ctx.Err() == nil {
			t.log.Warn("cannot withdraw what a held gate machine passed; retrying", "machine", h.Worker, "error", err)
			done = false
		}
	}
	return done
}

// withdrawPassed withdraws the samples of one hold, in batches, until the view lists no more.
func (t *term) withdrawPassed(ctx context.Context, h state.Hold) error {
	for {
		rows, err := t.options.GateRows.PassedBy(ctx, h.Worker, time.UnixMicro(h.Since),
			time.UnixMicro(h.Until), maxWithdrawn, t.node.Sequence())
		if err != nil || len(rows) == 0 {
			return err
		}

		revoke := leader.WithdrawPassed(h, rows)
		event, err := t.node.Propose(ctx, state.Command{Revoke: revoke})
		if errors.Is(err, replica.ErrStale) { // parts were merged, or a user withdrew some
			continue
		} else if err != nil {
			return err
		}

		revoked, _ := event.(state.Revoked)
		if len(revoked.Reopened) == 0 {
			return errors.New("the view lists samples that are not committed")
		}
		t.log.Warn("withdrew samples that a held gate machine passed; they are regenerated",
			"machine", h.Worker, "samples", len(revoked.Reopened))
	}
}

// reroute queues the waiting deliveries again, because gate machines or campaigns' gates may have changed. A closed
// campaign does not wait for a gate machine: its deliveries are rejected if one of their gates is missing.
func (t *term) reroute() {
	waiting := slices.DeleteFunc(t.lanes.takeAll(), func(d *delivery) bool {
		var steered state.Steered
		var gates []string
		t.node.View(func(s *state.State) {
			steered, _ = s.Steered(d.Unit.Campaign)
			gates, _ = s.Gates(d.Unit.Campaign)
		})
		if steered.To != state.Closed {
			return false
		}

		missing := t.lanes.poolCapacity(gates, d.Generator.Name).Missing
		if missing != "" {
			t.reject(d, invalid.Errorf("unit", "its campaign is closed, and %s", missing))
		}
		return missing != ""
	})
	t.route(waiting)
}
