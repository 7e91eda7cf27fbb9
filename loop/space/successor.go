package space

// Successor maps a factor and level of from, another version of the space, to their indices in s. It matches
// by name, former name or equal bin edges, and returns -1 where there is no match.
func (s *Space) Successor(from *Space, factor, level int) (f, l int) {
	old := &from.Factors[factor]
	f = s.Factor(old.Name)
	if f < 0 {
		for i := range s.Factors {
			if s.Factors[i].Was == old.Name {
				f = i
			}
		}
	}

	if f < 0 {
		return -1, -1
	}

	bin := &old.Levels[level]
	l = s.Factors[f].Level(bin.Name)
	if l >= 0 {
		return f, l
	}

	for i, other := range s.Factors[f].Levels {
		sameEdges := bin.High > bin.Low && other.Low == bin.Low && other.High == bin.High
		if other.Was == bin.Name || sameEdges {
			l = i
		}
	}
	return f, l
}

// Translate maps a slice of from, another version of the space, to the factors and levels of s. ok is false
// if s has no equivalent slice.
func (s *Space) Translate(from *Space, slice Slice) (out Slice, ok bool) {
	for _, p := range slice {
		f, first := s.Successor(from, p.Factor, p.Level)
		_, last := s.Successor(from, p.Factor, p.Last())
		if first < 0 || last < first {
			return nil, false
		}
		out = out.With(Predicate{Factor: f, Level: first, Run: last - first})
	}
	return out, ValidatePredicates(s, "", out) == nil
}

// PresentName returns the name of the level that had the given name, or else that name itself.
func PresentName(f *Factor, name string) string {
	for _, level := range f.Levels {
		if level.Was != "" && level.Was == name {
			return level.Name
		}
	}
	return name
}
