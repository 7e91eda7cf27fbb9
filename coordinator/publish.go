package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/publishing"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
)

// publishStep executes a step that publishes, and returns the action that decides when the next step begins.
func (c *campaignRunner) publishStep(ctx context.Context, step *leader.Step) (leader.Action, error) {
	began := time.Now()

	// A step publishes either the latest round's own version, or a revision: an earlier version again, with replacements
	// for its withdrawn samples. The first is announced to AwaitPublishing. A revision instead waits for the pause
	// after the last one.
	if step.Revises == 0 {
		done := make(chan struct{})
		c.t.publishing.Store(c.name, done)
		defer close(done)
	} else if began.Before(c.reviseAfter) {
		return leader.WaitBriefly, nil
	}

	err := c.publish(ctx, &step.Campaign, step.Domain, step.Revises)
	if step.Revises != 0 {
		c.reviseAfter = time.Now().Add(revisionPause * (time.Since(began) + c.deferredHashTime(step.Domain)))
	}

	// The step is superseded if samples were revoked since it was decided, or now await the check for duplicates.
	var superseded bool
	c.t.node.View(func(s *state.State) {
		current, _ := s.Campaign(c.name)
		superseded = current.LastRevoke != step.Campaign.LastRevoke || s.Deduplication(c.name).Due()
	})
	if superseded { // a concurrent change is not a failure, and needs no backoff
		err = nil
	}
	return leader.Publish, err
}

// revisionPause is the pause after a revised version, as a multiple of the time that it took. The rejections during the
// pause share the next version, so that a long review takes at most a fifth of a core. The time
// includes a deferred digest, because a list of the versions asks for them all.
const revisionPause = 4

// deferredHashTime estimates how long the digest of the latest revised version will take, if it has none yet.
func (c *campaignRunner) deferredHashTime(domain sample.Domain) time.Duration {
	set := c.name
	if domain == sample.Evaluation {
		set = loop.EvaluationSet(c.name)
	}

	var latest state.DatasetVersion
	c.t.node.View(func(s *state.State) { latest, _ = s.Dataset(state.RevisedSet(set), 0) })
	if !latest.AwaitsDigest() {
		return 0
	}
	return time.Duration(latest.Samples) * publishing.HashTimePerRow
}

// maxVerdictDelay bounds the wait of AwaitPublishing, well below the timeouts of clients.
const maxVerdictDelay = time.Minute

// AwaitPublishing waits while a version of the campaign's latest round is being written. A reviewer's rejection waits
// for that, because it would make the version stale (C32).
func (c *Coordinator) AwaitPublishing(ctx context.Context, campaign string) {
	t, err := c.currentTerm()
	if err != nil {
		return
	}

	if done, ok := t.publishing.Load(campaign); ok {
		select {
		case <-done.(chan struct{}):
		case <-time.After(maxVerdictDelay):
		case <-ctx.Done():
		}
	}
}

// publish makes the latest round's dataset version of a domain (C26). A training version is cumulative, from the round
// that the state's DatasetStart gives; an evaluation version has only this round's samples. If revises is not 0, it
// publishes that round's version again, with the replacements of its withdrawn samples (C13). A version whose privacy
// audit exceeds its bound is withheld instead (C31).
func (c *campaignRunner) publish(ctx context.Context, campaign *state.Campaign, domain sample.Domain, revises int) error {
	t := c.t
	name := campaign.Campaign.Name
	round := cmp.Or(revises, campaign.Round)
	selection := loop.Selection{Space: campaign.Campaign.Space, Campaign: name, Domain: domain, LastRound: round}
	t.node.View(func(s *state.State) { selection.FirstRound = s.DatasetStart(name, round) })

	set := name // the dataset
	if domain == sample.Evaluation {
		set = loop.EvaluationSet(name)
		selection.FirstRound = round
	}

	version := humanize.Versioned(set, round)
	if revises != 0 {
		version = "the revision of " + version
	}
	audit, err := c.audit(ctx, selection)
	if err != nil {
		return fmt.Errorf("audit %s: %w", version, err)
	}
	if audit != nil && audit.Exceeded() {
		return c.withhold(ctx, version, audit)
	}

	// The selection, the manifest and the command all derive from one snapshot of the state.
	var command state.Publish
	_, err = t.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
		command = state.Publish{Name: set, Version: round, Campaign: name}
		if revises != 0 {
			command.Name = state.RevisedSet(set)
			command.Revises = revises
			command.Reason = fmt.Sprintf("%s@%d with replacements for its withdrawn samples", set, revises)
		}

		snapshot, err := t.node.Snapshot()
		if err != nil {
			return state.Command{}, err
		}

		// A round's own version has the round's number. Revisions are numbered consecutively, in a dataset of their own.
		command.ExpectedLatest = snapshot.LastVersion(command.Name)
		if revises != 0 {
			command.Version = command.ExpectedLatest + 1
		}

		command.Sequence = snapshot.Sequence()
		command.Selection = snapshot.Select(name, domain, selection.FirstRound, selection.LastRound)
		var current state.Campaign // no older than the snapshot
		var unchecked bool
		var withoutRetired func([]state.Selected) ([]state.Selected, error)
		t.node.View(func(s *state.State) {
			current, _ = s.Campaign(name)
			withoutRetired = c.retired.Filter(s, name, round)
			unchecked = s.Deduplication(name).Due()
		})

		// Publish nothing if samples now await the check for duplicates, or were revoked since the step was decided.
		if unchecked || current.LastRevoke != campaign.LastRevoke {
			return state.Command{}, errSuperseded
		}

		// Checked states that the selection has passed the check for duplicates. That keeps the command valid if pending
		// replacements are committed before it is applied.
		command.Checked = campaign.Total.Pending > 0
		if audit != nil {
			if err := audit.checkCurrent(&current, state.Count(command.Selection)); err != nil {
				return state.Command{}, err
			}
			command.Audit = &audit.Audit
		}

		command.Selection, err = withoutRetired(command.Selection)
		if err != nil {
			return state.Command{}, err
		}

		ignoreProgress := func(int64, int64) {}
		err = t.coordinator.publisher.WriteManifest(ctx, snapshot, epoch, selection.Space, &command, ignoreProgress)
		fault.Point("publish-written")
		snapshot.ShareSelection(&command)
		return state.Command{Publish: &command}, err
	})
	if err != nil {
		return fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
	}

	t.log.Info("published", "dataset", humanize.Versioned(command.Name, command.Version),
		"samples", command.Manifest.Rows)
	return nil
}

var errSuperseded = errors.New("samples were withdrawn or replaced meanwhile")
