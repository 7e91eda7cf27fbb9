package coordinator

import (
	"context"
	"errors"
	"fmt"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// Append proposes a part of outcomes, observations or scores. It implements ingest.Log.
func (c *Coordinator) Append(ctx context.Context, posts []loop.PostRows, object loop.Object) ([]loop.Receipt, error) {
	command := state.Append{Part: object}
	if len(posts) > 0 {
		command.Observed = posts[0].Kind() == loop.ObservationParts
		command.Scored = posts[0].Kind() == loop.ScoreParts
		command.Corrected = posts[0].Kind() == loop.CorrectionParts
		command.OfEpochs = posts[0].Kind() == loop.EpochParts
	}

	first := uint32(0)
	for _, p := range posts {
		posted := state.Posted{Post: p.Post, FirstRow: first, Rows: uint32(len(p.Rows))}
		if p.AfterSeal != 0 {
			posted.AfterSeal = &p.AfterSeal
		}
		command.Posts = append(command.Posts, posted)
		first += uint32(len(p.Rows))
	}

	if err := c.markLate(ctx, &command); err != nil {
		return nil, err
	}

	event, err := c.node.Propose(ctx, state.Command{Append: &command})
	if leader, ok := c.RemoteLeader(); ok && errors.Is(err, loop.ErrUnavailable) {
		return nil, fmt.Errorf("ask node %s: %w: %w", leader.Name, loop.ErrNotLeader, err)
	}
	if err != nil {
		return nil, err
	}

	fault.Point("append-proposed")
	receipts := make([]loop.Receipt, len(posts))
	for i, a := range event.(state.Appended).Posts {
		receipts[i] = loop.Receipt{Sequence: a.Sequence, Accepted: int64(a.Accepted), DuplicateOf: a.DuplicateOf}
		if a.Refused != nil {
			receipts[i].Err = replica.RejectionError(*a.Refused)
			if err := c.acceptIfDuplicate(ctx, &posts[i], &receipts[i]); err != nil {
				return nil, err
			}
		} else if seal := command.Posts[i].AfterSeal; seal != nil && !command.Corrected {
			receipts[i].Late = true
			if err := c.voidSuperseded(ctx, &posts[i], *seal, &receipts[i]); err != nil {
				return nil, err
			}
		}
	}
	return receipts, nil
}

// Space returns the latest version of a space. It implements ingest.Spaces.
func (c *Coordinator) Space(_ context.Context, name string) (space *loop.Space, err error) {
	c.node.View(func(s *state.State) {
		v, ok := s.Space(name, 0)
		if !ok {
			err = loop.NotFound("space", "there is no space %q", name)
			return
		}
		space = v.Space
	})
	return space, err
}

// ExpectsNewLevels reports whether a campaign of the space runs while deployment changes. Outcomes may then name levels
// that the space does not have yet.
func (c *Coordinator) ExpectsNewLevels(space string) (expects bool) {
	c.node.View(func(s *state.State) { expects = s.HasContinuousCampaign(space) })
	return expects
}

// Epoch is the open lake epoch.
func (c *Coordinator) Epoch() uint64 { return c.node.Epoch() }
