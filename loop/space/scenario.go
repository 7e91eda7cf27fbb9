package space

// Code is an encoded factor value: the index of a level, Absent or Unknown.
type Code uint16

// Absent marks a conditional factor whose condition does not hold. Unknown marks a value that was not
// recorded. The two are distinct, and neither is ever imputed.
const (
	Absent  Code = 0xFFFE
	Unknown Code = 0xFFFF
)

// IsLevel reports whether the code is a level index.
func (c Code) IsLevel() bool { return c < Absent }

// Scenario assigns each present factor a level and a 32-bit fractional position within that level. Codes and
// Fractions have one entry per factor.
type Scenario struct {
	Codes     []Code   `json:"codes"`
	Fractions []uint32 `json:"fractions"`
	// Values lists the values that a user asked for, which a fraction only approximates. It must not be modified.
	Values []ExactValue `json:"values,omitempty"`
}

// Present reports whether a factor is present in a scenario: it has no condition, or the codes satisfy its condition.
func Present(f *Factor, codes []Code) bool {
	return f.When == nil || f.When.holds(codes)
}

// holds reports whether the set's factor has one of the set's levels in a scenario.
func (s *LevelSet) holds(codes []Code) bool {
	return codes[s.Factor].IsLevel() && s.Contains(int(codes[s.Factor]))
}

// Value is the concrete value of a numeric factor in a scenario: its exact value, or else that of Factor.Value.
func (s *Space) Value(factor int, scenario Scenario) (float64, bool) {
	if exact := exactValueOf(scenario.Values, factor); exact != nil && scenario.Codes[factor].IsLevel() {
		return exact.Value, true
	}
	return s.Factors[factor].Value(scenario.Codes[factor], scenario.Fractions[factor])
}

// Text formats a factor's value for tables and JSON: a level name, "absent" or "unknown".
func (s *Space) Text(factor int, code Code) string {
	switch {
	case code == Absent:
		return AbsentName
	case int(code) < len(s.Factors[factor].Levels):
		return s.Factors[factor].Levels[code].Name
	default:
		return UnknownName
	}
}
