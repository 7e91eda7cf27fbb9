package space

import "slices"

// Enumerate enumerates the distinct feasible scenarios that the component can draw. It returns nil if that would
// examine more than limit combinations, feasible or not. If levels depend on the hidden class, the result may
// include scenarios that no class produces; their density is 0.
func (p *ComponentSampler) Enumerate(limit int) [][]Code {
	s := p.space
	var all [][]Code
	codes := make([]Code, len(s.Factors))

	// visit tries every value of factor f and the later ones, and returns false once the limit is exceeded.
	var visit func(f int) bool
	visit = func(f int) bool {
		if f == len(codes) {
			limit--
			if limit >= 0 && Feasible(s, codes) {
				all = append(all, slices.Clone(codes))
			}
			return limit >= 0
		}

		codes[f] = Absent
		if !Present(&s.Factors[f], codes) {
			return visit(f + 1)
		}

		for l := range s.Factors[f].Levels {
			if !p.canTake(f, l, codes) {
				continue
			}
			codes[f] = Code(l)
			if !visit(f + 1) {
				return false
			}
		}
		return true
	}
	if !visit(0) {
		return nil
	}
	return all
}

// canTake reports whether factor f can take a level given the codes of earlier factors. For a class-dependent
// factor, any class suffices.
func (p *ComponentSampler) canTake(f, level int, codes []Code) bool {
	m := p.marginals[f]
	levels := NumLevels(p.space, f)
	if p.space.parentNode(f) != p.space.hidden() {
		row := p.space.row(p.marginals, f, codes, 0)
		return row != nil && LevelMass(row, level) > 0
	}

	for r := range len(m) / levels {
		if LevelMass(MarginalRow(m, r, levels), level) > 0 {
			return true
		}
	}
	return false
}
