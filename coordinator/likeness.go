package coordinator

import (
	"context"
	"errors"
	"iter"
	"math"

	"hone/coordinator/state"
	"hone/loop"
)

// Comparer compares samples with real images. Package gate's Stage implements it.
type Comparer interface {
	// Likeness returns a score for each sample, or NaN.
	Likeness(ctx context.Context, space *loop.Space, gating *loop.Gating, samples iter.Seq2[[]byte, error]) ([]float64, error)
}

// maxCompared bounds the samples that one decision reads and compares with each other.
const maxCompared = 3000

// likeness scores the training samples of a campaign that is tilted by the likeness gate. Beyond maxCompared, it takes
// samples at equal intervals. The scores are stored with the round's evidence, so a replay reads no image (I4).
func (c *Coordinator) likeness(ctx context.Context, q *loop.EvidenceQuery) (loop.SampleScores, error) {
	out := loop.SampleScores{Model: q.TiltBy}
	snapshot, err := c.node.Snapshot()
	if err != nil {
		return out, err
	}
	var space state.SpaceVersion
	var gating *loop.Gating
	c.node.View(func(s *state.State) {
		space, _ = s.Space(q.Space, q.SpaceVersion)
		gating = s.Gating(q.Campaign)
	})
	if space.Space == nil || c.options.Comparer == nil {
		return out, errors.New("this server cannot compare the samples with real images")
	}
	total := state.Count(snapshot.Select(q.Campaign, loop.Train, 1, q.LastRound))
	selection := loop.Selection{Space: q.Space, Campaign: q.Campaign, Domain: loop.Train, FirstRound: 1, LastRound: q.LastRound, AtLeast: q.AtLeast}
	var names []loop.Name
	// Take at most maxCompared of the total samples, evenly spaced: one each time that the accumulator overflows.
	accumulator := uint64(0)
	scores, err := c.options.Comparer.Likeness(ctx, space.Space, gating, c.readSamples(ctx, selection, func(name loop.Name) bool {
		if accumulator += min(total, maxCompared); accumulator < total {
			return false
		}
		accumulator, names = accumulator-total, append(names, name)
		return true
	}))
	if err != nil {
		return out, err
	}
	// Pair each score with its sample's scenario, which is derived from the sample's name.
	out.Codes = make([][]loop.Code, len(space.Space.Factors))
	var sampler *loop.Sampler
	for i, name := range names {
		if i == 0 || name.Round != names[i-1].Round {
			if sampler, err = c.samplerOf(q, name.Round); err != nil {
				return out, err
			}
		}
		scenario, err := sampler.Scenario(name.Domain, name.Component, name.Index)
		if err != nil {
			return out, err
		}
		if math.IsNaN(scores[i]) {
			out.Unscored++
			continue
		}
		out.Scored, out.Values = out.Scored+1, append(out.Values, scores[i])
		for f, code := range scenario.Codes {
			out.Codes[f] = append(out.Codes[f], code)
		}
	}
	out.Sort()
	return out, nil
}

// samplerOf returns the sampler of a round of the query's campaign. A campaign's space versions all have the same levels.
func (c *Coordinator) samplerOf(q *loop.EvidenceQuery, number int) (*loop.Sampler, error) {
	var round state.Round
	var space state.SpaceVersion
	c.node.View(func(s *state.State) {
		if round, _ = s.Round(q.Campaign, number); round.Decided != nil {
			space, _ = s.Space(q.Space, round.Decided.Round.SpaceVersion)
		}
	})
	if space.Space == nil {
		return nil, loop.NotFound("campaign", "campaign %q was deleted", q.Campaign)
	}
	return loop.NewSampler(space.Space, &round.Decided.Round)
}
