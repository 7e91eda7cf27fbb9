package space

import "slices"

// The functions in this file derive a round's curriculum from its base. Here a tilt is a plain table of multipliers,
// by factor and level, that a strategy proposes. The type [Tilt], which is fitted to sample scores, is in
// round_tilt.go.

// ApplyTilt multiplies the mass of each level by its tilt, in every row, and renormalizes. A factor's tilt has
// one multiplier per level, or one per level and row. Pinned factors, factors without a tilt, and rows whose
// tilted mass would be zero are unchanged.
func ApplyTilt(s *Space, marginals []Marginal, tilt [][]float64) []Marginal {
	out := slices.Clone(marginals)
	for f := range s.Factors {
		levels := NumLevels(s, f)
		hasTilt := f < len(tilt) && (len(tilt[f]) == levels || len(tilt[f]) == len(out[f]))
		if !hasTilt || s.Factors[f].Pin != nil {
			continue
		}

		out[f] = out[f].mapRows(levels, func(r int, row Marginal) Marginal {
			multipliers := tilt[f]
			// A longer tilt has multipliers for each row of the marginal, row after row.
			if len(multipliers) > levels {
				multipliers = multipliers[r*levels:]
			}

			weights := make([]float64, levels)
			total := 0.0
			for l := range weights {
				// Not fused, so that it is the same on any machine.
				weights[l] = float64(LevelShare(row, l) * multipliers[l])
				total += weights[l]
			}

			if total > 0 && total <= maxTilt {
				return Quantise(weights)
			}
			return row
		})
	}

	return out
}

// maxTilt bounds the sum of a tilted row, so that infinity never gets into a marginal.
const maxTilt = 1e100

// RecoverTilt recovers the multipliers that turn base into tilted. They are 1 for levels with no mass in base, and
// nil for a factor whose levels or rows differ between the two.
func RecoverTilt(s *Space, base, tilted []Marginal) [][]float64 {
	out := make([][]float64, len(s.Factors))
	for f := range out {
		levels := NumLevels(s, f)
		inBoth := f < len(base) && f < len(tilted)
		if !inBoth || len(tilted[f]) != len(base[f]) || len(base[f])%levels != 0 {
			continue
		}

		for r := range len(base[f]) / levels {
			from := MarginalRow(base[f], r, levels)
			to := MarginalRow(tilted[f], r, levels)
			for l := range levels {
				multiplier := 1.0
				if mass := LevelMass(from, l); mass > 0 {
					multiplier = float64(LevelMass(to, l)) / float64(mass)
				}
				out[f] = append(out[f], multiplier)
			}
		}
	}

	return out
}

// Interpolate interpolates linearly between two trees of marginals. t ranges from 0 (from) to 1 (to).
func Interpolate(s *Space, from, to []Marginal, t float64) []Marginal {
	if t <= 0 {
		return from
	}
	if t >= 1 {
		return to
	}

	out := make([]Marginal, len(to))
	for node := range to {
		out[node] = to[node].mapRows(NumLevels(s, node), func(r int, row Marginal) Marginal {
			fromRow := MarginalRow(from[node], r, len(row))
			weights := make([]float64, len(row))
			for l := range weights {
				weights[l] = float64((1-t)*LevelShare(fromRow, l)) + float64(t*LevelShare(row, l))
			}
			return Quantise(weights)
		})
	}
	return out
}
