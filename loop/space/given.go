package space

import (
	"math"
	"slices"

	"hone/internal/invalid"
	"hone/loop/internal/display"
)

// These limits bound the size of a round's probability tables and the cost of computing with them.
const (
	MaxClasses = 10_000
	MaxTables  = 1 << 17 // shares in the rows of all factors together
)

// Given is a conditional probability table: it makes a factor's shares depend on the level of an earlier
// factor or on the space's hidden class, a latent variable that lets several factors vary together. The target and
// every base are thus trees of p(child | parent).
//
// For example, if light depends on weather (clear, rain, fog), Rows {{0.1, 0.9}, {0.6, 0.4}} with Of {0, 1, 1} gives
// light the first distribution in clear weather, and the second in rain and fog.
type Given struct {
	// Factor is the index of the parent factor, or Hidden.
	Factor int `json:"factor"`
	// Rows are distributions over this factor's levels; each sums to 1.
	Rows [][]float64 `json:"rows"`
	// Of maps each level of the parent factor, or each class, to an index into Rows. An entry is None where
	// this factor is absent.
	Of []int `json:"of"`
}

const (
	// Hidden denotes the space's hidden class in place of a factor index.
	Hidden = -1
	// None replaces a row index where the factor is absent.
	None = -1
)

// hidden is the position of the hidden class among the marginals: after all factors.
func (s *Space) hidden() int { return len(s.Factors) }

// NumNodes returns the number of marginals in a distribution over the space. A node is a factor or, if the space
// has classes, the hidden class.
func NumNodes(s *Space) int {
	if len(s.Classes) > 0 {
		return len(s.Factors) + 1
	}
	return len(s.Factors)
}

// NumLevels is the number of levels of a factor, or of classes.
func NumLevels(s *Space, node int) int {
	if node == s.hidden() {
		return len(s.Classes)
	}
	return len(s.Factors[node].Levels)
}

// parentNode is the node that a factor's shares depend on, or -1.
func (s *Space) parentNode(f int) int {
	switch g := s.Factors[f].Given; {
	case g == nil:
		return -1
	case g.Factor == Hidden:
		return s.hidden()
	default:
		return g.Factor
	}
}

// dependsOnClass reports whether the factor's shares are given by the hidden class.
func dependsOnClass(f Factor) bool { return f.Given != nil && f.Given.Factor == Hidden }

// parents returns the factors that determine factor f's presence or distribution.
func (s *Space) parents(f int) []int {
	var parents []int
	if when := s.Factors[f].When; when != nil {
		parents = append(parents, when.Factor)
	}
	g := s.Factors[f].Given
	if g != nil && g.Factor != Hidden && !slices.Contains(parents, g.Factor) {
		parents = append(parents, g.Factor)
	}
	return parents
}

// validateClasses checks the hidden classes.
func (s *Space) validateClasses() error {
	if len(s.Classes) == 0 {
		return nil
	}
	if len(s.Classes) > MaxClasses {
		return invalid.TooMany("classes", len(s.Classes), "classes", MaxClasses)
	}
	if err := validateShares("classes", "the classes", s.Classes); err != nil {
		return err
	}
	if slices.ContainsFunc(s.Factors, dependsOnClass) {
		return nil
	}
	return invalid.Errorf("classes", "no factor depends on the class").
		WithRemedy("say what differs between the classes, or leave them out")
}

// validateShares checks that shares form a probability distribution.
func validateShares(field, subject string, shares []float64) error {
	sum := 0.0
	for i, share := range shares {
		if !(share >= 0) || math.IsInf(share, 0) {
			return invalid.Errorf(invalid.Index(field, i), "%v is not a share", share).
				WithRemedy("a finite number >= 0")
		}
		sum += share
	}

	if math.Abs(sum-1) > 1e-6 {
		return invalid.Errorf(field, "the shares of %s sum to %v", subject, sum).WithRemedy("they must sum to 1")
	}
	return nil
}

// validateGiven checks the Given of factor i. Earlier factors must already be validated.
func (s *Space) validateGiven(i int, field string) error {
	f := &s.Factors[i]
	g := f.Given
	if g == nil {
		return nil
	}

	field += ".given"
	parentName := "the class"
	switch {
	case g.Factor == Hidden && len(s.Classes) == 0:
		return invalid.Errorf(field, "factor %q depends on the class, but the space has no classes", f.Name)
	case g.Factor != Hidden && (g.Factor < 0 || g.Factor >= i):
		return invalid.Errorf(field, "factor %q depends on a factor that is not declared before it", f.Name).
			WithRemedy("move the other factor up")
	case g.Factor != Hidden:
		parentName = "factor " + display.Quote(s.Factors[g.Factor].Name)
		if !PresentWith(s, g.Factor, f) {
			return invalid.Errorf(field, "factor %q may be absent where factor %q is present",
				s.Factors[g.Factor].Name, f.Name).
				WithRemedy("give factor %q the same condition, or let it depend on a factor that is always present",
					f.Name)
		}
	}

	if len(g.Of) != NumLevels(s, s.parentNode(i)) {
		return invalid.Errorf(field, "%d rows are assigned, but %s has %d levels",
			len(g.Of), parentName, NumLevels(s, s.parentNode(i)))
	}

	// The tables of all factors so far count towards one limit.
	size := 0
	for _, other := range s.Factors[:i+1] {
		if other.Given != nil {
			size += len(other.Given.Rows) * len(other.Levels)
		}
	}

	if size > MaxTables {
		return invalid.Errorf(field,
			"the rows of this factor and those before it have %d shares; at most %d are allowed", size, MaxTables).
			WithRemedy("fewer levels or classes, or factors that do not depend on others")
	}

	for r, row := range g.Rows {
		rowField := invalid.Index(field+".rows", r)
		if len(row) != len(f.Levels) {
			return invalid.Errorf(rowField, "%d shares for the %d levels of factor %q", len(row), len(f.Levels), f.Name)
		}
		if err := validateShares(rowField, "factor "+display.Quote(f.Name), row); err != nil {
			return err
		}
	}

	// Every level of the parent needs a row, unless the factor is absent at that level.
	for l, r := range g.Of {
		absent := AbsentAt(f.When, g.Factor, l)
		hasRow := r >= 0 && r < len(g.Rows)
		rightlyOmitted := r == None && absent
		if !hasRow && !rightlyOmitted {
			return invalid.Errorf(invalid.Index(field+".of", l), "factor %q has no row for level %d of %s",
				f.Name, l, parentName)
		}
	}

	for _, level := range f.Levels {
		if level.Target != 0 {
			return invalid.Errorf(field, "level %q of factor %q has a target share of its own", level.Name, f.Name).
				WithRemedy("give shares either per level or under given, not both")
		}
	}
	return s.validateSticky(i, field)
}

// PresentWith reports whether factor g is present wherever f is, judging by their
// conditions.
func PresentWith(s *Space, g int, f *Factor) bool {
	required := s.Factors[g].When
	if required == nil {
		return true
	}

	// Follow the chain of f's conditions. g is present if f's presence depends on g itself, or on g's own parent with
	// levels that g's condition allows too.
	for when := f.When; when != nil; when = s.Factors[when.Factor].When {
		if when.Factor == g {
			return true
		}
		if when.Factor == required.Factor {
			return !slices.ContainsFunc(when.Levels, func(l int) bool { return !required.Contains(l) })
		}
	}
	return false
}

// AbsentAt reports whether the condition when, which may be nil, makes its factor absent at this level of parent.
func AbsentAt(when *LevelSet, parent, level int) bool {
	return when != nil && when.Factor == parent && !when.Contains(level)
}

// validateSticky rejects a sticky factor, which keeps its value over a block of consecutive samples, if its parent may
// change within such a block.
func (s *Space) validateSticky(i int, field string) error {
	f := &s.Factors[i]
	if f.Sticky <= 1 || f.Pin != nil {
		return nil
	}

	// The parent is constant within a block if it is pinned, or if its own blocks are a multiple of the factor's.
	parent := s.parentNode(i)
	pinned := parent != s.hidden() && s.Factors[parent].Pin != nil
	if pinned || Stickiness(s, parent)%f.Sticky == 0 {
		return nil
	}

	if parent == s.hidden() {
		return invalid.Errorf(field, "sticky factors that depend on the class have incompatible block sizes %d and %d",
			f.Sticky, Stickiness(s, parent)).
			WithRemedy("the largest sticky value must be a multiple of all the others")
	}
	return invalid.Errorf(field, "factor %q is sticky over %d samples, but depends on factor %q, which is not",
		f.Name, f.Sticky, s.Factors[parent].Name).
		WithRemedy("make %q sticky as well, by %d or a multiple", s.Factors[parent].Name, f.Sticky)
}

// Stickiness returns the number of consecutive samples that share a node's value. The hidden class is as sticky as
// the stickiest factor that depends on it.
func Stickiness(s *Space, node int) int {
	if node < s.hidden() {
		return max(1, s.Factors[node].Sticky)
	}
	largest := 1
	for f := range s.Factors {
		if s.parentNode(f) == node && s.Factors[f].Pin == nil {
			largest = max(largest, s.Factors[f].Sticky)
		}
	}
	return largest
}
