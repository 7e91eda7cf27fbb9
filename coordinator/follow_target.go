package coordinator

import (
	"context"
	"errors"
	"fmt"

	"hone/coordinator/replica"
	"hone/coordinator/state"
)

// adoptLatestSpace moves a campaign with follow_target to the latest version of its space before its next round is
// decided. It reports whether the campaign has changed.
func (t *term) adoptLatestSpace(ctx context.Context, campaign *state.Campaign) (bool, error) {
	c := campaign.Campaign
	if !c.FollowTarget {
		return false, nil
	}

	var latest state.SpaceVersion
	adoptable := false
	t.node.View(func(s *state.State) {
		current, _ := s.Space(c.Space, campaign.SpaceVersion)
		latest, _ = s.Space(c.Space, 0)
		adoptable = latest.Space.Version > campaign.SpaceVersion && s.Adoptable(current.Space, latest.Space)
	})

	if !adoptable {
		return false, nil
	}

	version := latest.Space.Version
	_, err := t.node.Propose(ctx, state.Command{AdoptSpace: &state.AdoptSpace{
		Campaign:     c.Name,
		Version:      campaign.Version,
		SpaceVersion: version,
		Author:       state.SystemAuthor,
		Reason:       "follow_target: the target has moved",
	}})
	if errors.Is(err, replica.ErrStale) {
		return true, nil // the campaign changed concurrently: read it again
	}
	if err != nil {
		return false, fmt.Errorf("move %s to version %d of space %s: %w", c.Name, version, c.Space, err)
	}

	t.log.Info("campaign follows the target", "campaign", c.Name, "space", c.Space, "version", version)
	return true, nil
}
