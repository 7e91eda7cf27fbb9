package promotion

import "hone/api"

// Point is the state of production after a night, or after an action other than a deployment.
type Point struct {
	Entry *api.LoopEntry
	// Day is the night's, or that of the action.
	Day string
	// Production is the night of the deployed model. It is nil before the first deployment.
	Production *api.Night
	// Fixed is the figure of that model. Random is the night's [CurrentFigure]. Either may be nil.
	Fixed, Random *api.ModelFigure
}

// Curve returns a point for each night and action, in the order of the history. A night that was run again has one for each run.
func Curve(entries []api.LoopEntry) (curve []Point) {
	replay(entries, func(s *Standing, e *api.LoopEntry) {
		isDelivery := e.Action == api.LoopDeployed || e.Action == api.LoopDeployFailed
		if isDelivery && curve != nil { // it completes the entry before it
			curve[len(curve)-1].setProduction(s)
		}
		if e.Action == api.LoopDeployed {
			return
		}

		p := Point{Entry: e, Day: dayOf(e)}
		p.setProduction(s)
		if e.Night != nil && IsDecided(e.Night) {
			p.Random = CurrentFigure(e.Night)
		}
		curve = append(curve, p)
	})
	return curve
}

func (p *Point) setProduction(s *Standing) {
	p.Production = s.Deployed()
	p.Fixed = nil
	if p.Production != nil {
		p.Fixed = s.FixedFigure(p.Production)
	}
}
