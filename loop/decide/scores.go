package decide

import (
	"slices"

	"hone/loop/evidence"
	"hone/loop/space"
	"hone/loop/statistics"
)

// rankedScores is the regression data from which the class is guessed (see guessClass). A sample score is a model's
// estimate of how useful a training sample is. Scores have an arbitrary scale, so they are replaced by their ranks.
type rankedScores struct {
	// A row is one scored sample. codes[f][row] is its level of factor f, and ranks[row] the rank of its score,
	// standardised to mean 0 and variance 1.
	codes [][]space.Code
	ranks []float64
}

// rankScores ranks a model version's scores. The result has no rows if they are all equal.
func rankScores(scores *evidence.Scores) *rankedScores {
	ranks := slices.Clone(scores.Values)
	if varies := statistics.Ranks(ranks); !varies { // replaces the scores in place
		return &rankedScores{}
	}
	return &rankedScores{codes: scores.Codes, ranks: ranks}
}

// term returns the categorical predictor for factor f, crossed with factor within unless that is -1. It uses
// every stride-th row. The predictor assigns each row to a cell: its level of f or its pair of levels, or -1 if it
// lacks one of them.
func (r *rankedScores) term(s *space.Space, f, within, stride int) statistics.Term {
	t := statistics.Term{Cell: make([]int32, 0, len(r.ranks)/stride+1), Cells: space.NumLevels(s, f)}
	if within >= 0 {
		t.Cells *= space.NumLevels(s, within)
	}

	for row := 0; row < len(r.ranks); row += stride {
		cell := int32(r.codes[f][row])
		switch {
		case !r.codes[f][row].IsLevel() || (within >= 0 && !r.codes[within][row].IsLevel()):
			cell = -1
		case within >= 0:
			cell += int32(r.codes[within][row]) * int32(space.NumLevels(s, f))
		}
		t.Cell = append(t.Cell, cell)
	}
	return t
}

// chooseStratifier chooses the stratifying factor of a campaign without quota_by; -1 if there
// is none. It is the factor that has no effect of its own but changes the effects of the
// others most clearly, as the class does when scores were ranked within classes.
// tiltable lists the factors whose shares a tilt may change.
func (r *rankedScores) chooseStratifier(s *space.Space, tiltable []int) int {
	const (
		maxWork       = 20_000_000 // rows times pairs of factors
		maxMainEffect = .01        // variance of the ranks, above which a factor is tilted itself
		minZ          = 4          // standard errors
	)

	// Subsample the rows, to bound the work.
	stride := 1 + len(r.ranks)*len(tiltable)*len(tiltable)/maxWork
	var ranks []float64
	for row := 0; row < len(r.ranks); row += stride {
		ranks = append(ranks, r.ranks[row])
	}

	// A factor is a candidate if its own effect, the variance between its levels, is small, and it could be quota_by.
	// residuals are the ranks without each factor's own effect.
	residuals := make([][]float64, len(s.Factors))
	candidate := make([]bool, len(s.Factors))
	for _, f := range tiltable {
		term := r.term(s, f, -1, stride)
		between, _, _ := term.Variances(ranks)
		candidate[f] = between < maxMainEffect && space.ValidateQuotaBy(s, s.Factors[f].Name) == nil
		means := term.Means(ranks)
		residuals[f] = slices.Clone(ranks)
		for i, cell := range term.Cell {
			if cell >= 0 {
				residuals[f][i] -= means[cell]
			}
		}
	}

	// For each candidate, sum the variance that its significant interactions with the other factors explain.
	best := -1
	bestTotal := 0.0
	for _, by := range tiltable {
		total := 0.0
		for _, f := range tiltable {
			tooManyCells := space.NumLevels(s, f)*space.NumLevels(s, by) > space.MaxTables
			if !candidate[by] || f == by || tooManyCells {
				continue
			}
			term := r.term(s, f, by, stride)
			if between, standardError, _ := term.Variances(residuals[f]); between > minZ*standardError {
				total += between
			}
		}

		if total > bestTotal {
			best = by
			bestTotal = total
		}
	}

	return best
}
