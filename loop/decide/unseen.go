package decide

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/outcomemodel"
	"hone/loop/roundnote"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file steers by outcomes on unseen samples: training samples that were tested before training, and evaluation
// samples. Package outcomemodel fits the chance of failure. A curriculum then draws by that focus or, in a round that
// cannot have one, a few slices approximate it.

const (
	// unseenSentence begins the reason of those parts. In early releases' rounds, SignalOf recognises them by it.
	unseenSentence = "Drawn where the model fails on unseen samples"
	// maxFocusedLevels bounds the levels of quota_by under a focus, because each takes thousands of draws to normalise.
	maxFocusedLevels = 128
	// maxUnseenSlices is the number of slices that approximate a focus.
	maxUnseenSlices = 4
)

// followUnseenFailures gives what the other parts leave of Shares.Boosted to the scenarios that are likely to fail. The
// trust region does not apply.
func (d *decision) followUnseenFailures(mixture []mixturePart) ([]mixturePart, error) {
	rows := d.measuredRows(evidence.UnseenFailures)
	steered, tested := d.unseenFactors()
	if len(rows) == 0 || len(tested) == 0 {
		return mixture, nil
	}

	share := d.unusedShare(mixture)
	if share < d.policy.Shares.Smallest {
		d.note(roundnote.UnseenWithoutShare)
		return mixture, nil
	}

	problem, err := d.unseenProblem(rows)
	if err != nil {
		return nil, err
	}

	// The levels of quota_by keep their exact shares unless they clearly differ.
	if f := d.space.Factor(d.budget.QuotaBy); f >= 0 && !problem.FailsBy(f) {
		steered = slices.DeleteFunc(steered, func(other int) bool { return other == f })
	}
	focus, notes := outcomemodel.Failures(problem, steered, tested)
	d.record(notes...)
	if focus == nil {
		return mixture, nil
	}

	var parts []mixturePart
	if obstacle := d.focusObstacle(); obstacle != "" {
		d.note(roundnote.UnseenBySlices, obstacle)
		parts, err = d.favouredSlices(problem, focus, mixture, share)
	} else {
		parts, err = d.focusedCurriculum(problem, focus, steered, share)
	}
	if err != nil || len(parts) == 0 {
		return mixture, err
	}

	where := problem.Where(focus)
	d.note(roundnote.UnseenFailures, display.Percent(lists.Sum(shares(parts))), len(problem.Rows), where)
	return d.takeFromBase(mixture, parts), nil
}

// unseenFactors returns the factors that may be steered, and those of them on which failures must depend. Once there
// are enough outcomes for the slice search, it deals with levels, and only trends in numeric factors remain.
func (d *decision) unseenFactors() (steered, tested []int) {
	isSearched := slices.ContainsFunc(d.objectives(), func(objective *learningObjective) bool {
		return objective.count(nil, objective.isSynthetic).rows >= int64(d.policy.MinimumRows)
	})

	for f, factor := range d.space.Factors {
		if isFixed := factor.Pin != nil || (factor.Tilt != nil && !*factor.Tilt); isFixed {
			continue
		}
		steered = append(steered, f)
		if factor.Kind == space.Numeric || !isSearched {
			tested = append(tested, f)
		}
	}
	return steered, tested
}

// unseenProblem returns the inputs of the focus, without the slices that are banned or damped.
func (d *decision) unseenProblem(rows []outcomemodel.Row) (*outcomemodel.Problem, error) {
	avoided := slices.Clone(d.protected.bans)
	for _, remembered := range d.round.Memory.Slices {
		if remembered.Damping < 1 {
			avoided = append(avoided, remembered.Slice)
		}
	}
	rows = slices.DeleteFunc(rows, func(row outcomemodel.Row) bool {
		codes := lists.Map(row.Features, func(feature uint32) space.Code { return space.Code(feature >> 8) })
		isAvoided := slices.ContainsFunc(avoided, func(slice space.Slice) bool { return slice.Matches(codes) })
		return isAvoided || row.Age >= float64(d.policy.Window)
	})

	base, err := d.newPointSampler(0, space.OverBase, nil, nil)
	draws := make([]space.Scenario, targetDraws)
	for i := 0; i < len(draws) && err == nil; i++ {
		draws[i], err = space.DrawScenario(d.space, &base, uint32(i))
	}
	return &outcomemodel.Problem{
		Space:  d.space,
		Rows:   rows,
		Draws:  draws,
		Bans:   avoided,
		Random: rand.New(rand.NewPCG(sample.Mix64(d.round.Seed), uint64(d.round.Number))),
	}, err
}

// focusObstacle says why the round cannot have a focus, or returns "". Workers apply no tilt to a focused component, and
// redraw all its factors together.
func (d *decision) focusObstacle() string {
	quotaFactor := d.space.Factor(d.budget.QuotaBy)
	hasCamera := len(space.WithoutCamera(d.space).Factors) < len(d.space.Factors)
	switch {
	case d.round.Tilt != nil:
		return "the round has a tilt"
	case d.round.Curriculum != nil:
		return "the policy has a curriculum"
	case space.HasStickyFactor(d.space):
		return "a factor is sticky"
	case d.round.Block > 1 && hasCamera:
		return "the camera varies within blocks"
	case quotaFactor >= 0 && len(d.space.Factors[quotaFactor].Levels) > maxFocusedLevels:
		return fmt.Sprintf("quota_by has more than %d levels", maxFocusedLevels)
	}
	return ""
}

// focusedCurriculum gives the round a focus, and returns the part that follows it.
func (d *decision) focusedCurriculum(
	problem *outcomemodel.Problem, focus *space.Focus, steered []int, share float64,
) ([]mixturePart, error) {
	// Under quota_by, the focus acts only within each level. So the levels' shares follow how much of each it keeps.
	tilt := neutralTilt(d.space)
	if f := d.space.Factor(d.budget.QuotaBy); slices.Contains(steered, f) {
		tilt[f] = problem.KeptByLevel(focus, f)
	}

	curriculum := space.ApplyTilt(d.space, d.round.Base, tilt)
	acceptance, err := d.feasibility.Acceptance(curriculum)
	if err != nil {
		return nil, err
	}
	if acceptance < space.MinAcceptance {
		d.note(roundnote.CurriculumForbidden, acceptance)
		return nil, nil
	}

	d.round.Focus = focus
	d.round.Curriculum = curriculum
	reason := untestedReason(unseenSentence + problem.Where(focus) + ".")
	reason.Rows = int64(len(problem.Rows))
	return []mixturePart{{over: space.OverCurriculum, share: share, reason: reason}}, nil
}

// favouredSlices returns a part for each of the slices that a focus favours most, unless the mixture has one already.
func (d *decision) favouredSlices(
	problem *outcomemodel.Problem, focus *space.Focus, mixture []mixturePart, share float64,
) (parts []mixturePart, _ error) {
	existing := d.protected.addMissingParts(d, slices.Clone(mixture))
	for _, region := range problem.Favoured(focus, maxUnseenSlices) {
		part := mixturePart{
			over:   space.OverBase,
			cell:   evidence.Cell{Slice: region.Slice},
			share:  min(share*region.Excess, d.policy.Shares.Cap),
			reason: untestedReason(unseenSentence + ": " + d.space.Describe(region.Slice) + "."),
		}
		isHandled := findPart(existing, region.Slice) >= 0 || banned(problem.Bans, region.Slice)
		if isHandled || part.share < d.policy.Shares.Smallest || d.space.ValidateSlice("", region.Slice) != nil {
			continue
		}

		drawable, err := d.base.Drawable(d.feasibility, region.Slice)
		if err != nil {
			return nil, err
		}
		if drawable {
			parts = append(parts, part)
		}
	}
	return parts, nil
}
