package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// A round's tilt consists of odds that multiply the shares of levels in the base, so that levels whose samples
// scored high are drawn more often. tilt_accumulation.go moves the odds from round to round. This file has the
// checks of scores and tilts.
//
// A sample score is a model's estimate of how useful a training sample is. The strata are the levels of one factor,
// typically the class. They keep their shares, and each may have its own odds for the other factors. A slice is
// drawable if the space's constraints accept enough of its draws.

// setTilt fits the round's tilt to the sample scores in the evidence, or notes why there is
// none. needed are the slices that must stay drawable. The tilt does not raise the levels that bans name.
func (d *decision) setTilt(bans, needed []space.Slice) error {
	if !d.meets(whenTilting) {
		switch {
		case !d.signals.HasScores():
		case d.policy.Objective != "":
			d.note(roundnote.ObjectiveIgnoresScores, d.policy.Objective)
		default:
			d.note(roundnote.StrategyIgnoresScores, d.policy.Strategy, StrategyHone)
		}
		return nil
	}

	return d.accumulateTilt(bans, needed)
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
// since rounds were tilted. The scores alone cannot tell useful scores from harmful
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

// tiltable lists the factors whose level varies.
func (d *decision) tiltable() []int {
	return lists.Filter(lists.Indices(len(d.space.Factors)), func(f int) bool {
		return d.space.Factors[f].Pin == nil && space.NumLevels(d.space, f) > 1
	})
}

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

// round4 keeps four decimals, so that a stored round stays small and readable.
func round4(x float64) float64 { return math.Round(x*1e4) / 1e4 }
