package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file fits a round's tilt: odds that multiply the shares of levels in the base, so that levels whose samples
// scored high are drawn more often. fitTilt regresses the ranks of the sample scores on the factors, provided that they
// pass a permutation test (scores.go), and exponentiate turns the fitted effects into odds. setTilt chooses the rule:
//
//	Policy                     Budget.Accumulate   Tilt
//	has an objective           (any)               none
//	strategy other than hone   (any)               none
//	strategy hone              true                the previous round's odds plus a step: tilt_accumulation.go
//	strategy hone              false               fitted afresh: this file
//
// New campaigns accumulate, if the cluster's version supports it. A campaign keeps the rule of its first round.
//
// A sample score is a model's estimate of how useful a training sample is. The strata are the levels of one factor,
// typically the class. They keep their shares, and each may have its own odds for the other factors. A slice is
// drawable if the space's constraints accept enough of its draws.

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

// setTilt fits the round's tilt to the sample scores in the evidence, or notes why there is
// none. needed are the slices that must stay drawable. The tilt does not raise the levels that bans name.
func (d *decision) setTilt(bans, needed []space.Slice) error {
	if d.policy.Objective != "" {
		if d.signals.HasScores() {
			d.note(roundnote.ObjectiveIgnoresScores, d.policy.Objective)
		}
		return nil
	}

	if d.policy.Strategy != StrategyHone {
		if d.signals.HasScores() {
			d.note(roundnote.StrategyIgnoresScores, d.policy.Strategy, StrategyHone)
		}
		return nil
	}

	if d.budget.Accumulate {
		return d.accumulateTilt(bans, needed)
	}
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

// tryTilt gives the round a tilt, if every needed slice, every stratum and the base as a whole (the nil slice) stay
// drawable. Otherwise it describes a slice that does not.
func (d *decision) tryTilt(t *space.Tilt, needed []space.Slice) (obstacle string, _ error) {
	base, err := d.feasibility.Distribution(d.round.Base, t)
	if err != nil {
		return "", err
	}

	// base.By is the stratifying factor, and base.Shares has the share of each of its levels.
	for stratum, share := range base.Shares {
		if share > 0 {
			needed = append(needed, space.Slice{{Factor: base.By, Level: stratum}})
		}
	}
	for _, slice := range append(needed, nil) {
		drawable, err := base.Drawable(d.feasibility, slice)
		if err != nil {
			return "", err
		}
		if !drawable {
			return d.space.Describe(slice), nil
		}
	}

	d.round.Tilt = t
	d.round.Memory.Tilted = true
	d.base = base
	return "", nil
}

// noteScores adds notes about missing and ignored scores, and about stale ones if the decision uses those.
func (d *decision) noteScores(usesStale bool) {
	for _, s := range d.signals.AllScores() {
		if s.Age > 0 && usesStale {
			d.note(roundnote.StaleScores, s.Source)
		}
		if s.Unscored > 0 {
			d.note(roundnote.PartialScores, s.Source, s.Scored, s.Unscored)
		}
		if s.Withdrawn > 0 {
			d.note(roundnote.WithdrawnScores, s.Withdrawn, s.Source)
		}
	}
}

// scoresAreHarmful reports whether the model has become significantly worse on real examples
// since rounds were tilted. The permutation test cannot tell useful scores from harmful
// ones, such as scores with the wrong sign; only real outcomes can.
//
// If so, it adds a note that begins with consequence. It also warns if the last tilted round did not help, or if there
// are no real outcomes to tell.
func (d *decision) scoresAreHarmful(consequence string) bool {
	const minZ = 2    // standard errors
	verified := false // whether any objective has real outcomes of the newest version
	for _, objective := range d.objectives() {
		now := objective.countVersion(nil, 0, evidence.Real)
		verified = verified || now.rows > 0

		// Compare the newest model version with each earlier one, if any round has been tilted.
		for age := 1; age < d.policy.Window && now.rows > 0 && d.round.Memory.Tilted; age++ {
			earlier := objective.countVersion(nil, age, evidence.Real)
			if earlier.rows == 0 {
				continue
			}

			earlierRate := earlier.rate()
			newestRate := now.rate()
			rows := earlier.rows / math.Pow(d.policy.Memory, float64(age)) // without the discount
			standardError := math.Sqrt(earlierRate*(1-earlierRate)/rows + newestRate*(1-newestRate)/now.rows)
			if newestRate-earlierRate > minZ*standardError {
				d.note(roundnote.ScoresHarmful,
					consequence, objective.failedText(earlierRate), objective.failsText(newestRate))
				return true
			}

			// A lack of improvement since the previous version only deserves a warning.
			if age == 1 && newestRate >= earlierRate && d.previous.Tilt != nil {
				d.note(roundnote.ScoresUnhelpful, objective.failedText(earlierRate), objective.failsText(newestRate))
			}
		}
	}

	// A gate's scores come without a training job, which could post outcomes or test the scores.
	fromModel := func(s evidence.Scores) bool { return s.FromModel }
	if !verified && slices.ContainsFunc(d.signals.Scores, fromModel) {
		d.note(roundnote.ScoresUnverified)
	}
	return false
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

// tiltable lists the factors whose level varies.
func (d *decision) tiltable() []int {
	return lists.Filter(lists.Indices(len(d.space.Factors)), func(f int) bool {
		return d.space.Factors[f].Pin == nil && space.NumLevels(d.space, f) > 1
	})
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

// isLevelBanned returns a test of whether a ban names a level of a tilted factor in a stratum. A ban on fog ∧ night
// names both levels: odds apply to a level as a whole, so raising either would raise the banned slice too.
func isLevelBanned(t *space.Tilt, f *space.TiltedFactor, stratum int, bans []space.Slice) func(level int) bool {
	return func(l int) bool {
		return slices.ContainsFunc(bans, func(ban space.Slice) bool {
			level := ban.Of(f.Factor)
			// A ban that names other strata only does not apply to this row.
			elsewhere := len(f.Odds) > 1 && ban.Of(*t.By) != nil && !ban.Of(*t.By).Holds(space.Code(stratum))
			return level != nil && level.Holds(space.Code(l)) && !elsewhere
		})
	}
}

// capBannedOdds lowers the odds of the levels named in a ban, so that the tilt does not raise their shares.
func capBannedOdds(odds, shares []float64, isBanned func(level int) bool) {
	// sum/mass is the mean of the odds that are final, weighted by the levels' shares.
	var bannedLevels []int
	sum := 0.0
	mass := 0.0
	for l := range odds {
		if isBanned(l) {
			bannedLevels = append(bannedLevels, l)
		} else {
			sum += shares[l] * odds[l]
			mass += shares[l]
		}
	}

	// A level keeps its share if its odds are the mean odds. Levels below that mean lower
	// it, so they are added to it in ascending order.
	lists.SortBy(bannedLevels, func(level int) float64 { return odds[level] })
	for _, l := range bannedLevels {
		if mass > 0 {
			odds[l] = min(odds[l], sum/mass)
		}
		sum += shares[l] * odds[l]
		mass += shares[l]
	}
}

// noteStrata adds a note that lists the strata without informative scores.
func (d *decision) noteStrata(by int, strata []bool) {
	var uninformative []string
	for stratum, informative := range strata {
		if !informative {
			uninformative = append(uninformative, d.space.Factors[by].Levels[stratum].Name)
		}
	}
	if len(uninformative) > 0 {
		d.note(roundnote.StrataWithoutScores,
			d.space.Factors[by].Name, display.List(len(uninformative), func(i int) string { return uninformative[i] }))
	}
}

func dot(a, b []float64) (sum float64) {
	for i := range a {
		sum += a[i] * b[i]
	}
	return sum
}

// round4 keeps four decimals, so that a stored round stays small and readable.
func round4(x float64) float64 { return math.Round(x*1e4) / 1e4 }
