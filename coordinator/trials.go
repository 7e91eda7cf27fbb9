package coordinator

import (
	"context"
	"fmt"

	"hone/coordinator/leader"
	"hone/coordinator/state"
)

// rankTrial compares a version that is about to be sealed with the other trials of its round (C8).
func (c *Coordinator) rankTrial(ctx context.Context, line, version string) (rankings []state.Ranking, _ error) {
	if c.options.Outcomes == nil {
		return nil, nil
	}

	var rivals []state.Rival
	c.node.View(func(s *state.State) { rivals = s.Rivals(line, version) })
	for i := range rivals {
		rival := &rivals[i]
		versions := [2]string{version, rival.Version}
		comparison, err := c.options.Outcomes.CompareTrials(ctx, rival.Space, &rival.From, versions, c.node.Sequence())
		if err != nil {
			return nil, fmt.Errorf("compare %s@%s with %s: %w", line, version, rival.Version, err)
		}
		if ranking, isRanked := leader.Rank(version, rival, comparison); isRanked {
			rankings = append(rankings, ranking)
		}
	}
	return rankings, nil
}

// Choose makes a sealed version the model of its round. It returns that round, by campaign.
func (c *Coordinator) Choose(ctx context.Context, line, version string) (map[string]int, error) {
	unlock, err := c.lockLine(ctx, line)
	if err != nil {
		return nil, err
	}
	defer unlock()

	event, err := c.node.Propose(ctx, state.Command{ChooseModel: &state.ChooseModel{Line: line, Version: version}})
	if err != nil {
		return nil, err
	}
	return event.(state.ModelChosen).Rounds, nil
}
