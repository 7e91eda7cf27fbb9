package coordinator

import (
	"context"
	"fmt"

	"hone/coordinator/leader"
	"hone/coordinator/state"
)

// propose decides the next round and submits it for approval (C8).
func (t *term) propose(ctx context.Context, campaign *state.Campaign, previous *state.Round, p leader.Proposal) error {
	c := campaign.Campaign
	number := campaign.Round + 1
	var open *state.OpenRound
	_, err := t.node.ProposePut(ctx, func(epoch uint64) (_ state.Command, err error) {
		open, err = t.decide(ctx, campaign, previous, decisionOptions{pins: p.Pins, bans: p.Bans, epoch: epoch})
		if err != nil {
			return state.Command{}, fmt.Errorf("decide: %w", err)
		}
		return state.Command{ProposeRound: &state.ProposeRound{
			Open:   *open,
			Serial: p.Serial,
			Author: p.Author,
			Reason: p.Reason,
		}}, nil
	})
	if err != nil {
		return fmt.Errorf("propose round %d of %s: %w", number, c.Name, err)
	}

	t.log.Info("round proposed", "campaign", c.Name, "round", number,
		"serial", p.Serial, "author", p.Author, "boosts", countBoosts(&open.Round))
	return nil
}
