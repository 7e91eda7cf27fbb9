package coordinator

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// runCampaigns runs one goroutine per campaign, so that a campaign that waits for its evidence does not block others.
func (t *term) runCampaigns(ctx context.Context) error {
	watch, stopWatch := startWatch(t.node)
	defer stopWatch()

	group, ctx := errgroup.WithContext(ctx)
	runners := make(map[string]*campaignRunner)

	// notify wakes a campaign's runner, and starts it first if the campaign is new.
	notify := func(name string) {
		c := runners[name]
		if c == nil {
			c = &campaignRunner{
				t:          t,
				name:       name,
				reconciler: t.leader.NewReconciler(name),
				changed:    make(chan struct{}, 1),
				audits:     map[sample.Domain]*auditProgress{},
			}
			runners[name] = c
			group.Go(func() error { return c.run(ctx) })
		}
		wait.Signal(c.changed)
	}

	// The watch has started already, so a campaign is either in this list or reported by the watch.
	var names []string
	t.node.View(func(s *state.State) {
		for _, c := range s.Campaigns() {
			names = append(names, c.Campaign.Name)
		}
	})

	for _, name := range names {
		notify(name)
	}

	for wait.For(ctx, watch.wake) {
		touched := watch.take()
		for name := range touched.Campaigns {
			notify(name)
		}

		if touched.All {
			for _, c := range runners {
				wait.Signal(c.changed)
			}
		}
	}
	return errors.Join(context.Cause(ctx), group.Wait())
}

// campaignRunner executes a campaign's steps in sequence, as the leader decides them.
type campaignRunner struct {
	t          *term
	name       string
	reconciler *leader.Reconciler
	// changed is signalled when the campaign or a model has changed.
	changed chan struct{}
	// audits holds this term's latest privacy audit of the training and of the evaluation set (C31).
	audits map[sample.Domain]*auditProgress
	// memoryRuns holds the index of the campaign's fingerprints, if the lake cannot.
	memoryRuns leader.MemoryRuns
	retired    leader.RetiredSamples
	// reviseAfter is the earliest start of the next revised version: one that is published again, with replacements
	// for its withdrawn samples.
	reviseAfter time.Time
	// waitUntil is the latest step's [leader.Step.Until].
	waitUntil time.Time
	// offeredAt is when a worker last had the version that the campaign tries, if it is the trial of a release.
	offeredAt time.Time
}

// retryAfter is the initial backoff after a failed step; it doubles up to maxRetryAfter.
const (
	retryAfter    = time.Second
	maxRetryAfter = 30 * time.Second
)

// run executes steps until ctx ends. A failed step is retried after a backoff, which no change of the campaign
// shortens.
func (c *campaignRunner) run(ctx context.Context) error {
	backoff := retryAfter
	for {
		action, err := c.advance(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		// Choose what to wait for before the next step. A nil channel never fires.
		var timer <-chan time.Time
		changed := c.changed
		if errors.Is(err, replica.ErrStale) && backoff == retryAfter { // a user has changed the campaign during the step
			backoff *= 2
			continue
		}
		if err != nil {
			c.t.withLeader(func(l *leader.Leader, _ *state.State, now time.Time) { l.StepFailed(c.name, err, now) })
			timer = time.After(backoff)
			changed = nil
			backoff = min(2*backoff, maxRetryAfter)
		} else {
			backoff = retryAfter
			c.t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.StepSucceeded(c.name) })
			switch action {
			case leader.Wait:
				if !c.waitUntil.IsZero() {
					timer = time.After(time.Until(c.waitUntil))
				}
			case leader.WaitBriefly:
				timer = time.After(pollEvery)
			default: // a step was executed, so the next may be due at once
				continue
			}
		}

		select {
		case <-changed:
		case <-timer:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// pollEvery is the polling interval for a campaign that waits for an event outside the log.
const pollEvery = time.Second / 4

// advance executes the campaign's next step, and returns its action.
func (c *campaignRunner) advance(ctx context.Context) (leader.Action, error) {
	var step leader.Step
	computeStep := func(models *leader.Models) {
		c.t.withLeader(func(l *leader.Leader, s *state.State, current time.Time) {
			step = c.reconciler.Next(s, models, current)
			l.StepStarted(c.name, step.Action, current)
		})
	}

	// Looking up the models queries the view, so it is done only when the reconciler asks for them.
	computeStep(nil)
	if step.Action == leader.FindModels {
		models, err := c.t.coordinator.Models(ctx, c.name)
		if err != nil {
			return step.Action, err
		}
		computeStep(&models)
	}
	c.waitUntil = step.Until

	switch step.Action {
	case leader.CheckStop:
		return step.Action, c.checkStopping(ctx, step.StopCheck)
	case leader.Deduplicate:
		return step.Action, c.deduplicate(ctx, step.DedupPass)
	case leader.Publish:
		// No version may have samples of a withdrawn asset. If some had to be revoked, the step is outdated.
		if found, err := c.revokeLate(ctx, &step.Campaign); found || err != nil {
			return step.Action, err
		}
		action, err := c.publishStep(ctx, &step)
		if err == nil { // a trial runs while the model trains
			_, err = c.tryReleases(ctx, &step.Campaign)
		}
		return action, err
	case leader.Open, leader.Propose:
		// A move to a newer version of the space outdates the step too.
		if moved, err := c.t.adoptLatestSpace(ctx, &step.Campaign); moved || err != nil {
			return step.Action, err
		}
		if mustWait, err := c.tryReleases(ctx, &step.Campaign); mustWait || err != nil {
			return leader.WaitBriefly, err
		}
		if step.Action == leader.Open {
			return step.Action, c.t.openRound(ctx, &step.Campaign, step.Round)
		}
		return step.Action, c.t.propose(ctx, &step.Campaign, step.Round, step.Proposal)
	case leader.GiveUp:
		event, err := c.t.node.Propose(ctx, state.Command{GiveUp: step.GiveUp})
		if err != nil {
			return step.Action, fmt.Errorf("give up the open indices of %s: %w", c.name, err)
		}
		c.t.log.Info("campaign ended", "campaign", c.name, "why", cmp.Or(step.GiveUp.Reason, "closed"),
			"given_up", event.(state.GivenUp).Indices)
	default: // Wait or WaitBriefly
		current := step.Campaign.State
		if current == state.Running && leader.IsReleaseTrial(&step.Campaign) {
			return step.Action, c.closeAbandonedTrial(ctx, &step.Campaign)
		}
		hasEnded := current == state.Done || current == state.DoneShort || current == state.Closed
		if hasEnded {
			clear(c.audits) // an audit keeps the records that it attacks in memory
		}
	}

	return step.Action, nil
}

// checkStopping resizes a campaign if a stopping condition holds or its budget covers a different number of samples.
func (c *campaignRunner) checkStopping(ctx context.Context, check *leader.StopCheck) error {
	evidence, _, err := c.t.options.View.Evidence(ctx, check.Query)
	if err != nil {
		return fmt.Errorf("read the evidence for the stopping conditions of %s: %w", c.name, err)
	}

	resize := check.Evaluate(&evidence)
	if resize == nil {
		return nil
	}
	if _, err := c.t.node.Propose(ctx, state.Command{ExtendCampaign: resize}); err != nil {
		return fmt.Errorf("resize %s (%s): %w", c.name, resize.Reason, err)
	}

	c.t.log.Info("campaign resized", "campaign", c.name,
		"samples", resize.Samples, "rounds", resize.Rounds, "why", resize.Reason)
	return nil
}

// openRound decides the next round and opens it.
func (t *term) openRound(ctx context.Context, campaign *state.Campaign, previous *state.Round) error {
	c := campaign.Campaign
	number := campaign.Round + 1
	var command *state.OpenRound
	_, err := t.node.ProposePut(ctx, func(epoch uint64) (_ state.Command, err error) {
		command, err = t.decide(ctx, campaign, previous, decisionOptions{epoch: epoch})
		if err != nil {
			err = fmt.Errorf("decide: %w", err)
		}
		fault.Point("open-decided")
		return state.Command{OpenRound: command}, err
	})
	if err != nil {
		return fmt.Errorf("open round %d of %s: %w", number, c.Name, err)
	}

	t.log.Info("round opened", "campaign", c.Name, "round", number,
		"boosts", countBoosts(&command.Round), "evidence_rows", command.Round.EvidenceRows)
	return nil
}

// decisionOptions holds the inputs of a decision that are not in state.
type decisionOptions struct {
	// pins and bans are a user's overrides for this round only.
	pins, bans []space.Override
	// epoch is the lake epoch under which the evidence is stored, which opening the round requires; 0 for a dry run.
	epoch uint64
	// simulated, if set, decides instead of the campaign's policies.
	simulated *decide.Policy
}

// decide decides the round after previous, which is nil for the first round, and returns the command that opens it.
func (t *term) decide(
	ctx context.Context, campaign *state.Campaign, previous *state.Round, options decisionOptions,
) (*state.OpenRound, error) {
	d, evidence, err := t.decisionInputs(ctx, campaign, previous, options)
	if err != nil {
		return nil, err
	}

	if campaign.From != nil && previous == nil {
		var rounds leader.Repetition
		t.node.View(func(s *state.State) { rounds = leader.RepetitionOf(s, *campaign.From) })
		round, err := rounds.Decide(d.Space, d.Arms.Stable, d.Budget, campaign.Campaign)
		if err != nil {
			return nil, err
		}
		d.SetRound(round)
		return d.Open, nil
	}

	// Store the evidence in the lake, so that the decision can be replayed.
	dryRun := options.epoch == 0
	var digest loop.Digest
	var upload errgroup.Group
	if evidence != nil && !dryRun {
		encoded := evidence.Encode()
		digest = sha256.Sum256(encoded)
		upload.Go(func() error { // concurrently with the decision
			object, err := t.options.Parts.PutEvidence(ctx, options.epoch, int64(evidence.Len()), encoded)
			d.Open.EvidenceKey = object.Key
			return err
		})
	}

	// The decision uses half of the CPUs, which leaves the others for deliveries.
	parallel := lists.ParallelFor(max(1, runtime.GOMAXPROCS(0)/2))
	round, err := d.Arms.DecideEncoded(parallel, d.Space, d.Last, evidence, digest, d.Budget, campaign.Campaign.Seed)
	if err := cmp.Or(upload.Wait(), err); err != nil {
		return nil, err
	}

	d.SetRound(round)
	return d.Open, nil
}

// countBoosts counts the components of a round that boost a slice with extra training samples.
func countBoosts(r *loop.Round) (n int) {
	for _, c := range r.Components {
		if c.Domain == sample.Train && c.Over == space.OverBase && len(c.Slice) > 0 {
			n++
		}
	}
	return n
}
