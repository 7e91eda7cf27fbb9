package coordinator

import (
	"context"
	"errors"
	"fmt"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
)

// adoptLatestSpace moves a campaign that follows its space to the latest version, before its next round is decided. It
// reports whether the campaign has changed.
func (t *term) adoptLatestSpace(ctx context.Context, campaign *state.Campaign) (bool, error) {
	var outlook leader.SpaceOutlook
	t.node.View(func(s *state.State) { outlook = leader.SpaceOutlookOf(s, campaign) })
	if !outlook.Follows {
		return false, nil
	}

	c := campaign.Campaign
	version := outlook.Adoption.Command.SpaceVersion
	_, err := t.node.Propose(ctx, state.Command{AdoptSpace: outlook.Adoption.Command})
	if errors.Is(err, replica.ErrStale) {
		return true, nil // the campaign changed concurrently: read it again
	}
	if err != nil {
		return false, fmt.Errorf("move %s to version %d of space %s: %w", c.Name, version, c.Space, err)
	}

	t.log.Info("campaign follows its space", "campaign", c.Name, "space", c.Space, "version", version)
	return true, nil
}
