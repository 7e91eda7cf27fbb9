package api

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

// ReadScenario parses a scenario in the form that Describe produces: a level name for each factor, a number
// (float64 or json.Number) for a numeric factor, and null or nothing if the value is unknown. Each error has its factor
// as the field.
//
// The result has a code for each factor: the index of a level (for a numeric factor, of a bin), space.Unknown, or
// space.Absent. A number outside all bins is not an error, and gets space.Unknown. A conditional factor exists only for
// some levels of another factor, its parent, and is absent for the others.
func ReadScenario(space *loop.Space, described map[string]any) (s loop.Scenario, errs []*loop.Error) {
	s = loop.Scenario{Codes: make([]loop.Code, len(space.Factors)), Fractions: make([]uint32, len(space.Factors))}
	reject := func(f int, remedy, problem string, args ...any) {
		errs = append(errs, &loop.Error{
			Field:   space.Factors[f].Name,
			Problem: fmt.Sprintf(problem, args...),
			Remedy:  remedy,
		})
	}

	// Read the value of each factor by itself.
	namedFactors := 0
	for f := range space.Factors {
		s.Codes[f] = spaces.Unknown
		factor := &space.Factors[f]
		value, ok := described[factor.Name]
		if ok {
			namedFactors++
		}
		if value == nil {
			continue
		}

		code, fraction, isLevel := ReadLevel(factor, value)
		switch {
		case isLevel:
			s.Codes[f] = code
			s.Fractions[f] = fraction
		case isBeyondEdges(factor, value):
		// The number is accepted, but no bin holds it, so the code stays Unknown.
		case factor.Kind == spaces.Numeric:
			low, high := spaces.Extent(factor)
			remedy := fmt.Sprintf("a number from %v to %v, or null", low, high)
			reject(f, remedy, "%v lies in no bin", value)
		default:
			reject(f, "a level's name, or null", "%v is not a level", quoted(value))
		}
	}

	// Any other keys are not factors. The errors are then sorted, because the order of a map varies.
	if namedFactors < len(described) {
		for name := range described {
			if space.Factor(name) < 0 {
				errs = append(errs, invalid.Errorf(name, "%q is not a factor of space %q", name, space.Name))
			}
		}
		lists.SortBy(errs, func(e *loop.Error) string { return e.Field })
	}

	// Check the values against the conditions under which factors are present, and mark as absent those that their
	// parent rules out. A parent factor precedes its children, so its code is final when they are checked.
	for f, code := range s.Codes {
		when := space.Factors[f].When
		if when == nil {
			if code == spaces.Absent {
				reject(f, "null where it is not known", "it is always present")
			}
			continue
		}

		parent := s.Codes[when.Factor]
		if parent == spaces.Unknown {
			continue
		}

		present := parent.IsLevel() && when.Contains(int(parent))
		where := space.Factors[when.Factor].Name + "=" + space.Text(when.Factor, parent)
		switch {
		case present && code == spaces.Absent:
			reject(f, "null where it is not known", "it is present where %s", where)
		case !present && code.IsLevel():
			reject(f, "leave it out", "it is absent where %s, but is said to be %s", where, space.Text(f, code))
		case !present:
			s.Codes[f] = spaces.Absent
			s.Fractions[f] = 0
		}
	}

	return s, errs
}

// ReadLevel parses one value of a factor: a level name, a number for a numeric factor, "absent" or "unknown". For a
// number, code is its bin and fraction is its position within that bin, as a 32-bit fixed-point fraction.
func ReadLevel(factor *loop.Factor, value any) (code loop.Code, fraction uint32, ok bool) {
	switch v := value.(type) {
	case string:
		switch v {
		case spaces.AbsentName:
			return spaces.Absent, 0, true
		case spaces.UnknownName:
			return spaces.Unknown, 0, true
		}
		if l := factor.Level(v); l >= 0 && factor.Kind != spaces.Numeric {
			return loop.Code(l), 0, true
		}
	case json.Number:
		x, err := v.Float64()
		if err != nil {
			return 0, 0, false
		}
		return ReadLevel(factor, x)
	case float64:
		if code, ok := factor.Code(v); ok && !math.IsNaN(v) {
			// Wrap reduces the value of a circular factor, such as an angle, modulo its range.
			return code, factor.Fraction(code, factor.Wrap(v)), true
		}
	}

	return spaces.Unknown, 0, false
}

// isBeyondEdges reports whether a value is a number below a factor's first bin or above its last.
func isBeyondEdges(factor *loop.Factor, value any) bool {
	_, isString := value.(string)
	x, err := strconv.ParseFloat(fmt.Sprint(value), 64)
	return err == nil && !isString && factor.Beyond(x) != ""
}

// quoted formats a value as JSON, for an error message.
func quoted(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return fmt.Sprint(value)
	}
	return string(text)
}
