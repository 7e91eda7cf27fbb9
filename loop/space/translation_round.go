package space

import (
	"slices"

	"hone/internal/lists"
)

// Slices returns a round whose components and memory name slices of To, for a report on several rounds. Components keep
// their positions; one whose slice has no equivalent counts as the base. No sample can be drawn from the result.
func (t *Translation) Slices(r *Round) *Round {
	if t.keepsIndices() {
		return r
	}

	out := *r
	out.Components = lists.Map(r.Components, t.component)
	out.Memory = t.memory(&r.Memory)
	out.Twins = translateEach(t, r.Twins, func(x *Twin) *Slice { return &x.Slice })
	if r.Canary != nil {
		out.Canary = new(*r.Canary)
		out.Canary.Memory = t.memory(&r.Canary.Memory)
	}
	return &out
}

// keepsIndices reports whether To only appends factors and levels, so that every slice stays as it is.
func (t *Translation) keepsIndices() bool {
	for f, levels := range t.levels {
		if t.factors[f] != f || t.To.Factors[f].Kind != t.From.Factors[f].Kind {
			return false
		}
		for level, translated := range levels {
			if translated != level {
				return false
			}
		}
	}
	return true
}

// Previous returns a round as the input of the next decision, which uses To. Boosts, quarantines, the curriculum and the
// tilt continue wherever To has their levels. Replays depend on the result, so a change needs a new revision (I4).
func (t *Translation) Previous(r *Round) *Round {
	if t.IsIdentity() {
		return r
	}

	// A decision reads only the ratio of the curriculum to the base, so any base with all levels will do.
	out := *t.Slices(r)
	out.Base = BaseMarginals(t.To, 1)
	out.Target = TargetMarginals(t.To)
	out.Curriculum = t.curriculum(r, out.Base)
	out.Tilt = t.tilt(r.Tilt)
	out.Focus = nil // each round fits its own

	if r.Canary != nil {
		out.Canary = new(*out.Canary)
		out.Canary.Base = nil
		out.Canary.Curriculum = t.curriculum(r.Arm(true), out.Base)
		out.Canary.Tilt = t.tilt(r.Canary.Tilt)
		out.Canary.Focus = nil
	}

	if r.AssetDraws != nil {
		out.AssetDraws = &AssetDraws{Scenarios: r.AssetDraws.Scenarios, Cells: make([][]uint64, len(t.To.Factors))}
		for old, cells := range r.AssetDraws.Cells {
			if f := t.factors[old]; f >= 0 {
				out.AssetDraws.Cells[f] = cells
			}
		}
	}
	return &out
}

func (t *Translation) component(c Component) Component {
	slice, ok := t.Slice(c.Slice)
	c.Slice = slice
	if !ok {
		c.Reason = nil
	}

	if c.By != nil {
		by, ok := t.predicate(*c.By)
		c.By = nil
		if ok {
			c.By = &by
		}
	}
	c.Cover = translateEach(t, c.Cover, func(s *Slice) *Slice { return s })
	return c
}

// memory translates a decision's memory. Coverage starts anew, as it does with any new version.
func (t *Translation) memory(m *Memory) Memory {
	out := Memory{
		Slices: translateEach(t, m.Slices, func(x *Remembered) *Slice { return &x.Slice }),
		Probed: translateEach(t, m.Probed, func(x *Probed) *Slice { return &x.Slice }),
		Scores: translateEach(t, m.Scores, func(x *Scored) *Slice { return &x.Slice }),
		Tilted: m.Tilted,
	}
	slices.SortStableFunc(out.Slices, func(a, b Remembered) int { return CompareSlices(a.Slice, b.Slice) })
	out.Slices = slices.CompactFunc(out.Slices, func(a, b Remembered) bool { return a.Slice.Equal(b.Slice) })
	return out
}

// translateEach translates the slice of each item, and omits the items whose slice has no equivalent.
func translateEach[T any](t *Translation, items []T, sliceOf func(*T) *Slice) (out []T) {
	for _, item := range items {
		if slice, ok := t.Slice(*sliceOf(&item)); ok {
			*sliceOf(&item) = slice
			out = append(out, item)
		}
	}
	return out
}

// curriculum applies the multipliers of a round's curriculum to a base of To. Those that depend on another factor are
// left out.
func (t *Translation) curriculum(r *Round, base []Marginal) []Marginal {
	if r.Curriculum == nil {
		return nil
	}

	multipliers := make([][]float64, len(t.To.Factors))
	for old, row := range RecoverTilt(t.From, r.Base, r.Curriculum) {
		if f := t.factors[old]; f >= 0 && len(row) == len(t.levels[old]) {
			multipliers[f] = byNewLevel(t, old, row, 1)
		}
	}
	return ApplyTilt(t.To, base, multipliers)
}

// tilt translates a tilt. It returns nil if To has lost all its factors, or the factor of its strata.
func (t *Translation) tilt(old *Tilt) *Tilt {
	if old == nil || (old.By != nil && t.factors[*old.By] < 0) {
		return nil
	}

	out := *old
	if old.By != nil {
		out.By = new(t.factors[*old.By])
	}

	out.Factors = nil
	for _, f := range old.Factors {
		if t.factors[f.Factor] >= 0 {
			out.Factors = append(out.Factors, t.tiltedFactor(f, old.By))
		}
	}
	if len(out.Factors) == 0 {
		return nil
	}
	slices.SortFunc(out.Factors, func(a, b TiltedFactor) int { return a.Factor - b.Factor })
	return &out
}

// tiltedFactor gives a new level, or a new stratum, the mean odds of the others. A shape lasts only with its bins.
func (t *Translation) tiltedFactor(old TiltedFactor, by *int) TiltedFactor {
	byNewStratum := func(rows [][]float64) [][]float64 {
		if len(rows) < 2 {
			return rows
		}
		mean := lists.Tabulate(len(rows[0]), func(i int) float64 {
			return lists.SumOf(rows, func(row []float64) float64 { return row[i] }) / float64(len(rows))
		})
		return byNewLevel(t, *by, rows, mean)
	}

	out := TiltedFactor{Factor: t.factors[old.Factor], Ranks: byNewLevel(t, old.Factor, old.Ranks, .5)}
	for _, row := range byNewStratum(old.Odds) {
		out.Odds = append(out.Odds, byNewLevel(t, old.Factor, row, lists.Sum(row)/float64(len(row))))
	}
	if sameValues(&t.From.Factors[old.Factor], &t.To.Factors[out.Factor]) {
		out.Shape = byNewStratum(old.Shape)
		out.Failing = old.Failing
	}
	return out
}

// byNewLevel rearranges values that belong to the levels of a factor of From. A new bin takes the value of the old bin
// nearest to its middle, and any other new level gets the fallback.
func byNewLevel[T any](t *Translation, old int, values []T, fallback T) []T {
	from := &t.From.Factors[old]
	to := &t.To.Factors[t.factors[old]]
	return lists.Tabulate(len(to.Levels), func(level int) T {
		source := slices.Index(t.levels[old], level)
		if t.staysNumeric(old) {
			middle, _ := to.Value(Code(level), Whole/2)
			low, high := Extent(from)
			code, _ := from.Code(max(low, min(high, middle)))
			source = int(code)
		}

		if source < 0 || source >= len(values) {
			return fallback
		}
		return values[source]
	})
}
