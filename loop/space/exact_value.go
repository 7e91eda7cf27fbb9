package space

import (
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/internal/display"
)

// ExactValue fixes a numeric factor at one number. A slice beside it fixes the number's bin, so constraints, conditions
// and quotas need only that slice.
type ExactValue struct {
	Factor int     `json:"factor"`
	Value  float64 `json:"value"`
}

// exactValueOf returns a factor's entry of values, or nil.
func exactValueOf(values []ExactValue, factor int) *ExactValue {
	return lists.Find(values, func(v *ExactValue) bool { return v.Factor == factor })
}

// ParseRequest reads what a request fixes: a level, a run of levels or an exact value for each named factor. The
// result has no count. An error's field is field.FACTOR.
func ParseRequest(s *Space, field string, texts map[string]string) (r Request, err error) {
	for _, name := range lists.SortedKeys(texts) {
		path := field + "." + name
		factor := s.Factor(name)
		if factor < 0 {
			return r, invalid.Errorf(path, "there is no factor %q", name).
				WithRemedy("the factors are %s", display.List(len(s.Factors), func(i int) string { return s.Factors[i].Name }))
		}

		isNumber, err := AddExactValue(s, &r, path, factor, texts[name])
		if err != nil {
			return r, err
		}
		if isNumber {
			continue
		}

		p, err := s.Predicate(path, factor, texts[name])
		if err != nil {
			return r, err
		}
		r.Slice = r.Slice.With(p)
	}
	return r, nil
}

// AddExactValue fixes a factor of a request at the number in text. It does nothing if the factor is not numeric, or if
// text is a level's name or no number.
func AddExactValue(s *Space, r *Request, field string, factor int, text string) (isNumber bool, err error) {
	f := &s.Factors[factor]
	value, parseErr := strconv.ParseFloat(strings.TrimSpace(text), 64)
	isNumber = parseErr == nil && f.Kind == Numeric && f.Level(text) < 0
	if !isNumber {
		return false, nil
	}

	level, err := f.binOfExact(field, value)
	if err != nil {
		return true, err
	}
	r.Slice = r.Slice.With(Predicate{Factor: factor, Level: level})

	// A bin of one integer already determines the value, and its samples have a density.
	if bin := &f.Levels[level]; f.Integer && bin.High-bin.Low == 1 {
		return true, nil
	}
	r.Values = append(r.Values, ExactValue{Factor: factor, Value: value})
	lists.SortBy(r.Values, func(v ExactValue) int { return v.Factor })
	return true, nil
}

// binOfExact returns the bin of a requested value. Both ends of the factor's range are valid.
func (f *Factor) binOfExact(field string, value float64) (int, error) {
	low, high := Extent(f)
	code, hasBin := f.Code(value)
	if !hasBin || value < low || value > high {
		return 0, invalid.Errorf(field, "%s is outside the range of factor %q", allDigits(value), f.Name).
			WithRemedy("a number from %s to %s, or widen the range in the space", allDigits(low), allDigits(high))
	}
	if f.Integer && value != math.Floor(value) {
		return 0, invalid.Errorf(field, "factor %q takes whole numbers, not %v", f.Name, value).WithRemedy("round it")
	}
	return int(code), nil
}

// allDigits formats a number with as many digits as tell it from every other.
func allDigits(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }

// validateExactValues rejects a value that is not in the bin that a valid slice fixes.
func validateExactValues(s *Space, field string, slice Slice, values []ExactValue) error {
	for _, v := range values {
		if slice.Level(v.Factor) < 0 {
			return invalid.Errorf(field, "factor %d has an exact value, but no bin", v.Factor)
		}

		level, err := s.Factors[v.Factor].binOfExact(field, v.Value)
		if err != nil {
			return err
		}
		if level != slice.Level(v.Factor) {
			return invalid.Errorf(field, "the value %v is not in %s", v.Value, s.Describe(slice))
		}
	}
	return nil
}

// setExactValues puts values into a scenario that already has their bins. It finds their fractions by bisection, because
// Factor.Fraction uses a logarithm, which may differ between machines.
func setExactValues(s *Space, x *Scenario, values []ExactValue) {
	x.Values = values
	for _, v := range values {
		f := &s.Factors[v.Factor]
		x.Fractions[v.Factor] = uint32(sort.Search(math.MaxUint32, func(fraction int) bool {
			value, _ := f.Value(x.Codes[v.Factor], uint32(fraction))
			return value >= f.Wrap(v.Value)
		}))
	}
}

// NamesWithValues is [Space.Names] with exact values in place of their bins. [ParseRequest] reads it back.
func NamesWithValues(s *Space, slice Slice, values []ExactValue) map[string]string {
	names := s.Names(slice)
	for _, v := range values {
		names[s.Factors[v.Factor].Name] = allDigits(v.Value)
	}
	return names
}

// DescribeWithValues is [Space.Describe] with exact values in place of their bins.
func DescribeWithValues(s *Space, slice Slice, values []ExactValue) string {
	if len(values) == 0 {
		return s.Describe(slice)
	}

	names := NamesWithValues(s, slice, values)
	parts := lists.Map(slice, func(p Predicate) string {
		factor := s.Factors[p.Factor].Name
		return factor + "=" + names[factor]
	})
	return strings.Join(parts, " ∧ ")
}

// DescribeComponent formats what all samples of a component have in common.
func DescribeComponent(s *Space, c *Component) string {
	switch {
	case len(c.Submitted) == 0:
		return DescribeWithValues(s, c.Fixed(), c.Values)
	case c.By != nil:
		return "submitted ∧ " + s.Describe(c.Fixed())
	}
	return "submitted"
}

// HasChosenScenarios reports whether a round has exact values or submitted scenarios. Its training mixture then has no
// density, so its training samples have no importance weights.
func HasChosenScenarios(r *Round) bool {
	return slices.ContainsFunc(r.Components, func(c Component) bool { return len(c.Values)+len(c.Submitted) > 0 })
}
