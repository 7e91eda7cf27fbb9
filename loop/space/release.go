package space

import "hone/internal/lists"

// Release is the comparison of a version of a campaign's generator with an earlier one (C54). Package release makes
// the comparison.
type Release struct {
	// Generator and Previous are the two versions, as NAME@VERSION.
	Generator string `json:"generator"`
	Previous  string `json:"previous"`
	// Round is the first round that was decided with this record.
	Round int `json:"round"`
	// Pairs counts the scenarios for which the samples of both versions were compared.
	Pairs    int              `json:"pairs,omitempty"`
	Findings []ReleaseFinding `json:"findings,omitempty"`
	// Trusted marks a version that a user has accepted. It has no findings.
	Trusted bool `json:"trusted,omitempty"`
}

// ReleaseFinding is a difference between two versions of a generator, in one slice.
type ReleaseFinding struct {
	// Kind is one of the kinds that package release declares.
	Kind string `json:"kind"`
	// Where has the slice's levels by factor. Names outlast a change of the space, unlike indices.
	Where map[string]string `json:"where,omitempty"`
	// Text is a clause that names the slice and the difference.
	Text string `json:"text"`
	// IsFault is set if the outcomes on the version's samples in the slice are no evidence.
	IsFault bool `json:"is_fault,omitempty"`
}

// Faults returns the findings that are faults.
func (r *Release) Faults() []ReleaseFinding {
	return lists.Filter(r.Findings, func(f ReleaseFinding) bool { return f.IsFault })
}

// SliceIn returns the finding's slice in a version of the space. The slice is wider if that version lacks a level.
func (f *ReleaseFinding) SliceIn(s *Space) (slice Slice) {
	for i := range s.Factors {
		name, isNamed := f.Where[s.Factors[i].Name]
		if level := s.Factors[i].Level(name); isNamed && level >= 0 {
			slice = append(slice, Predicate{Factor: i, Level: level})
		}
	}
	return slice
}
