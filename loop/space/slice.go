package space

import (
	"cmp"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
)

// MaxOrder is the largest number of predicates in a slice.
const MaxOrder = 6

// Predicate is one condition of a slice: factor = level, both as indices. For ordered levels it may also
// match a run of adjacent levels.
type Predicate struct {
	Factor int `json:"factor"`
	Level  int `json:"level"`
	// Run is the number of additional levels after Level that match; 0 means Level alone. A run never covers
	// all levels.
	Run int `json:"run,omitempty"`
}

// Last is the last level for which the predicate holds.
func (p Predicate) Last() int { return p.Level + p.Run }

// Holds reports whether a code is one of the predicate's levels.
func (p Predicate) Holds(code Code) bool { return int(code) >= p.Level && int(code) <= p.Level+p.Run }

// within reports whether another predicate holds wherever this one does.
func (p Predicate) within(q Predicate) bool {
	return p.Factor == q.Factor && p.Level >= q.Level && p.Last() <= q.Last()
}

// Slice is a conjunction of predicates over distinct factors, sorted by factor. The empty slice matches every
// scenario.
type Slice []Predicate

// Matches reports whether a coded scenario lies in the slice. It is false if any factor of the slice is
// unknown or absent.
func (s Slice) Matches(codes []Code) bool {
	for _, p := range s {
		if !p.Holds(codes[p.Factor]) {
			return false
		}
	}
	return true
}

// Equal reports whether two slices have the same predicates.
func (s Slice) Equal(t Slice) bool { return slices.Equal(s, t) }

// Within reports whether s is a subset of t: for every predicate of t, s has an equal or narrower one.
func (s Slice) Within(t Slice) bool {
	for _, q := range t {
		if p := s.Of(q.Factor); p == nil || !p.within(q) {
			return false
		}
	}
	return true
}

// Of returns the slice's predicate on a factor, or nil.
func (s Slice) Of(factor int) *Predicate {
	return lists.Find(s, func(p *Predicate) bool { return p.Factor == factor })
}

// Level returns the one level that the slice fixes for a factor, or -1.
func (s Slice) Level(factor int) int {
	if p := s.Of(factor); p != nil && p.Run == 0 {
		return p.Level
	}
	return -1
}

// With returns the slice with one more predicate, in order. It replaces a predicate on
// the same factor.
func (s Slice) With(p Predicate) Slice {
	out := append(slices.DeleteFunc(slices.Clone(s), func(q Predicate) bool { return q.Factor == p.Factor }), p)
	slices.SortFunc(out, func(a, b Predicate) int { return a.Factor - b.Factor })
	return out
}

// CompareNarrowFirst is a comparison function that sorts a slice before the slices that contain it.
func CompareNarrowFirst(s Slice, t Slice) int {
	runs := func(s Slice) int { return lists.SumOf(s, func(p Predicate) int { return p.Run }) }
	return cmp.Or(len(t)-len(s), runs(s)-runs(t))
}

// CompareSlices orders slices by (order, factors, levels, runs). Ties are broken in this order
// everywhere.
func CompareSlices(s Slice, t Slice) int {
	if d := len(s) - len(t); d != 0 {
		return d
	}

	for i := range s {
		if d := s[i].Factor - t[i].Factor; d != 0 {
			return d
		}
	}

	for i := range s {
		if d := s[i].Level - t[i].Level; d != 0 {
			return d
		}
	}

	for i := range s {
		if d := s[i].Run - t[i].Run; d != 0 {
			return d
		}
	}
	return 0
}

// Describe formats the slice with factor and level names: "light=low ∧ speed=[40,60)". The empty slice is
// "everything".
func (s *Space) Describe(slice Slice) string {
	if len(slice) == 0 {
		return "everything"
	}
	parts := lists.Map(slice, func(p Predicate) string {
		return s.Factors[p.Factor].Name + "=" + s.Factors[p.Factor].Spell(p)
	})
	return strings.Join(parts, " ∧ ")
}

// Names returns the slice as a map from factor name to level name or run of levels.
func (s *Space) Names(slice Slice) map[string]string {
	names := make(map[string]string, len(slice))
	for _, p := range slice {
		names[s.Factors[p.Factor].Name] = s.Factors[p.Factor].Spell(p)
	}
	return names
}

// ValidateSlice rejects a slice that is empty, names an unknown factor or level, repeats a factor, has more
// than MaxOrder predicates, or cannot occur because one of its factors is absent wherever another of its
// predicates holds. It also rejects runs of unordered levels and runs of all levels.
func (s *Space) ValidateSlice(field string, slice Slice) error {
	if len(slice) == 0 {
		return invalid.Errorf(field, "the slice has no predicate")
	}
	if len(slice) > MaxOrder {
		return invalid.Errorf(field, "the slice has %d predicates; at most %d are allowed", len(slice), MaxOrder)
	}
	return ValidatePredicates(s, field, slice)
}

// ValidatePredicates is ValidateSlice for a slice of any length, including the empty
// one.
func ValidatePredicates(s *Space, field string, slice Slice) error {
	previous := -1
	for _, p := range slice {
		if p.Factor <= previous || p.Factor >= len(s.Factors) {
			return invalid.Errorf(field, "the predicates of a slice name distinct factors of the space, in order")
		}

		previous = p.Factor
		if p.Level < 0 || p.Level >= len(s.Factors[p.Factor].Levels) {
			return invalid.Errorf(field, "factor %q has no level %d", s.Factors[p.Factor].Name, p.Level)
		}

		if p.Run != 0 {
			if err := s.Factors[p.Factor].validateRun(field, p); err != nil {
				return err
			}
		}
	}

	for _, p := range slice {
		when := s.Factors[p.Factor].When
		if when == nil {
			continue
		}
		if parent := slice.Of(when.Factor); parent != nil && !when.intersects(*parent) {
			return invalid.Errorf(field, "%s cannot occur: %q is absent there",
				s.Describe(slice), s.Factors[p.Factor].Name)
		}
	}
	return nil
}
