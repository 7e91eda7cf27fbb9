package space

// PinnedLevels lists every pinned factor with its level.
func PinnedLevels(s *Space) Slice {
	var pins Slice
	for f := range s.Factors {
		if pin := s.Factors[f].Pin; pin != nil {
			pins = append(pins, Predicate{Factor: f, Level: *pin})
		}
	}
	return pins
}

// ContradictedPin returns the pin that a slice contradicts, or nil. No sample is ever generated in such a slice.
func ContradictedPin(s *Space, slice Slice) *Predicate {
	for _, p := range slice {
		if pin := s.Factors[p.Factor].Pin; pin != nil && !p.Holds(Code(*pin)) {
			return &Predicate{Factor: p.Factor, Level: *pin}
		}
	}
	return nil
}

// unpinned returns a copy of the space without pins.
func (s *Space) unpinned() *Space {
	free := *s
	free.Factors = append([]Factor(nil), s.Factors...)
	for f := range free.Factors {
		free.Factors[f].Pin = nil
	}
	return &free
}
