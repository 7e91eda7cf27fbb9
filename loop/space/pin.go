package space

import (
	"hone/internal/invalid"
)

// PinnedLevels lists every pinned factor with its level. A pinned factor has that level in all generated samples.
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
	free := s.clone()
	for f := range free.Factors {
		free.Factors[f].Pin = nil
	}
	return free
}

// Holding returns the space with the factors of a valid hold pinned. A hold is a campaign's request to keep some
// factors at one level each in its training samples.
func Holding(s *Space, hold Slice) *Space {
	if len(hold) == 0 {
		return s
	}
	held := s.clone()
	for _, p := range hold {
		held.Factors[p.Factor].Pin = new(p.Level)
	}
	return held
}

// ValidateHold rejects a hold that names a run of levels, or with which no sample can be generated.
func ValidateHold(s *Space, hold Slice) error {
	if err := ValidatePredicates(s, "hold", hold); err != nil || len(hold) == 0 {
		return err
	}

	for _, p := range hold {
		if p.Run > 0 {
			return invalid.Errorf("hold", "%s is a range", s.Describe(Slice{p})).
				WithRemedy("hold the factor at one level")
		}
	}

	if pin := ContradictedPin(s, hold); pin != nil {
		return invalid.Errorf("hold", "the space pins %s", s.Describe(Slice{*pin})).WithRemedy("remove one of the two")
	}
	if Holding(s, hold).checkAcceptance() != nil {
		return invalid.Errorf("hold", "with %s, the constraints exclude almost every scenario", s.Describe(hold)).
			WithRemedy("hold another level")
	}
	return nil
}
