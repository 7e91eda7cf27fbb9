package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This rule is superseded by tilt_accumulation.go. It remains for the campaigns without Budget.Accumulate, whose rounds
// must replay to the byte (I4): do not improve it.
//
// It fits each round's tilt afresh. fitTilt regresses the ranks of the sample scores on the factors, provided that they
// pass a permutation test, and exponentiate turns the fitted effects into odds.

const (
	// tiltStrength is the standard deviation of the log odds over the scenarios of the
	// base.
	tiltStrength = 2.5
	// fullEffect is the standard deviation of the fitted ranks at which a tilt reaches full strength. Weaker
	// effects, which become significant when there are many scores, tilt less.
	fullEffect = .3
	// maxLogOdds keeps a rare level with extreme scores from dominating the base. A factor is not tilted if its log odds
	// all lie within minLogOdds of their midpoint.
	maxLogOdds = 4
	minLogOdds = .05
)

// refitTilt sets a tilt that does not depend on the previous one.
func (d *decision) refitTilt(bans, needed []space.Slice) error {
	if !d.signals.HasScores() {
		return nil
	}

	const usesStale = true // this rule also fits the scores of an earlier model version
	d.noteScores(usesStale)
	if d.scoresAreHarmful("Nothing is tilted") {
		return nil
	}
	t := d.fitTilt(bans)
	if t == nil {
		return nil
	}

	obstacle, err := d.tryTilt(t, needed)
	if obstacle != "" {
		d.note(roundnote.TiltForbidden, obstacle)
	}
	return err
}

// fitTilt regresses the ranks of the scores on the levels of each factor, overall and
// within strata. It is nil if they predict nothing.
func (d *decision) fitTilt(bans []space.Slice) *space.Tilt {
	s := d.space

	// Rank the scores within strata: the levels of the quota_by factor or, without one, of a factor chosen from the
	// data. ranked.by is that factor, or -1 if there is none.
	tiltable := d.tiltable()
	scores := d.signals.AllScores()
	ranked := rankScores(s, scores, s.Factor(d.budget.QuotaBy))
	if ranked.by < 0 {
		if by := ranked.chooseStratifier(s, tiltable); by >= 0 {
			ranked = rankScores(s, scores, by)
		}
	}

	tiltable = slices.DeleteFunc(tiltable, func(f int) bool { return f == ranked.by })
	switch {
	case len(ranked.ranks) == 0 && ranked.by >= 0:
		d.note(roundnote.EqualScoresInStrata, s.Factors[ranked.by].Name)
		return nil
	case len(ranked.ranks) == 0:
		d.note(roundnote.EqualScores)
		return nil
	case d.policy.Floor == 1:
		d.note(roundnote.FloorIsOne)
		return nil
	}

	terms, interactions := d.terms(ranked, tiltable)
	if !ranked.significant(terms, sample.HashInts("hone/shuffles/1", d.round.Seed, uint64(d.budget.Number))) {
		d.note(roundnote.ScoresUnpredictable, len(ranked.ranks), numShuffles)
		return nil
	}

	effects, explained := statistics.Effects(terms, ranked.ranks)
	tilt := &space.Tilt{Floor: d.policy.Floor, Scores: len(ranked.ranks), Explained: round4(explained)}
	if ranked.by >= 0 {
		tilt.By = &ranked.by
	}

	tilt.Models = lists.Map(scores, func(s evidence.Scores) string { return s.Source })

	// terms[i] and effects[i] are the main effect of tiltable[i]. Odds holds effects until exponentiate converts them.
	for i, f := range tiltable {
		factor := space.TiltedFactor{Factor: f, Odds: [][]float64{effects[i]}}

		// A factor that interacts with the strata gets a row for each stratum: its main effect plus the interaction.
		// Effects leaves all effects of an insignificant term at 0.
		if at := interactions[i]; at >= 0 && slices.Max(effects[at]) > 0 {
			factor.Odds = slices.Collect(slices.Chunk(effects[at], space.NumLevels(s, f)))
			for _, row := range factor.Odds {
				for l := range row {
					row[l] += effects[i][l]
				}
			}
		}

		factor.Ranks = lists.Map(terms[i].Means(ranked.ranks), func(mean float64) float64 {
			return round4(statistics.Percentile(mean))
		})
		tilt.Factors = append(tilt.Factors, factor)
	}

	d.exponentiate(tilt, bans)
	if len(tilt.Factors) == 0 {
		d.note(roundnote.TiltNegligible)
		return nil
	}
	d.noteStrata(ranked.by, ranked.informative)
	return tilt
}

// terms lists the main effect of each factor, then its interaction with the strata. interactions holds the
// index of each interaction term, or -1 if it is omitted. That happens when the limit on tables is reached,
// and for a sticky factor without quota_by, because samples that share its value may lie in different strata.
func (d *decision) terms(ranked *rankedScores, factors []int) (terms []statistics.Term, interactions []int) {
	const uncrossed = -1 // no second factor
	const everyRow = 1   // the stride
	terms = lists.Map(factors, func(f int) statistics.Term { return ranked.term(d.space, f, uncrossed, everyRow) })

	// ranked.informative has an entry for each stratum. A sticky factor keeps its value over consecutive samples.
	cellsLeft := space.MaxTables
	for _, f := range factors {
		cells := space.NumLevels(d.space, f) * len(ranked.informative)
		spansStrata := space.Stickiness(d.space, f) > 1 && d.budget.QuotaBy == ""
		if ranked.by < 0 || cells > cellsLeft || spansStrata {
			interactions = append(interactions, -1)
			continue
		}
		cellsLeft -= cells
		interactions = append(interactions, len(terms))
		terms = append(terms, ranked.term(d.space, f, ranked.by, everyRow))
	}
	return terms, interactions
}

// exponentiate converts the effects in a tilt to odds, in place, and drops factors with a negligible effect.
func (d *decision) exponentiate(t *space.Tilt, bans []space.Slice) {
	variance := centreEffects(t.Factors, d.space.Shares(d.round.Base))
	scale := d.policy.tiltStrength() * tiltScale(variance)
	target := d.space.Shares(d.round.Target)
	for _, f := range t.Factors {
		for stratum, row := range f.Odds {
			for l := range row {
				row[l] = math.Exp(max(-maxLogOdds, min(maxLogOdds, scale*row[l])))
			}
			capBannedOdds(row, target[f.Factor], isLevelBanned(t, &f, stratum, bans))
			for l := range row {
				row[l] = round4(row[l])
			}
		}
	}

	isUneven := func(odds []float64) bool { return math.Log(slices.Max(odds)/slices.Min(odds)) > 2*minLogOdds }
	t.Factors = slices.DeleteFunc(t.Factors, func(f space.TiltedFactor) bool {
		return !slices.ContainsFunc(f.Odds, isUneven)
	})
}

// centreEffects subtracts from each row of effects its mean under the levels' shares, and returns their total variance.
func centreEffects(factors []space.TiltedFactor, shares [][]float64) (variance float64) {
	for _, f := range factors {
		for _, row := range f.Odds {
			mean := dot(shares[f.Factor], row)
			for l := range row {
				row[l] -= mean
				variance += shares[f.Factor][l] * row[l] * row[l] / float64(len(f.Odds))
			}
		}
	}
	return variance
}

// tiltScale returns the factor that converts fitted ranks of the given variance to log odds.
func tiltScale(variance float64) float64 { return tiltStrength / max(fullEffect, math.Sqrt(variance)) }

// numShuffles is the number of permutations in the test: pure noise passes in 1 round out of 100.
const numShuffles = 99

// significant runs the permutation test. It reports whether the terms predict the ranks better than they
// predict every shuffle. Ranks are shuffled within their blocks.
func (r *rankedScores) significant(terms []statistics.Term, seed uint64) bool {
	predictive := func(ranks []float64) float64 {
		return lists.SumOf(terms, func(t statistics.Term) float64 { return t.Predictive(ranks) })
	}
	observed := predictive(r.ranks)
	shuffled := slices.Clone(r.ranks)
	for range numShuffles {
		// A Fisher-Yates shuffle of each block.
		start := 0
		for _, end := range r.ends {
			for i := start + 1; i < end; i++ {
				seed++
				j := start + int(sample.Mix64(seed)%uint64(i-start+1))
				shuffled[i], shuffled[j] = shuffled[j], shuffled[i]
			}
			start = end
		}

		if predictive(shuffled) >= observed {
			return false
		}
	}

	return true
}
