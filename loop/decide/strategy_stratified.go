package decide

import (
	"hone/loop/roundnote"
	"hone/loop/space"
)

// stratifiedStrategy draws half of the samples from the deployment distribution. In the other half, all
// levels that occur in deployment are equally frequent, so that no level is rare. This combines proportional
// and equal allocation over strata (Cochran, Sampling Techniques, chapter 5). Each component follows a
// low-discrepancy sequence in every factor, so both halves are balanced down to single samples. If the
// policy's base share is above one half, the deployment part gets that share.
type stratifiedStrategy struct{ ignoresEvidence }

func (stratifiedStrategy) floor(*Policy) float64 { return 0 }

func (stratifiedStrategy) propose(d *decision) (proposal, error) {
	tilt := make([][]float64, len(d.space.Factors))
	for f := range tilt {
		// A factor with a conditional distribution has several rows of shares. Tilting by 1/share flattens each row.
		levels := len(d.space.Factors[f].Levels)
		for r := range len(d.round.Base[f]) / levels {
			row := space.MarginalRow(d.round.Base[f], r, levels)
			for l := range levels {
				multiplier := 0.0
				if share := space.LevelShare(row, l); share > 0 {
					multiplier = 1 / share
				}
				tilt[f] = append(tilt[f], multiplier)
			}
		}
	}

	d.note(roundnote.StrategyStratified)
	return proposal{curriculum: .5, tilt: tilt}, nil
}
