package decide

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/tilting"
)

// This file accumulates the tilt over the rounds. A tilt multiplies the shares of levels in the base
// by odds (see tilt.go). Here each round keeps the previous round's odds and moves them a step towards the levels whose
// samples scored high; package tilting computes the step. A tilt may have separate odds in each stratum: each level of
// the factor Tilt.By, typically the class.

// accumulateTilt sets the round's tilt to the previous round's plus a step along the sample scores. needed are the
// slices that must stay drawable.
func (d *decision) accumulateTilt(bans, needed []space.Slice) error {
	if d.policy.Floor == 1 {
		if d.signals.HasScores() {
			d.note(roundnote.FloorIsOne)
		}
		return nil
	}

	previous := d.previousTilt()
	var step tilting.Result
	switch {
	case d.budget.TiltsByLikeness && !d.signals.HasComparisons(): // the previous tilt stays
	case !d.signals.HasScores():
		if d.budget.Forget && previous != nil {
			step = d.stepTilt(previous)
		}
	default:
		usesStaleScores := previous == nil && !d.budget.Forget
		d.noteScores(usesStaleScores)

		// Scores are harmful if the model has become worse on real examples since rounds were tilted; the argument
		// begins the note that says so. One bad training must not discard what several steps have found.
		established := previous != nil && previous.Steps > 1
		switch {
		case established && d.scoresAreHarmful("The tilt is halved"):
			halve(previous)
		case !established && d.scoresAreHarmful("Nothing is tilted"):
			return nil
		default:
			step = d.stepTilt(previous)
		}
	}
	if step.Tilt != nil && len(step.Tilt.Factors) == 0 {
		if !step.Faded {
			d.note(roundnote.TiltStepNegligible)
		}
		return nil
	}

	// Use the new tilt. If there is none, or the constraints rule it out, fall back to the previous one.
	for _, t := range []*space.Tilt{step.Tilt, previous} {
		if t == nil {
			continue
		}
		d.capBans(t, bans)

		// tryTilt either gives the round the tilt, or describes a slice that the tilt would make undrawable.
		obstacle, err := d.tryTilt(t, needed)
		if err != nil || obstacle == "" {
			return err
		}
		d.note(roundnote.TiltStepForbidden, obstacle)
	}
	return nil
}

// previousTilt returns a copy of the previous round's tilt, or nil if it had none that fits the space and quota_by.
func (d *decision) previousTilt() *space.Tilt {
	if d.previous == nil || d.previous.Tilt == nil {
		return nil
	}
	t := *d.previous.Tilt

	// The tilt must be valid over this round's base, and stratified by the quota_by factor if there is one.
	if _, err := d.feasibility.Distribution(d.round.Base, &t); err != nil {
		return nil
	}
	quotaBy := d.space.Factor(d.budget.QuotaBy)
	if quotaBy >= 0 && (t.By == nil || *t.By != quotaBy) {
		return nil
	}

	// Copy what later steps modify in place, because the previous round must stay unchanged.
	t.Factors = slices.Clone(t.Factors)
	for i := range t.Factors {
		t.Factors[i].Odds = lists.Map(t.Factors[i].Odds, slices.Clone)
	}
	return &t
}

// halve halves the log odds of a tilt, by taking the square root of all its odds.
func halve(t *space.Tilt) {
	roots := func(row []float64) []float64 {
		return lists.Map(row, func(odds float64) float64 { return round4(math.Sqrt(odds)) })
	}
	for i := range t.Factors {
		f := &t.Factors[i]
		f.Odds = lists.Map(f.Odds, roots)
		if f.Shape != nil {
			f.Shape = lists.Map(f.Shape, roots)
		}
	}
}

// stepTilt moves the previous tilt along the scores, or lets it fade, and records the notes.
func (d *decision) stepTilt(previous *space.Tilt) tilting.Result {
	in := tilting.Input{
		Space:       d.space,
		Feasibility: d.feasibility,
		Base:        d.round.Base,
		Budget:      &d.budget,
		Signals:     d.signals,
		Previous:    previous,
		Floor:       d.policy.Floor,
		Strength:    d.policy.TiltStrength,
		GuessClass:  d.guessClass,
	}
	if d.previous != nil {
		in.PreviousBlock = d.previous.Block
	}

	result := tilting.Step(in)
	d.record(result.Notes...)
	if t := result.Tilt; t != nil && t.By != nil && !result.Faded {
		d.noteStrata(*t.By, result.Informative)
	}
	return result
}

// guessClass returns the categorical factor within which the first scores appear to be ranked, or -1.
func (d *decision) guessClass() int {
	if len(d.signals.Scores) == 0 { // views are not ranked within classes
		return -1
	}
	by := rankScores(&d.signals.Scores[0]).chooseStratifier(d.space, d.tiltable())
	if by >= 0 && d.space.Factors[by].Kind == space.Numeric {
		return -1
	}
	return by
}

// capBans lowers the odds of the levels that bans name, so that the tilt does not raise their shares.
func (d *decision) capBans(t *space.Tilt, bans []space.Slice) {
	if len(bans) == 0 {
		return
	}

	// The odds multiply only the part of each share that lies above the floor.
	shares := d.space.Shares(d.round.Base)
	for _, f := range t.Factors {
		floor := t.Floor / float64(len(shares[f.Factor]))
		aboveFloor := lists.Map(shares[f.Factor], func(share float64) float64 { return max(0, share-floor) })
		for stratum, odds := range f.Odds {
			capBannedOdds(odds, aboveFloor, isLevelBanned(t, &f, stratum, bans))
		}
	}
}
