package promotion

import "hone/api"

// Point has the figures of the model that was in production after a night. Either may be nil.
type Point struct {
	Night         *api.Night
	Fixed, Random *api.ModelFigure
}

// Curve returns a point for each night that has decided on a model, from the first promotion on.
func Curve(entries []api.LoopEntry) (curve []Point) {
	s := newStanding()
	for _, e := range current(entries) {
		s.add(e)
		if production := s.Production(); production != nil && e.Night != nil && IsDecided(e.Night) {
			curve = append(curve, Point{e.Night, s.FixedFigure(production), RecentFigure(e.Night)})
		}
	}
	return curve
}
