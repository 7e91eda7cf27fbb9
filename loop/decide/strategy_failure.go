package decide

import "hone/loop/roundnote"

// failureStrategy tilts every factor towards the levels that fail more than the rest:
// u(l) ∝ m(l)·clip(p(l)/p, 1/2, 2). p(l) is the level's failure rate in deployment, shrunk towards the
// overall rate p by 20 pseudo-rows. This mimics manual tuning from a table of failures per level. It cannot
// detect interactions between factors.
type failureStrategy struct{}

// Smoothing and clipping of a level's tilt.
const (
	levelSmoothing = 20 // pseudo-rows
	minLevelTilt   = .5
	maxLevelTilt   = 2
)

func (failureStrategy) floor(p *Policy) float64 { return p.Floor }

func (failureStrategy) propose(d *decision) (proposal, error) {
	e := d.reweightToDeployment()
	if e == nil || e.rate == 0 {
		return proposal{}, nil
	}

	tilt := neutralTilt(d.space)
	for f, levels := range e.levels(d.space) {
		for l := range levels {
			tilt[f][l] = min(max(minLevelTilt, levels[l].smoothed(e.rate, levelSmoothing)/e.rate), maxLevelTilt)
		}
	}
	d.note(roundnote.StrategyFailure, minLevelTilt, float64(maxLevelTilt), d.mostTilted(tilt))
	return proposal{curriculum: 1, tilt: tilt}, nil
}
