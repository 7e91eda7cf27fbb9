package coordinator

import (
	"context"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/fulldisk"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/decide"
)

// Decide returns the round that a campaign would open now. It is a dry run and stores nothing.
func (c *Coordinator) Decide(
	ctx context.Context, campaign *state.Campaign, previous *state.Round,
) (*state.OpenRound, error) {
	t, err := c.currentTerm()
	if err != nil {
		return nil, err
	}
	return t.decide(ctx, campaign, previous, decisionOptions{})
}

// SimulationInputs returns what a campaign's next round would be decided from if it had the given policy. The evidence
// is nil if there is none. It includes the generation times, which a [decide.Chain] omits unless the policy uses them.
func (c *Coordinator) SimulationInputs(
	ctx context.Context, campaign *state.Campaign, previous *state.Round, policy *decide.Policy,
) (*leader.Decision, *loop.Evidence, error) {
	t, err := c.currentTerm()
	if err != nil {
		return nil, nil, err
	}
	return t.decisionInputs(ctx, campaign, previous, decisionOptions{simulated: policy})
}

// ProposeRound decides a campaign's next round and submits it for approval (C8).
func (c *Coordinator) ProposeRound(
	ctx context.Context, campaign *state.Campaign, previous *state.Round, p leader.Proposal,
) error {
	t, err := c.currentTerm()
	if err != nil {
		return err
	}
	return t.propose(ctx, campaign, previous, p)
}

// CampaignSteered tells the leader that a user has paused, resumed or closed a campaign. Later leases reflect that.
func (c *Coordinator) CampaignSteered(campaign string) {
	t, err := c.currentTerm()
	if err != nil {
		return
	}
	// The user may have fixed the cause of the rejections.
	t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.ClearSuspects(campaign) })
	const reopened = false // steering opens no settled index
	t.rescan(campaign, reopened)
}

// WorkerSteered tells the leader that an operator has made a decision about a worker.
func (c *Coordinator) WorkerSteered(worker string) {
	c.ifLeading(func(l *leader.Leader, s *state.State, _ time.Time) { l.ApplyWorkerState(s, worker) })
}

// Cards passes a worker's GPU telemetry to the leader.
func (c *Coordinator) Cards(session string, cards []loop.Card) {
	c.ifLeading(func(l *leader.Leader, s *state.State, now time.Time) { l.RecordGPUs(s, session, cards, now) })
}

// Disk passes the state of a worker's disk to the leader.
func (c *Coordinator) Disk(session string, isFull bool, maxUnitBytes uint64) {
	c.ifLeading(func(l *leader.Leader, _ *state.State, _ time.Time) { l.RecordDisk(session, isFull, maxUnitBytes) })
}

// SlotTime passes a worker's account of its time to the leader.
func (c *Coordinator) SlotTime(session string, total loop.SlotTime) {
	c.ifLeading(func(l *leader.Leader, _ *state.State, _ time.Time) { l.RecordSlotTime(session, total) })
}

// Brings tells the leader that a worker is uploading a unit, which may take long.
func (c *Coordinator) Brings(worker string) {
	c.ifLeading(func(l *leader.Leader, _ *state.State, now time.Time) { l.Uploading(worker, now) })
}

// Unstaged tells the leader why the bytes of a unit could not be stored. The worker keeps the
// unit and sends them again.
func (c *Coordinator) Unstaged(worker string, unit loop.Unit, cause error) {
	t, err := c.currentTerm()
	if err != nil {
		return
	}

	t.withLeader(func(l *leader.Leader, s *state.State, now time.Time) { l.StagingFailed(s, worker, unit, cause, now) })
	if fulldisk.Is(cause) {
		wait.Signal(t.stagingFull)
	}
}

// Incompatibility explains why, going by the connected workers' declarations, a campaign's generator cannot serve it.
// It returns nil if no such problem is known or this node is not the leader.
func (c *Coordinator) Incompatibility(campaign *loop.Campaign) error {
	t, err := c.currentTerm()
	if err != nil {
		return nil //nolint:nilerr // the subsequent proposal reports that the node is not the leader
	}
	t.mu.Lock()
	defer t.unlock()
	// The result is a *loop.Error. Returned directly, a nil one would become a non-nil error.
	if err := t.leader.Incompatibility(campaign); err != nil {
		return err
	}
	return nil
}

// AdmitDeadline reports whether a campaign can meet a deadline, and the earliest deadline that it can meet. The result
// is unknown on a follower.
func (c *Coordinator) AdmitDeadline(
	campaign *loop.Campaign, deadline time.Time,
) (keeps leader.DeadlineState, possible time.Time) {
	c.ifLeading(func(l *leader.Leader, s *state.State, now time.Time) {
		keeps, possible = l.AdmitDeadline(s, campaign, deadline, now)
	})
	return keeps, possible
}
