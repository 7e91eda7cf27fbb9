package program

import (
	"fmt"
	"strconv"

	"hone/internal/humanize"
)

// Rule names a requirement that docs/generators.md places on a program.
type Rule string

// The rules that a program can violate.
const (
	RuleDescription Rule = "description" // it sends a valid description
	RuleMessages    Rule = "messages"    // every line is a valid message, in protocol order
	RuleIndices     Rule = "indices"     // it returns each requested sample exactly once
	RuleOutputs     Rule = "outputs"     // every sample has the declared members
	RuleFiles       Rule = "files"       // regular files in the unit's directory, within the size limit
	RuleAlive       Rule = "alive"       // it keeps running while its input is open
	RuleTime        Rule = "time"        // it responds before the timeout
	RuleMade        Rule = "made"        // it does not answer "failed"
)

// ProtocolViolation describes how a program broke the protocol. Any violation except RuleMade kills the process,
// because its later output can no longer be matched to requests.
type ProtocolViolation struct {
	Rule     Rule
	Expected string
	Got      string
	// Remedy tells the program's author how to fix it.
	Remedy string
	// Last is the tail of the program's standard error; it may be empty.
	Last string

	// sample names the factors of the sample at which a generator has failed; it may be empty.
	sample string
}

func (v *ProtocolViolation) Error() string {
	s := fmt.Sprintf("expected %s, got %s", v.Expected, v.Got)
	if v.Rule == RuleMade {
		s = v.Got
	}
	s += humanize.Optional(" (%s)", v.Remedy) + humanize.Optional("; %s", v.sample)
	return s + humanize.Optional("; the program's last words:\n%s", v.Last)
}

// quoted quotes a line or a name for an error message, truncating it if it is long.
func quoted[T string | []byte](s T) string {
	const maxLength = 120
	if len(s) > maxLength {
		return fmt.Sprintf("%q… (%d bytes)", s[:maxLength], len(s))
	}
	return fmt.Sprintf("%q", s)
}

// violated returns a violation of the rule.
func (r Rule) violated(expected, got string) *ProtocolViolation {
	return &ProtocolViolation{Rule: r, Expected: expected, Got: got}
}

// tooMany returns the violation of a limit on the number of things, which is a plural noun.
func (r Rule) tooMany(things string, n, limit int) *ProtocolViolation {
	return r.violated(fmt.Sprintf("at most %d %s", limit, things), strconv.Itoa(n))
}

// withRemedy sets the remedy and returns v.
func (v *ProtocolViolation) withRemedy(remedy string) *ProtocolViolation {
	v.Remedy = remedy
	return v
}
