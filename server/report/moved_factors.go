package report

import (
	"cmp"
	"context"
	"math"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// maxIllustratedFactors bounds the page's size. Factors that moved less have only their shares.
const maxIllustratedFactors = 16

// movedFactor has a factor's shares in both arms, and examples of the levels that gained and lost most.
type movedFactor struct {
	api.FactorShift
	Examples []gallery
}

// addMovedFactors takes the examples of each level from the arm that has more of it.
func (e *Experiment) addMovedFactors(ctx context.Context, loader *galleryLoader, steered, control *querier) error {
	if e.Before != nil { // its samples have no levels
		control = steered
	}

	byGain := func(a, b api.LevelShares) int { return cmp.Compare(a.Share-a.Control, b.Share-b.Control) }
	for i, shift := range e.Shifts {
		moved := &movedFactor{FactorShift: shift}
		e.Moved = append(e.Moved, moved)

		addExamples := func(q *querier, title, level string) error {
			slice, isDeclared := sliceOf(q.arm.space, map[string]string{shift.Factor: level})
			if !isDeclared || i >= maxIllustratedFactors {
				return nil
			}
			title += e.LevelName(shift.Factor, level)
			examples, err := loader.generated(ctx, q, title, api.InSlice(q.arm.space, slice), exampleGallery)
			moved.Examples = appendGallery(moved.Examples, examples)
			return err
		}

		if most := slices.MaxFunc(shift.Levels, byGain); most.Share > most.Control {
			if err := addExamples(steered, "More of ", most.Level); err != nil {
				return err
			}
		}
		if least := slices.MinFunc(shift.Levels, byGain); least.Share < least.Control {
			if err := addExamples(control, "Less of ", least.Level); err != nil {
				return err
			}
		}
	}
	return nil
}

// appendGallery appends a gallery, unless it is empty.
func appendGallery(galleries []gallery, g gallery) []gallery {
	if len(g.Items) == 0 {
		return galleries
	}
	return append(galleries, g)
}

// ShareScale returns the share at which the axes of all moved factors end.
func (e *Experiment) ShareScale() float64 {
	largest := 0.1
	for _, shift := range e.Shifts {
		for _, level := range shift.Levels {
			largest = max(largest, level.Control, level.Share)
		}
	}
	return math.Ceil(10*largest) / 10
}

// cameraEffect is a row of the table that describes an arm's camera.
type cameraEffect struct{ Title, Range, Parameter string }

func cameraEffects(s *loop.Space) (effects []cameraEffect) {
	for _, f := range lists.Filter(s.Factors, func(f loop.Factor) bool { return f.Camera != "" }) {
		effect := cameraEffect{Title: space.FindCameraParameter(f.Camera).Title, Parameter: f.Camera}
		switch {
		case f.Kind == space.Numeric:
			effect.Range = cameraValues(&f, f.Levels[0].Low, space.Inclusive(&f, f.Levels[len(f.Levels)-1].High))
		case len(f.Levels) > 1:
			effect.Range = "in some samples"
		default:
			effect.Range = "always " + f.Levels[0].Name
		}
		effects = append(effects, effect)
	}
	return effects
}
