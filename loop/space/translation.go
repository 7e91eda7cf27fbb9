package space

import (
	"slices"
	"strconv"

	"hone/internal/lists"
)

// Translation restates slices, scenarios and rounds of one version of a space in the factors and levels of another
// (C47). Factors and levels match by name, also across renames, and numeric values are binned again. It is immutable.
type Translation struct {
	From, To *Space

	// factors has the index in To of each factor of From, or -1, and levels has the same for each of their levels. Both
	// are nil if the versions have the same factors and levels.
	factors []int
	levels  [][]int
}

// NewTranslation returns the translation between two versions, of which either may be the newer. between has the
// versions whose renames count besides their own.
func NewTranslation(from, to *Space, between ...*Space) *Translation {
	t := &Translation{From: from, To: to}
	if SameLevels(from, to) {
		return t
	}

	versions := append([]*Space{from, to}, between...)
	factorRenames := factorRenamesOf(versions)
	t.factors = factorRenames.match(factorNames(from), factorNames(to))
	for f := range from.Factors {
		old := &from.Factors[f]
		levels := slices.Repeat([]int{-1}, len(old.Levels))
		if next := t.factors[f]; next >= 0 {
			renamed := levelRenames(versions, factorRenames.aliases(old.Name))
			levels = renamed.match(LevelNames(old), LevelNames(&to.Factors[next]))
		}
		t.levels = append(t.levels, levels)
	}
	return t
}

// SameLevels reports whether two versions of a space have the same factors and levels, in the same order.
func SameLevels(a, b *Space) bool {
	return a == b || slices.EqualFunc(a.Factors, b.Factors, func(f, g Factor) bool {
		return f.Name == g.Name && sameValues(&f, &g)
	})
}

// sameValues reports whether each code and fraction means the same value in both factors.
func sameValues(f, g *Factor) bool {
	sameLevel := func(a, b Level) bool { return a.Name == b.Name && a.Low == b.Low && a.High == b.High }
	sameKind := f.Kind == g.Kind && f.Scale == g.Scale && f.Integer == g.Integer
	return sameKind && slices.EqualFunc(f.Levels, g.Levels, sameLevel)
}

func factorNames(s *Space) []string {
	return lists.Map(s.Factors, func(f Factor) string { return f.Name })
}

// renames links each name to its former and later names.
type renames map[string][]string

// RenamedLevels returns, by factor, the present name of each level for its other names in some versions of a space. The
// last version is the present one, and a name that it uses keeps its meaning. A factor is listed under all its names.
func RenamedLevels(versions ...*Space) map[string]map[string]string {
	present := versions[len(versions)-1]
	factorRenames := factorRenamesOf(versions)
	byFactor := map[string]map[string]string{}
	for i := range present.Factors {
		factor := &present.Factors[i]
		names := factorRenames.aliases(factor.Name)
		links := levelRenames(versions, names)
		isLevel := func(name string) bool { return factor.Level(name) >= 0 }

		renamed := map[string]string{}
		for name := range links {
			if level, isFound := lists.First(links.aliases(name), isLevel); isFound && level != name {
				renamed[name] = level
			}
		}
		for _, name := range names {
			if len(renamed) > 0 && (name == factor.Name || present.Factor(name) < 0) {
				byFactor[name] = renamed
			}
		}
	}
	return byFactor
}

func factorRenamesOf(versions []*Space) renames {
	r := renames{}
	for _, s := range versions {
		for i := range s.Factors {
			r.add(s.Factors[i].Name, s.Factors[i].Was)
		}
	}
	return r
}

// levelRenames collects the renamed levels of the factor that has had the given names.
func levelRenames(versions []*Space, factorNames []string) renames {
	r := renames{}
	for _, s := range versions {
		for i := range s.Factors {
			if slices.Contains(factorNames, s.Factors[i].Name) {
				for _, level := range s.Factors[i].Levels {
					r.add(level.Name, level.Was)
				}
			}
		}
	}
	return r
}

func (r renames) add(name, was string) {
	if was != "" {
		r[name] = lists.AppendUnique(r[name], was)
		r[was] = lists.AppendUnique(r[was], name)
	}
}

// aliases returns a name and then its other names, the nearest first.
func (r renames) aliases(name string) []string {
	all := []string{name}
	for i := 0; i < len(all); i++ {
		for _, other := range r[all[i]] {
			all = lists.AppendUnique(all, other)
		}
	}
	return all
}

// match returns the index in to of each name in from, or -1. No index occurs twice, and an equal name comes first.
func (r renames) match(from, to []string) []int {
	unmatched := make(map[string]int, len(to))
	for i, name := range to {
		unmatched[name] = i
	}

	indices := slices.Repeat([]int{-1}, len(from))
	try := func(i int, name string) {
		if index, ok := unmatched[name]; ok && indices[i] < 0 {
			indices[i] = index
			delete(unmatched, name)
		}
	}
	for i, name := range from {
		try(i, name)
	}
	for i, name := range from {
		for _, alias := range r.aliases(name) {
			try(i, alias)
		}
	}
	return indices
}

// IsIdentity reports whether the translation changes nothing.
func (t *Translation) IsIdentity() bool { return t.factors == nil }

// Factor returns the index in To of a factor of From, or -1.
func (t *Translation) Factor(f int) int {
	if t.IsIdentity() {
		return f
	}
	return t.factors[f]
}

// Level returns the index in To of a level of From, or -1.
func (t *Translation) Level(f, level int) int {
	if t.IsIdentity() {
		return level
	}
	return t.levels[f][level]
}

// Slice returns the equivalent of a slice. ok is false if To lacks one of its factors, levels or edges.
func (t *Translation) Slice(slice Slice) (out Slice, ok bool) {
	if t.IsIdentity() {
		return slice, true
	}

	for _, p := range slice {
		translated, ok := t.predicate(p)
		if !ok {
			return nil, false
		}
		out = out.With(translated)
	}
	if ValidatePredicates(t.To, "", out) != nil {
		return nil, false
	}
	return out, true
}

// predicate translates both ends of a predicate: by their names, or else by their outer edges.
func (t *Translation) predicate(p Predicate) (Predicate, bool) {
	f := t.factors[p.Factor]
	first := t.levels[p.Factor][p.Level]
	last := t.levels[p.Factor][p.Last()]

	if t.staysNumeric(p.Factor) && min(first, last) < 0 {
		old := t.From.Factors[p.Factor].Levels
		bins := t.To.Factors[f].Levels
		first = slices.IndexFunc(bins, func(l Level) bool { return l.Low == old[p.Level].Low })
		last = slices.IndexFunc(bins, func(l Level) bool { return l.High == old[p.Last()].High })
	}
	return Predicate{Factor: f, Level: first, Run: last - first}, first >= 0 && last >= first
}

// staysNumeric reports whether a factor of From is numeric in both versions.
func (t *Translation) staysNumeric(f int) bool {
	next := t.factors[f]
	return next >= 0 && t.From.Factors[f].Kind == Numeric && t.To.Factors[next].Kind == Numeric
}

// Scenario restates a generated sample's scenario. An added factor has its level Earlier. A factor is Unknown if it was
// added without that key, or if To lacks the sample's level or value.
func (t *Translation) Scenario(x Scenario) Scenario {
	if t.IsIdentity() {
		return x
	}

	n := len(t.To.Factors)
	out := Scenario{Codes: slices.Repeat([]Code{Unknown}, n), Fractions: make([]uint32, n)}
	for f := range n {
		old := slices.Index(t.factors, f)
		switch {
		case old < 0:
			t.setEarlier(&out, f)
		case !x.Codes[old].IsLevel():
			out.Codes[f] = x.Codes[old]
		case t.staysNumeric(old):
			value, _ := t.From.Value(old, x)
			t.setValue(&out, f, value)
		case t.levels[old][x.Codes[old]] >= 0 && t.To.Factors[f].Kind != Numeric:
			out.Codes[f] = Code(t.levels[old][x.Codes[old]])
		}
	}
	return out
}

// setEarlier sets an added factor. Its condition is on a preceding factor, which x has already.
func (t *Translation) setEarlier(x *Scenario, f int) {
	factor := &t.To.Factors[f]
	code, value := EarlierLevel(factor)
	isPresenceUnknown := factor.When != nil && x.Codes[factor.When.Factor] == Unknown
	switch {
	case code == Unknown || isPresenceUnknown:
	case !Present(factor, x.Codes):
		x.Codes[f] = Absent
	case factor.Kind == Numeric:
		t.setValue(x, f, value)
	default:
		x.Codes[f] = code
	}
}

// setValue sets a numeric factor to an exact value, if one of its bins contains that.
func (t *Translation) setValue(x *Scenario, f int, value float64) {
	factor := &t.To.Factors[f]
	if code, ok := factor.Code(value); ok {
		x.Codes[f] = code
		x.Fractions[f] = factor.Fraction(code, factor.Wrap(value))
		x.Values = append(x.Values, ExactValue{Factor: f, Value: value})
	}
}

// EarlierLevel resolves [Factor.Earlier] to a level, and for a numeric factor also to a value. The code is Unknown if
// the key is empty or invalid.
func EarlierLevel(f *Factor) (code Code, value float64) {
	if f.Kind != Numeric {
		if level := f.Level(f.Earlier); level >= 0 {
			return Code(level), 0
		}
		return Unknown, 0
	}

	value, err := strconv.ParseFloat(f.Earlier, 64)
	if err != nil {
		return Unknown, 0
	}
	code, _ = f.Code(value)
	return code, value
}

// Retires reports whether To excludes a scenario of From: it lacks one of the scenario's levels or values, or has a
// constraint that forbids it. A retired level is such a constraint.
func (t *Translation) Retires(x Scenario) bool {
	codes := t.Scenario(x).Codes
	for old, f := range t.factors {
		if f >= 0 && x.Codes[old].IsLevel() && codes[f] == Unknown {
			return true
		}
	}
	return !Feasible(t.To, codes)
}
