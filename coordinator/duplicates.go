package coordinator

import (
	"context"
	"errors"
	"fmt"
	"iter"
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
	index := c.t.runIndex(ctx, c.name, &c.memoryRuns)
	if pass.IsProbe {
		index.Store = &leader.MemoryRuns{}
	}

	deduplicator := leader.NewDeduplicator(pass, index)
	err := deduplicator.Check(func(q loop.FingerprintQuery) iter.Seq2[loop.Fingerprinted, error] {
		return c.t.options.View.Fingerprints(ctx, q)
	})
	if err != nil {
		return fmt.Errorf("check %s for duplicates: %w", c.name, err)
	}

	if pass.IsProbe {
		if pause := deduplicator.Pause(); pause != nil {
			c.t.log.Warn("pausing a campaign: most of its samples are copies", "campaign", c.name, "why", pause.Reason)
			_, err = c.t.node.Propose(ctx, state.Command{SteerCampaign: pause})
		}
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

		deduplicator.Recorded(event)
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
		"truncated_searches", stats.Truncated, "index_rebuilt", stats.Rebuilt,
		"took", time.Since(began).Round(time.Millisecond))
	return nil
}

// isCommitted reports whether a sample is committed and not withdrawn, so that delivering it again would be redundant.
func isCommitted(s *state.State, campaign string, name loop.Name) bool {
	return s.Classify(campaign, name) == state.JudgedDuplicate
}

// rejectDuplicates completes a command with the duplicates' rows and verdicts, and proposes it. A compaction or
// a revoke makes the command stale; the rows are then looked up again, without repeating the pass. So B may be
// rejected as a copy of A, although A was withdrawn during the pass. The result is the same as if A had been withdrawn
// just after it.
func (c *campaignRunner) rejectDuplicates(
	ctx context.Context, space string, command *state.Deduplicate, duplicates []leader.Duplicate,
) (state.Deduplicated, error) {
	node := c.t.node
	for {
		// Leave out the duplicates that were withdrawn meanwhile.
		var sequence uint64
		node.View(func(s *state.State) {
			campaign, _ := s.Campaign(c.name)
			sequence = s.Sequence()
			command.LastRevoke = campaign.LastRevoke
			duplicates = slices.DeleteFunc(duplicates, func(d leader.Duplicate) bool {
				return !isCommitted(s, c.name, d.Name)
			})
		})

		event, err := node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
			attempt := *command
			err := c.addRowsAndVerdicts(ctx, epoch, space, &attempt, duplicates)
			return state.Command{Deduplicate: &attempt}, err
		})
		if err == nil {
			return event.(state.Deduplicated), nil
		}

		// Retry only if rows may have moved, or samples were revoked since the command was made. A command without
		// duplicates names no rows, and rows move only when the sequence advances.
		var campaign state.Campaign
		node.View(func(s *state.State) { campaign, _ = s.Campaign(c.name) })
		rowsMoved := errors.Is(err, replica.ErrStale) && len(duplicates) > 0 && node.Sequence() != sequence
		revoked := campaign.LastRevoke != command.LastRevoke
		worthRetrying := rowsMoved || revoked
		if ctx.Err() != nil || !worthRetrying {
			return state.Deduplicated{}, err
		}
	}
}

// addRowsAndVerdicts looks up the part and row of each duplicate, writes a part with a rejecting verdict for each, and
// puts both into the command.
func (c *campaignRunner) addRowsAndVerdicts(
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

	command.Samples = make([]state.RevokedSample, len(names))
	for i, name := range names {
		row, ok := rows[name]
		if !ok {
			return fmt.Errorf("sample %s is no longer committed", name.Key())
		}
		command.Samples[i] = state.RevokedSample{Campaign: c.name, Name: name, Reference: row.Reference, Row: row.Row}
	}

	// A part has the columns of one version of the space.
	definition, err := c.t.coordinator.definition(c.name, names[len(names)-1].Round)
	if err != nil {
		return err
	}
	scenarios, err := c.t.coordinator.drawScenarios(c.name, definition.Space.Version, names)
	if err != nil {
		return err
	}

	verdicts := make([]loop.VerdictRow, len(names))
	for i, name := range names {
		row := rows[name]
		verdicts[i] = loop.VerdictRow{
			Campaign:  c.name,
			Name:      name,
			Worker:    row.Worker,
			Generator: row.Generator,
			Millis:    row.Millis,
			Gate:      loop.DuplicatesGate,
			Reason:    duplicates[i].Reason(),
			Scenario:  scenarios[i],
			Scores:    []loop.Score{{Name: loop.DuplicatesGate + ".distance", Value: float64(duplicates[i].Distance)}},
		}
	}

	part, err := c.t.options.Parts.WriteVerdicts(ctx, epoch, &definition.Space, verdicts)
	command.Verdicts = &part
	return err
}
