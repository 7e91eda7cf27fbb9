package report

import (
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/loop"
	loopspace "hone/loop/space"
)

// Figure is a headline number: the accuracy of a campaign's newest model in a slice. The embedded curves have one point
// per model version, for the campaign and for its control, the campaign that it is compared with.
type Figure struct {
	*api.SliceCurves
	// Now is the slice's newest point, and Other the control's counterpart, or nil.
	Now, Other *AccuracyPoint
}

// NewFigure returns the figure of a slice, or nil if no model was evaluated on it.
func NewFigure(s *api.SliceCurves) *Figure {
	if len(s.Campaign) == 0 {
		return nil
	}
	now := &s.Campaign[len(s.Campaign)-1]
	return &Figure{s, now, Counterpart(s.Control, now)}
}

// Title names the figure by the origin of its examples, as in "real accuracy".
func (f *Figure) Title() string {
	return strings.TrimSpace(verdicts.OriginText(f.Now.Origin) + " accuracy")
}

// Counterpart returns the control's newest point of the same round as p or, if it has none, its newest point with as
// many training samples. It returns nil if there is neither.
func Counterpart(control []AccuracyPoint, p *AccuracyPoint) (found *AccuracyPoint) {
	for i, q := range slices.Backward(control) {
		if q.Round == p.Round {
			return &control[i]
		} else if found == nil && q.Samples == p.Samples {
			found = &control[i]
		}
	}
	return found
}

// Figures are the key figures of a campaign's newest model. One that does not apply is nil.
type Figures struct {
	Overall *Figure
	// Worst is the slice with the lowest accuracy. ControlWorst is the slice in which the control has its lowest, which
	// is Other; it may be another slice.
	Worst, ControlWorst *Figure
}

// KeyFigures returns the key figures of curves that begin with the whole space. If the evaluation set pins slices, only
// those can be the worst: it has samples that were drawn specifically from them. Otherwise every slice on which the
// newest model was evaluated can, however few its outcomes, so callers should show their number.
func KeyFigures(curves []api.SliceCurves) (f Figures) {
	f.Overall = NewFigure(&curves[0])
	anyPinned := slices.ContainsFunc(curves, func(s api.SliceCurves) bool { return s.Pinned && len(s.Campaign) > 0 })
	for i := range curves[1:] {
		s := NewFigure(&curves[i+1])

		// Skip a slice that has no points, is not pinned although others are, or lacks the newest model.
		if s == nil || s.Pinned != anyPinned {
			continue
		}
		if f.Overall != nil && s.Now.ModelVersion != f.Overall.Now.ModelVersion {
			continue
		}

		if f.Worst == nil || s.Now.Accuracy < f.Worst.Now.Accuracy {
			f.Worst = s
		}
		if s.Other != nil && (f.ControlWorst == nil || s.Other.Accuracy < f.ControlWorst.Other.Accuracy) {
			f.ControlWorst = s
		}
	}

	return f
}

// chartedSlices returns the whole space and the slices that get a curve: those that evalDecision pins, and then the
// boosted ones. evalDecision is the first decision of the campaign that generated the evaluation set, or nil. Pinned
// slices that the space lacks are skipped.
func chartedSlices(space *loop.Space, evalDecision *api.Decision, boosted []loop.Slice) []SliceAccuracy {
	out := []SliceAccuracy{{Name: space.Describe(nil), Slice: map[string]string{}}}
	add := func(slice loop.Slice, pinned bool) {
		isListed := slices.ContainsFunc(out, func(s SliceAccuracy) bool { return s.slice.Equal(slice) })
		if len(out) <= maxSlices && !isListed { // the whole space does not count towards the limit
			out = append(out, SliceAccuracy{
				Name:  space.Describe(slice),
				Slice: space.Names(slice),
				Asked: pinned,
				slice: slice,
			})
		}
	}

	if evalDecision != nil {
		for _, c := range evalDecision.Components {
			if slice, ok := sliceOf(space, c.Slice); ok && loopspace.Source(c.Source) == loopspace.SourcePinned {
				add(slice, true)
			}
		}
	}

	for _, slice := range boosted {
		add(slice, false)
	}
	return out
}

// curvesOf converts slices to the API's form.
func curvesOf(list []SliceAccuracy) (out []api.SliceCurves) {
	for _, s := range list {
		out = append(out, api.SliceCurves{
			Name:     s.Name,
			Slice:    s.Slice,
			Pinned:   s.Asked,
			Campaign: append([]AccuracyPoint{}, s.Campaign...),
			Control:  s.Control,
		})
	}
	return out
}
