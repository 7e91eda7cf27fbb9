package decide

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// learnabilityStrategy replays the pairs of levels that a model gets right about half of the time. A pair's
// score is p·(1-p), as in sampling for learnability (Tzannetos et al. 2023; Rutherford et al. 2024).
// Prioritised level replay turns scores into shares (Jiang et al. 2021): P = (1-ρ)·P_score + ρ·P_stale, where
// P_score ∝ 1/rank, and P_stale grows with the rounds since a pair was last drawn.
//
// Replay gets the policy's boosted share, and the base gets the rest. The strategy's weakness is that a pair
// that always fails scores 0, however much its samples would help.
type learnabilityStrategy struct{}

const (
	// maxReplayedPairs limits the pairs that a round replays. Each gets its own component.
	maxReplayedPairs = 64
	// staleness is ρ.
	staleness = .1
	// maxRememberedPairs limits the pairs whose last draw is remembered.
	maxRememberedPairs = 4 * maxReplayedPairs
	// pairSupport is the number of pseudo-rows at the deployment rate that are added to a pair's failure rate.
	pairSupport = 8
)

func (learnabilityStrategy) floor(p *Policy) float64 { return p.Floor }

// pair is a slice of two predicates that can be replayed.
type pair struct {
	slice     space.Slice
	observed  weightedRate
	rate      float64 // the smoothed failure rate, p
	score     float64 // p·(1-p)
	lastRound int     // the round in which it was last drawn; 0 for never
	share     float64
}

func (learnabilityStrategy) propose(d *decision) (proposal, error) {
	// scores remembers the round in which each pair was last drawn. It is passed on even if nothing is proposed.
	scores := d.previousScores()
	d.round.Memory.Scores = scores
	e := d.reweightToDeployment()
	if e == nil {
		return proposal{}, nil
	}

	// Score and rank the pairs.
	pairs := e.pairs(d.space, d.policy.Search.MinimumSupport)
	for i := range pairs {
		p := &pairs[i]
		p.rate = p.observed.smoothed(e.rate, pairSupport)
		p.score = p.rate * (1 - p.rate)
	}

	lists.SortByDescending(pairs, func(p pair) float64 { return p.score })
	pairs = slices.DeleteFunc(pairs, func(p pair) bool { return p.score <= 0 })
	if len(pairs) == 0 {
		return proposal{}, nil
	}

	// Give each pair its share by rank and by staleness. The shares are not normalised yet: those by rank would sum to
	// the harmonic number, so those by staleness are scaled by it too.
	totalStaleness := 0.0
	for i := range pairs {
		at, known := findScore(scores, pairs[i].slice)
		if known {
			pairs[i].lastRound = scores[at].Round
			totalStaleness += float64(d.budget.Number - pairs[i].lastRound)
		}
	}

	for i := range pairs {
		p := &pairs[i]
		p.share = (1 - staleness) / float64(i+1)
		if p.lastRound > 0 && totalStaleness > 0 {
			p.share += staleness * harmonic(len(pairs)) * float64(d.budget.Number-p.lastRound) / totalStaleness
		}
	}

	lists.SortByDescending(pairs, func(p pair) float64 { return p.share })
	boosts, err := d.replayPairs(pairs, e.rate)
	if err != nil {
		return proposal{}, err
	}
	d.recordDrawn(boosts)
	return proposal{boosts: boosts}, nil
}

// findScore returns the position of a slice in sorted scores, or the position at which to insert it.
func findScore(scores []space.Scored, slice space.Slice) (at int, found bool) {
	return slices.BinarySearchFunc(scores, slice, func(s space.Scored, slice space.Slice) int {
		return space.CompareSlices(s.Slice, slice)
	})
}

// harmonic is the sum of 1/rank over n ranks.
func harmonic(n int) float64 {
	sum := 0.0
	for i := range n {
		sum += 1 / float64(i+1)
	}
	return sum
}

// replayPairs builds mixture parts for the first pairs that can be drawn. rate is the failure rate in deployment.
func (d *decision) replayPairs(pairs []pair, rate float64) ([]mixturePart, error) {
	var boosts []mixturePart
	total := 0.0
	for i := range pairs {
		if len(boosts) == maxReplayedPairs {
			break
		}

		p := &pairs[i]
		prevalence, err := d.feasibility.Mass(d.round.Target, p.slice)
		if err != nil {
			return nil, err
		}

		drawable, err := d.feasibility.Drawable(d.round.Base, p.slice)
		if err != nil {
			return nil, err
		}
		if prevalence <= 0 || !drawable || banned(d.protected.bans, p.slice) {
			continue
		}

		// Pairs are ranked, not tested, so the p-value P and the q-value Q are 1.
		reason := &space.Reason{
			Support:    p.observed.effectiveRows(),
			Rate:       p.rate,
			Lift:       1,
			P:          1,
			Q:          1,
			Prevalence: prevalence,
			Risk:       1,
			Damping:    1,
			Value:      p.score,
		}
		if rate > 0 {
			reason.Lift = p.rate / rate
		}

		d.fillFromEvidence(reason, p.slice)
		boosts = append(boosts, mixturePart{cell: evidence.Cell{Slice: p.slice}, share: p.share, reason: reason})
		total += p.share
	}

	// Normalise the shares to the policy's boosted share, cap each, and drop those that are too small.
	kept := boosts[:0]
	for _, b := range boosts {
		b.share = min(d.policy.Shares.Cap, d.policy.Shares.Boosted*b.share/total)
		if b.share >= d.policy.Shares.Smallest {
			kept = append(kept, b)
		}
	}

	if len(kept) > 0 {
		d.note(roundnote.StrategyLearnability, len(kept), d.space.Describe(kept[0].cell.Slice))
	}
	return kept, nil
}

// recordDrawn records the pairs drawn in this round. If the memory is full, it evicts the least recently drawn.
func (d *decision) recordDrawn(boosts []mixturePart) {
	scores := d.round.Memory.Scores
	for _, b := range boosts {
		at, known := findScore(scores, b.cell.Slice)
		if !known {
			scores = slices.Insert(scores, at, space.Scored{Slice: b.cell.Slice})
		}
		scores[at].Value = b.reason.Value
		scores[at].Round = d.budget.Number
	}

	if len(scores) > maxRememberedPairs {
		newest := slices.Clone(scores)
		lists.SortByDescending(newest, func(s space.Scored) int { return s.Round })
		scores = newest[:maxRememberedPairs]
		slices.SortFunc(scores, func(a, b space.Scored) int { return space.CompareSlices(a.Slice, b.Slice) })
	}
	d.round.Memory.Scores = scores
}

// maxDensePairs is the maximum number of level pairs counted in a dense table. Larger tables are counted by
// sorting the lines.
const maxDensePairs = 1 << 18

// pairs lists every pair of levels with the minimum support, in slice order.
func (d *deploymentEvidence) pairs(s *space.Space, support float64) []pair {
	var out []pair
	for f := range s.Factors {
		for g := f + 1; g < len(s.Factors); g++ {
			columns := len(s.Factors[g].Levels)
			add := func(at int, observed weightedRate) {
				if observed.effectiveRows() >= support {
					slice := space.Slice{{Factor: f, Level: at / columns}, {Factor: g, Level: at % columns}}
					out = append(out, pair{slice: slice, observed: observed})
				}
			}
			d.forEachPair(d.evidence.Codes[f], d.evidence.Codes[g], len(s.Factors[f].Levels), columns, add)
		}
	}

	return out
}

// forEachPair calls emit for every pair of levels that occurs in the evidence. first and second hold two factors' codes
// for each line, and rows and columns are their numbers of levels. at is the pair's row-major position in that table.
func (d *deploymentEvidence) forEachPair(
	first, second []space.Code, rows, columns int, emit func(at int, s weightedRate),
) {
	cellOf := func(line int) int { return int(first[line])*columns + int(second[line]) }
	included := func(line int) bool { return first[line].IsLevel() && second[line].IsLevel() && d.weight[line] > 0 }
	if rows*columns <= maxDensePairs {
		table := make([]weightedRate, rows*columns)
		for i := range first {
			if included(i) {
				table[cellOf(i)].add(d, i)
			}
		}

		for at := range table {
			if table[at].weight > 0 {
				emit(at, table[at])
			}
		}
		return
	}

	// The table would be too large. Sort the lines by cell instead, and sum each run of equal cells.
	lines := lists.Filter(lists.Indices(len(first)), included)
	lists.SortBy(lines, cellOf)
	var sum weightedRate
	for i, line := range lines {
		sum.add(d, line)
		if i+1 == len(lines) || cellOf(lines[i+1]) != cellOf(line) {
			emit(cellOf(line), sum)
			sum = weightedRate{}
		}
	}
}
