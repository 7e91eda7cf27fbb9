package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// deduplicate performs one pass over a campaign's unchecked samples, and records its result (C28). It runs in the
// campaign's own goroutine and holds no lock, so it does not delay other campaigns.
func (c *campaignRunner) deduplicate(ctx context.Context, pass *leader.DedupPass) error {
	began := time.Now()
	deduplicator := &c.duplicates
	// The deduplicator has an in-memory index of the fingerprints of the samples that earlier passes kept, which a new
	// term must rebuild. Each unchecked sample is then looked up in it.
	//
	// Classify says how a delivery of a name would be judged, so JudgedDuplicate means that it is still committed.
	rebuild := deduplicator.Begin(pass, func(name loop.Name) (withdrawn bool) {
		c.t.node.View(func(s *state.State) { withdrawn = s.Classify(c.name, name) != state.JudgedDuplicate })
		return withdrawn
	})
	if rebuild {
		if err := c.eachFingerprint(ctx, pass.Kept, deduplicator.Keep); err != nil {
			return err
		}
	}

	if err := c.eachFingerprint(ctx, pass.Unchecked, deduplicator.Check); err != nil {
		return err
	}

	// Record the duplicates, in as many commands as they need.
	for more := true; more; {
		fault.Point("duplicates-found")
		command, duplicates := deduplicator.Next(maxPartRows)
		event, err := c.rejectDuplicates(ctx, pass.Unchecked.Space, &command, duplicates)
		if err != nil {
			return fmt.Errorf("reject the duplicates of %s: %w", c.name, err)
		}

		deduplicator.Recorded(&command, event)
		if event.Halted {
			c.t.log.Warn("campaign paused: most of its samples are duplicates", "campaign", c.name, "why", command.Halt,
				"remedy", "fix the generator or change the gates, then run hone campaign resume "+c.name)
		}
		more = command.More
	}

	stats := deduplicator.Stats()
	if stats.OlderTexts > 0 {
		c.t.log.Warn("near duplicates of texts that duplicates@1 accepted may be missed, because this release hashes long texts and several files differently",
			"campaign", c.name, "older_samples", stats.OlderTexts, "remedy",
			"start a new campaign, or check an export with hone gate test --gates duplicates")
	}
	c.t.log.Info("checked for duplicates", "campaign", c.name, "samples", stats.Checked, "duplicates", stats.Duplicates,
		"truncated_searches", stats.Truncated, "index_rebuilt", rebuild,
		"took", time.Since(began).Round(time.Millisecond))
	return nil
}

// eachFingerprint calls visit for each sample that the query selects from the view, until an error or the end of ctx.
func (c *campaignRunner) eachFingerprint(
	ctx context.Context, q loop.FingerprintQuery, visit func(loop.Fingerprinted) error,
) error {
	for sample, err := range c.t.options.View.Fingerprints(ctx, q) {
		if err == nil {
			err = errors.Join(ctx.Err(), visit(sample))
		}
		if err != nil {
			return fmt.Errorf("check %s for duplicates: %w", c.name, err)
		}
	}
	return nil
}

// rejectDuplicates completes a command with the duplicates' rows and verdicts, and proposes it. A compaction or
// a revoke makes the command stale; the rows are then looked up again, without repeating the pass. So a sample that is
// withdrawn during the pass may still have matched another, as if it had been withdrawn just afterwards.
func (c *campaignRunner) rejectDuplicates(
	ctx context.Context, space string, command *state.Deduplicate, duplicates []leader.Duplicate,
) (state.Deduplicated, error) {
	node := c.t.node
	for {
		// Leave out the duplicates that were withdrawn meanwhile. A name that is still committed classifies as
		// JudgedDuplicate, because another delivery of it would be one.
		var sequence uint64
		node.View(func(s *state.State) {
			campaign, _ := s.Campaign(c.name)
			sequence = s.Sequence()
			command.LastRevoke = campaign.LastRevoke
			duplicates = slices.DeleteFunc(duplicates, func(d leader.Duplicate) bool {
				return s.Classify(c.name, d.Name) != state.JudgedDuplicate
			})
		})

		event, err := node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
			attempt := *command
			err := c.locateRows(ctx, epoch, space, &attempt, duplicates)
			return state.Command{Deduplicate: &attempt}, err
		})
		if err == nil {
			return event.(state.Deduplicated), nil
		}

		// Retry only if rows may have moved, or samples were revoked since the command was made.
		var campaign state.Campaign
		node.View(func(s *state.State) { campaign, _ = s.Campaign(c.name) })
		rowsMoved := errors.Is(err, replica.ErrStale) && len(duplicates) > 0 && node.Sequence() != sequence
		revoked := campaign.LastRevoke != command.LastRevoke
		if ctx.Err() != nil || (!rowsMoved && !revoked) {
			return state.Deduplicated{}, err
		}
	}
}

// locateRows looks up the part and row of each duplicate, writes a part with a rejecting verdict for each, and puts
// both into the command.
func (c *campaignRunner) locateRows(
	ctx context.Context, epoch uint64, space string, command *state.Deduplicate, duplicates []leader.Duplicate,
) error {
	if len(duplicates) == 0 {
		return nil
	}

	names := lists.Map(duplicates, func(d leader.Duplicate) loop.Name { return d.Name })
	rows, err := c.t.options.View.SamplesByName(ctx, space, c.name, names, c.t.node.Sequence())
	if err != nil {
		return err
	}

	// A verdict's row needs the sample's scenario, which is drawn again. The names are grouped by round, so one sampler
	// serves until the round changes.
	var definition loop.Definition
	var sampler *loop.Sampler
	command.Samples = make([]state.RevokedSample, len(names))
	verdicts := make([]loop.VerdictRow, len(names))
	for i, name := range names {
		row, ok := rows[name]
		if !ok {
			return fmt.Errorf("sample %s is no longer committed", name.Key())
		}

		if i == 0 || name.Round != names[i-1].Round {
			definition, err = c.t.coordinator.definition(c.name, name.Round)
			if err != nil {
				return err
			}
			sampler, err = loop.NewSampler(&definition.Space, &definition.Round)
			if err != nil {
				return err
			}
		}

		scenario, err := sampler.Scenario(name.Domain, name.Component, name.Index)
		if err != nil {
			return err
		}

		command.Samples[i] = state.RevokedSample{Campaign: c.name, Name: name, Reference: row.Reference, Row: row.Row}
		verdicts[i] = loop.VerdictRow{
			Campaign:  c.name,
			Name:      name,
			Worker:    row.Worker,
			Generator: row.Generator,
			Millis:    row.Millis,
			Gate:      loop.DuplicatesGate,
			Reason:    duplicates[i].Reason(),
			Scenario:  scenario,
			Scores:    []loop.Score{{Name: loop.DuplicatesGate + ".distance", Value: float64(duplicates[i].Distance)}},
		}
	}

	part, err := c.t.options.Parts.WriteVerdicts(ctx, epoch, &definition.Space, verdicts)
	command.Verdicts = &part
	return err
}
