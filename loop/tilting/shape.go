package tilting

import (
	"hone/internal/lists"
	"hone/loop/evidence"
)

// Real images have no labels, so a view pulls each class towards whatever resembles it. For shape that is right: a
// narrow 1 resembles real ones, and a wide 0 real zeros. But a class would also make up for its flaws with light or
// blur, from which a model could then tell the class. So classes may differ only in factors of shape, and only by the
// views of shape.

// factorsOfShape returns the stratified factors that affect the views of shape more than those of appearance. Views
// without a gap count too, since they still show what a factor changes. A camera frames all classes alike.
func (x *stepper) factorsOfShape() []*grid {
	if len(x.stratified) == 0 {
		return nil
	}

	onShape := map[*grid]float64{}
	onAppearance := map[*grid]float64{}
	for _, view := range x.Signals.Views {
		r, reason := x.regress(&view.Scores, rankTogether, interactions{grids: x.stratified})
		if reason != "" {
			continue
		}
		relevance := onAppearance
		if view.OfShape {
			relevance = onShape
		}
		for _, g := range x.stratified {
			relevance[g] = max(relevance[g], r.relevance(g))
		}
	}
	return lists.Filter(x.stratified, func(g *grid) bool { return g.Camera == "" && onShape[g] > onAppearance[g] })
}

// viewInteractions returns the effects that may differ between strata in a view.
func (x *stepper) viewInteractions(view *evidence.View) interactions {
	if view.OfShape {
		return interactions{grids: x.ofShape, onlyShifts: true}
	}
	return interactions{}
}
