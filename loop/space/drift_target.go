package space

import (
	"math"
	"reflect"
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/internal/display"
)

// Retarget returns a copy of the space whose target has the observed shares for the drifted factors and is
// otherwise unchanged. If a factor's shares depend on another factor, each of its rows is rescaled, which
// preserves the odds ratios between the two. If they depend on the hidden class, the class shares change too.
// Retarget returns an *Error if nothing has drifted.
func (s *Space) Retarget(d *Drift) (*Space, error) {
	// No change of shares can express a drift that is due only to new values, those for which the space has no level.
	// Ignore such factors, in a copy of d.
	d = &Drift{Factors: slices.Clone(d.Factors)}
	var onlyNew []string
	for i := range d.Factors {
		if f := &d.Factors[i]; f.OnlyNew {
			f.Drifted = false
			onlyNew = append(onlyNew, s.Factors[f.Factor].Name)
		}
	}

	next := s.clone()
	next.Classes = append([]float64(nil), s.Classes...)
	var refitted []*FactorDrift
	hasConditional := false

	// changed marks the nodes whose shares move. The hidden class does if a factor that depends on it has drifted.
	changed := make([]bool, s.hidden()+1)
	for i := range d.Factors {
		if f := &d.Factors[i]; f.Drifted && dependsOnClass(s.Factors[f.Factor]) {
			changed[s.hidden()] = true
		}
	}

	// Choose the factors to refit, and copy their shares, so that s stays as it is. An independent factor gets its new
	// shares (LevelDrift.Next) at once, and a dependent one from the fitting below. d.Factors is in the space's order,
	// so a parent is marked as changed before its children are visited.
	for i := range d.Factors {
		f := &d.Factors[i]
		factor := &next.Factors[f.Factor]
		g := factor.Given
		// If a factor's parent moves, the factor would move away from its observed shares, so it is refitted too.
		parentMoved := g != nil && changed[s.parentNode(f.Factor)]
		switch {
		case g != nil && (f.Drifted || parentMoved):
			factor.Given = &Given{Factor: g.Factor, Of: slices.Clone(g.Of), Rows: lists.Map(g.Rows, slices.Clone)}
			hasConditional = true
		case f.Drifted:
			factor.Levels = slices.Clone(factor.Levels)
			for l := range factor.Levels {
				factor.Levels[l].Target = f.Levels[l].Next
			}
		default:
			continue
		}

		refitted = append(refitted, f)
		changed[f.Factor] = true
	}

	if len(refitted) == 0 && len(onlyNew) > 0 {
		return nil, invalid.Errorf("target",
			"no share has drifted, but deployment shows values of %s that the space lacks", display.Join(onlyNew)).
			WithRemedy("add levels for them, or widen the edges, and put the space; hone space drift %s lists them",
				s.Name)
	}

	if len(refitted) == 0 {
		return nil, invalid.Errorf("target", "nothing has drifted: the target of %s stays as it is", s.Name).
			WithRemedy("hone space drift %s shows what was observed", s.Name)
	}

	// Without constraints and dependent factors, the shares that were set above are exact.
	if len(s.Constraints) > 0 || hasConditional {
		if err := next.fitProportionally(refitted); err != nil {
			return nil, err
		}
	}

	// Round the result, which may make rows equal.
	for _, f := range refitted {
		factor := &next.Factors[f.Factor]
		factor.eachRow(roundShares)
		if dependsOnClass(s.Factors[f.Factor]) {
			factor.Given.deduplicate()
		}
	}

	if changed[s.hidden()] {
		roundShares(next.Classes)
	}
	return next, next.Validate()
}

// fitProportionally adjusts the target in place until the factors' marginals match their new shares. Setting the shares
// is not enough, because constraints remove mass, and parents have shares of their own. This is iterative proportional
// fitting (Deming and Stephan 1940).
func (s *Space) fitProportionally(refitted []*FactorDrift) error {
	const iterations = 20
	for range iterations {
		shares, err := s.TargetShares()
		if err != nil {
			return err
		}

		for _, f := range refitted {
			// Scale each level by its wanted share over its current one, among the scenarios that have the factor.
			present := lists.Sum(shares[f.Factor])
			scale := make([]float64, len(f.Levels))
			for l, share := range shares[f.Factor] {
				scale[l] = 1
				if share > 0 {
					scale[l] = f.Levels[l].Next / (share / present)
				}
			}
			s.scaleTarget(f.Factor, scale)
		}
	}
	return nil
}

// scaleTarget multiplies the shares of factor f's levels by the entries of scale. If the factor depends on the
// hidden class, the class shares are reweighted accordingly.
func (s *Space) scaleTarget(f int, scale []float64) {
	if dependsOnClass(s.Factors[f]) {
		g := s.Factors[f].Given
		// By Bayes' rule, a class's share is multiplied by the total of its row after scaling. g.Of gives the row of
		// each class, and is None (-1) for a class in which the factor is absent.
		sum := 0.0
		for k, row := range g.Of {
			if row >= 0 {
				weight := 0.0
				for l, share := range g.Rows[row] {
					weight += share * scale[l]
				}
				s.Classes[k] *= weight
			}
			sum += s.Classes[k]
		}

		for k := range s.Classes {
			s.Classes[k] /= sum
		}
	}
	s.Factors[f].scaleShares(scale)
}

// deduplicate merges equal rows, ordering the rows by first use.
func (g *Given) deduplicate() {
	rows := g.Rows
	g.Rows = nil
	for i, r := range g.Of {
		if r < 0 {
			continue
		}
		at := slices.IndexFunc(g.Rows, func(row []float64) bool { return slices.Equal(row, rows[r]) })
		if at < 0 {
			at = len(g.Rows)
			g.Rows = append(g.Rows, rows[r])
		}
		g.Of[i] = at
	}
}

// scaleShares multiplies each level's share in every row, and renormalizes the rows.
func (f *Factor) scaleShares(scale []float64) {
	f.eachRow(func(row []float64) {
		sum := 0.0
		for l := range row {
			row[l] *= scale[l]
			sum += row[l]
		}
		for l := range row {
			row[l] /= sum
		}
	})
}

// eachRow calls change on the factor's target shares, or on each row of its Given, to modify them in place.
func (f *Factor) eachRow(change func(row []float64)) {
	if f.Given != nil {
		for _, row := range f.Given.Rows {
			change(row)
		}
		return
	}

	row := lists.Map(f.Levels, func(l Level) float64 { return l.Target })
	change(row)
	for l := range row {
		f.Levels[l].Target = row[l]
	}
}

// roundShares rounds shares to four decimals for readability. Lists of more than 100 shares get six decimals. A
// positive share stays positive, and the largest takes up the rounding error, so that the sum stays 1.
func roundShares(shares []float64) {
	precision := 1e4
	largest := 0
	if len(shares) > 100 {
		precision = 1e6
	}

	remainder := precision
	for l, share := range shares {
		units := math.Round(share * precision)
		if share > 0 {
			units = max(units, 1)
		}
		shares[l] = units / precision
		remainder -= units
		if shares[l] > shares[largest] {
			largest = l
		}
	}
	shares[largest] = math.Round(shares[largest]*precision+remainder) / precision
}

// SameButTarget reports whether two versions of a space differ at most in their target shares and metadata.
// If so, a scenario has the same codes in both.
func (s *Space) SameButTarget(other *Space) bool {
	stripped := func(s *Space) *Space {
		bare := s.clone()
		bare.Version = 0
		bare.Owner = ""
		bare.Description = ""
		bare.Approve = ""
		bare.Visibility = ""
		bare.StoreAnswers = ""
		bare.Classes = make([]float64, len(s.Classes))

		for f := range bare.Factors {
			bare.Factors[f].Levels = slices.Clone(bare.Factors[f].Levels)
			for l := range bare.Factors[f].Levels {
				bare.Factors[f].Levels[l].Target = 0
			}

			if g := bare.Factors[f].Given; g != nil {
				// Keep only whether there is a row: None (-1) stays, and every index of a row becomes 0.
				bare.Factors[f].Given = &Given{
					Factor: g.Factor,
					Of:     lists.Map(g.Of, func(row int) int { return min(row, 0) }),
				}
			}
		}
		return bare
	}

	return reflect.DeepEqual(stripped(s), stripped(other))
}
