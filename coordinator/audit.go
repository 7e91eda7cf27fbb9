package coordinator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"hone/coordinator/state"
	"hone/dataset/media/quality/membership"
	"hone/loop"
)

// A membership-inference audit attacks a dataset version before it is published: it tries to tell from the samples
// which protected records the generator was trained on. If the best attack's true-positive rate may exceed the
// campaign's bound, the version is withheld.

// Auditor starts the membership-inference audits of dataset versions (C31). Package gate's Stage implements it.
type Auditor interface {
	// NewAudit returns nil if the gates have no audit.
	NewAudit(ctx context.Context, space *loop.Space, gates []string, gating *loop.Gating) (loop.Auditing, error)
}

// Packs reads committed samples. Package lake implements it.
type Packs interface {
	ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error)
}

// auditInputs identifies everything that an audit depends on besides its rounds.
type auditInputs struct {
	gateChanges int    // grows with each change of the campaign's gates
	lastRevoke  uint64 // changes when a committed sample is withdrawn
}

func auditInputsOf(c *state.Campaign) auditInputs { return auditInputs{c.GateChanges, c.LastRevoke} }

// auditProgress is an audit that has read the rounds from firstRound up to, but not including, nextRound. A training
// version includes the earlier ones, so its audit continues the previous one.
type auditProgress struct {
	loop.Auditing
	inputs                auditInputs
	firstRound, nextRound int
}

// auditResult is the result of an audit, with the number of samples that the version had.
type auditResult struct {
	loop.Audit
	inputs  auditInputs
	samples uint64
}

// audit audits the selected version, or returns nil if the campaign has no audit. It runs in the campaign's own
// goroutine and holds no lock, so it does not delay other campaigns.
func (c *campaignRunner) audit(ctx context.Context, selection loop.Selection) (*auditResult, error) {
	options := c.t.options
	began := time.Now()
	if options.Auditor == nil {
		return nil, nil //nolint:nilnil // there is nothing to audit
	}

	var campaign state.Campaign
	var space state.SpaceVersion
	var gates []string
	var gating *loop.Gating
	options.Node.View(func(s *state.State) {
		campaign, _ = s.Campaign(c.name)
		if campaign.Campaign == nil {
			return
		}
		space = s.CampaignSpace(&campaign)
		gates, _ = s.Gates(c.name)
		gating = s.Gating(c.name)
		selection.AtLeast = s.Sequence() // the view must have caught up with this state
	})

	if campaign.Campaign == nil {
		return nil, loop.NotFound("campaign", "campaign %q was deleted", c.name)
	}

	inputs := auditInputsOf(&campaign)
	progress := c.takeResumableAudit(selection, inputs)
	if progress == nil {
		auditing, err := options.Auditor.NewAudit(ctx, space.Space, gates, gating)
		if gatesHaveNoAudit := auditing == nil; err != nil || gatesHaveNoAudit {
			return nil, err
		}
		progress = &auditProgress{auditing, inputs, selection.FirstRound, selection.FirstRound}
	}

	snapshot, err := options.Node.Snapshot()
	if err != nil {
		return nil, err
	}

	samples := state.Count(snapshot.Select(c.name, selection.Domain, selection.FirstRound, selection.LastRound))

	// An audit reads a limited number of samples. Beyond that limit it takes them at equal intervals. The interval
	// changes with each version, so the samples that the previous audit took cannot be reused.
	toRead := min(samples, progress.Limit())
	hasReadRounds := progress.nextRound > progress.firstRound
	if toRead < samples && hasReadRounds {
		progress.nextRound = progress.firstRound
		progress.Auditing, err = options.Auditor.NewAudit(ctx, space.Space, gates, gating)
		if err != nil {
			return nil, err
		}
	}

	take := evenlySpaced(samples, toRead)
	for ; progress.nextRound <= selection.LastRound; progress.nextRound++ {
		round := selection
		round.FirstRound = progress.nextRound
		round.LastRound = progress.nextRound
		if err := progress.Add(ctx, c.t.coordinator.readSamples(ctx, round, take)); err != nil {
			return nil, err
		}
	}

	result := &auditResult{progress.Result(), inputs, samples}
	if result.Samples != toRead {
		return nil, fmt.Errorf("read %d samples instead of %d: %w", result.Samples, toRead, errAuditStale)
	}

	// Only an audit that has read every sample can be continued by the next version's.
	if toRead == samples {
		c.audits[selection.Domain] = progress
	}
	c.t.log.Info("audited", "campaign", c.name, "split", selection.Domain.String(),
		"round", selection.LastRound, "result", result.Describe(samples),
		"took", time.Since(began).Round(time.Millisecond))
	return result, nil
}

// takeResumableAudit returns the split's previous audit if it has the same inputs and has read a prefix of the selected
// rounds, or else nil. It removes the audit from c.audits, because an error would leave it invalid.
func (c *campaignRunner) takeResumableAudit(selection loop.Selection, inputs auditInputs) *auditProgress {
	p := c.audits[selection.Domain]
	delete(c.audits, selection.Domain)
	if p == nil || p.inputs != inputs || p.firstRound != selection.FirstRound || p.nextRound > selection.LastRound+1 {
		return nil
	}
	return p
}

// errAuditStale means that an audit no longer describes its version, and must be repeated.
var errAuditStale = errors.New("the samples or gates changed during the audit")

// readSamples yields the bytes of the selected samples that take accepts. It lists their addresses first, at 32 bytes
// each, because a long read of the view would delay its writer.
func (c *Coordinator) readSamples(
	ctx context.Context, selection loop.Selection, take func(loop.Name) bool,
) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		var addresses []loop.Address
		for sample, err := range c.options.View.Committed(ctx, selection) {
			if err != nil {
				yield(nil, err)
				return
			}
			if !take(sample.Row.Name) {
				continue
			}

			address := sample.Address
			if n := len(addresses); n > 0 && addresses[n-1].Key == address.Key {
				address.Key = addresses[n-1].Key // the samples of a pack share one string, to save memory
			}
			addresses = append(addresses, address)
		}

		for _, address := range addresses {
			b, err := c.options.Packs.ReadRange(ctx, address.Key, address.Offset, address.Length)
			if !yield(b, err) || err != nil {
				return
			}
		}
	}
}

// checkCurrent returns an error unless the audit still describes a campaign's version with that many samples.
func (a *auditResult) checkCurrent(campaign *state.Campaign, samples uint64) error {
	if a.inputs != auditInputsOf(campaign) || a.samples != samples {
		return errAuditStale
	}
	return nil
}

// withhold pauses the campaign instead of publishing a version whose audit exceeds its bound.
func (c *campaignRunner) withhold(ctx context.Context, version string, a *auditResult) error {
	var campaign state.Campaign
	c.t.node.View(func(s *state.State) { campaign, _ = s.Campaign(c.name) })
	if a.inputs != auditInputsOf(&campaign) {
		return errAuditStale
	}

	remedy := "The generator reproduces its training records: retrain it, and start a new campaign"
	mayBeGuessing := a.Lower <= membership.FalsePositives // Lower bounds the attack's true-positive rate
	exploitsRejectedCopies := a.Attack == membership.Hole
	switch {
	case mayBeGuessing:
		remedy = "The audit can neither show nor exclude a leak: use more protected and holdout records"
	case exploitsRejectedCopies:
		remedy = "The rejected copies leave gaps that reveal the records: start a new campaign with a lower false_rejections or fewer samples"
	}

	reason := fmt.Sprintf(
		"%s is not published, because its membership audit exceeds the bound: %s. %s; or raise max_tpr of gate privacy",
		version, a.Describe(a.samples), remedy)
	command := state.SteerCampaign{
		Campaign: c.name,
		To:       state.Paused,
		Author:   state.SystemAuthor,
		Reason:   reason,
		Version:  campaign.Steered.Version(),
		Withhold: true,
	}
	if _, err := c.t.node.Propose(ctx, state.Command{SteerCampaign: &command}); err != nil {
		return fmt.Errorf("withhold %s: %w", version, err)
	}

	c.t.log.Warn("campaign paused", "campaign", c.name, "why", reason)
	return nil
}

// evenlySpaced returns a filter that passes limit of total names: one each time that an accumulator overflows.
func evenlySpaced(total, limit uint64) func(loop.Name) bool {
	accumulator := uint64(0)
	return func(loop.Name) bool {
		accumulator += min(total, limit)
		if accumulator < total {
			return false
		}
		accumulator -= total
		return true
	}
}
