package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
)

// An asset is an input file that a space draws for its samples. A user may withdraw assets, and with them the samples
// that contain them. This file revokes those samples, which reopens their indices (C37).

// AssetSamples finds the samples of assets. Package analytics implements it.
type AssetSamples interface {
	// SamplesContaining returns the first limit committed samples that contain any of the assets, and their total
	// number. An empty campaign stands for all campaigns. It first waits until the view has reached sequence atLeast.
	SamplesContaining(ctx context.Context, assets []loop.Digest, campaign string, limit int, atLeast uint64) ([]loop.KeptSample, int64, error)
}

// maxRevokedPerCommand bounds the samples of one command.
const maxRevokedPerCommand = 4096

// maxFruitlessRetries is how often in a row RevokeContaining tries again after a command that revoked nothing.
const maxFruitlessRetries = 3

// RevokeContaining revokes the committed samples that contain a withdrawal's assets, of one campaign or, if that is
// empty, of all (C37). It calls onRevoked with the samples of every command and its result. It revokes in batches until
// the view lists no more, and fails after four attempts in a row that revoke nothing.
func (c *Coordinator) RevokeContaining(
	ctx context.Context, w *loop.AssetWithdrawal, campaign string, onRevoked func([]loop.KeptSample, state.Revoked),
) error {
	staleRetries := 0
	for {
		samples, _, err := c.options.Assets.SamplesContaining(ctx,
			w.Digests, campaign, maxRevokedPerCommand, c.node.Sequence())
		if err != nil || len(samples) == 0 {
			return err
		}

		reason := cmp.Or(w.Reason, "it contains a withdrawn asset")
		command := state.Revoke{Author: w.Author, Reason: reason, Revise: true}
		for _, sample := range samples {
			command.Samples = append(command.Samples, state.NewRevokedSample(&sample))
		}

		event, err := c.node.Propose(ctx, state.Command{Revoke: &command})
		revoked, _ := event.(state.Revoked)
		switch {
		case err == nil && len(revoked.Reopened) > 0:
			staleRetries = 0
			onRevoked(samples, revoked)
		case err != nil && !errors.Is(err, replica.ErrStale):
			return err
		case staleRetries == maxFruitlessRetries:
			return fmt.Errorf("the samples of the assets keep changing: %w", errors.Join(loop.ErrUnavailable, err))
		default: // parts were merged, or another request revoked the samples
			staleRetries++
		}
	}
}

// revokeLate revokes a campaign's samples that were committed after their asset was withdrawn together with its
// samples, or that a failed leader did not get to revoke. It reports whether there were any. A version is published
// only after revokeLate has found none (C37).
func (c *campaignRunner) revokeLate(ctx context.Context, campaign *state.Campaign) (found bool, err error) {
	mayHaveAssets := false // the rounds may have used any version of the space
	c.t.node.View(func(s *state.State) { mayHaveAssets = s.HasDrawnAssets(campaign.Campaign.Space) })
	if !mayHaveAssets {
		return false, nil
	}
	return c.t.coordinator.revokeRemaining(ctx, c.name)
}

// finishWithdrawals completes the asset withdrawals that an earlier leader left unfinished (C37). A finished campaign
// publishes nothing, so revokeLate does not reach its samples, and the client may be gone.
func (t *term) finishWithdrawals(ctx context.Context) error {
	for backoff := retryAfter; ; backoff = min(2*backoff, time.Hour) {
		_, err := t.coordinator.revokeRemaining(ctx, "")
		if err == nil || ctx.Err() != nil {
			return nil //nolint:nilerr // the term has ended, and the next leader continues
		}
		t.log.Warn("cannot finish the withdrawal of assets; retrying", "error", err)
		if !wait.Sleep(ctx, backoff) {
			return nil
		}
	}
}

// revokeRemaining revokes the committed samples of all assets that were withdrawn together with their samples, in one
// campaign or, if that is empty, in all. It reports whether there were any.
func (c *Coordinator) revokeRemaining(ctx context.Context, campaign string) (found bool, err error) {
	var withdrawals []*loop.AssetWithdrawal
	var digests []loop.Digest
	c.node.View(func(s *state.State) {
		for _, w := range s.AssetWithdrawals() {
			if w.Samples {
				withdrawals = append(withdrawals, w)
				digests = append(digests, w.Digests...)
			}
		}
	})

	if len(digests) == 0 {
		return false, nil
	}

	// Usually nothing is left, which one query for all withdrawals shows.
	_, total, err := c.options.Assets.SamplesContaining(ctx, digests, campaign, 0, c.node.Sequence())
	if err != nil || total == 0 {
		return false, err
	}

	for _, w := range withdrawals {
		err := c.RevokeContaining(ctx, w, campaign, func(samples []loop.KeptSample, _ state.Revoked) {
			c.log.Info("withdrew samples that contain a withdrawn asset", "campaign", campaign, "samples", len(samples))
		})
		if err != nil {
			return true, fmt.Errorf("withdraw the samples of withdrawn assets: %w", err)
		}
	}
	return true, nil
}
