package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// odmStrategy runs a multi-armed bandit for each factor, with the levels as arms. It uses EXP3 with
// π(l) = (1-Kε)·exp(ε'·R(l))/Σ + ε, where ε = min(1/K, √(ln K/(K·t))), ε' is the previous turn's ε, and the
// reward is R(l) ← ξ·R(l) + (1-ξ)·p(l)/π(l) (Albalak et al. 2023, "Efficient Online Data Mixing", arXiv
// 2312.02406). Here p(l) is the level's failure rate on the newest evidence, and ξ the policy's memory. A
// turn is a batch of 256 training samples; rewards arrive once per round. The published schedule samples a
// factor with K levels uniformly for the first K·ln K turns.
type odmStrategy struct{}

const odmBatch = 256

func (odmStrategy) floor(p *Policy) float64 { return p.Floor }

func (odmStrategy) propose(d *decision) (proposal, error) {
	rewards := space.PerLevel[float64](d.space)
	turns := 0.0
	for _, s := range d.previousScores() {
		switch len(s.Slice) {
		case 0: // the entry for the empty slice stores the turn count
			turns = s.Value
		case 1:
			rewards[s.Slice[0].Factor][s.Slice[0].Level] = s.Value
		}
	}

	// The rewards were earned under these probabilities, before this round's turns.
	previous := odmProbabilities(rewards, turns)
	if e := d.reweightToDeployment(); e != nil {
		for f, levels := range e.levels(d.space) {
			for l := range levels {
				rate := levels[l].smoothed(e.rate, levelSmoothing)
				rewards[f][l] = d.policy.Memory*rewards[f][l] + (1-d.policy.Memory)*rate/previous[f][l]
			}
		}
	}

	turns += float64(d.budget.Train) / odmBatch
	d.round.Memory.Scores = append(d.round.Memory.Scores, space.Scored{Value: turns, Round: d.budget.Number})
	if !d.storeLevelScores(rewards) {
		return proposal{}, nil
	}

	// A tilt multiplies the base, so divide each wanted probability by the level's share in the base.
	tilt := odmProbabilities(rewards, turns)
	base := d.space.Shares(d.round.Base)
	for f := range tilt {
		for l := range tilt[f] {
			if share := base[f][l]; share > 0 {
				tilt[f][l] /= share
			}
		}
	}

	d.note(roundnote.StrategyODM, d.mostTilted(tilt))
	return proposal{curriculum: 1, tilt: tilt}, nil
}

// odmProbabilities returns the probability of every level after a number of turns.
func odmProbabilities(rewards [][]float64, turns float64) [][]float64 {
	arms := make([][]float64, len(rewards))
	for f := range rewards {
		k := float64(len(rewards[f]))
		epsilon := func(turn float64) float64 {
			return min(1/k, math.Sqrt(math.Log(k)/(k*max(1, turn))))
		}
		currentEpsilon := epsilon(turns)
		previousEpsilon := epsilon(turns - 1)

		// A softmax of the rewards, mixed with the uniform distribution. Subtracting the maximum prevents overflow.
		maxReward := max(0, slices.Max(rewards[f]))
		arms[f] = lists.Map(rewards[f], func(r float64) float64 { return math.Exp(previousEpsilon * (r - maxReward)) })
		total := lists.Sum(arms[f])
		for l := range arms[f] {
			arms[f][l] = (1-k*currentEpsilon)*arms[f][l]/total + currentEpsilon
		}
	}

	return arms
}
