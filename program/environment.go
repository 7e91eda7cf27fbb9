package program

import (
	"os"
	"path"
	"slices"
	"strings"
)

// Credentials replace those that a program would inherit: Hone's token, and the lake's AWS_ variables (C34). This
// guards against leaks and mistakes, not against a malicious program, which can read the files of its user.
type Credentials struct {
	// Server and Token become HONE_SERVER and HONE_TOKEN.
	Server, Token string
	// Inherit lists the variables that are passed on nevertheless, as names or patterns such as AWS_*.
	Inherit []string
}

// environment returns the variables that a program starts with. Without credentials it inherits all.
func (c *Credentials) environment() []string {
	if c == nil {
		return os.Environ()
	}
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		withheld := name == "HONE_SERVER" || name == "HONE_TOKEN" || name == "HONE_TOKEN_FILE" || strings.HasPrefix(name, "AWS_")
		return withheld && !slices.ContainsFunc(c.Inherit, func(pattern string) bool {
			matches, _ := path.Match(pattern, name) // a malformed pattern matches nothing
			return matches
		})
	})
	own := []string{"HONE_SERVER=" + c.Server, "HONE_TOKEN=" + c.Token}
	if slices.ContainsFunc(inherited, func(v string) bool { return strings.HasPrefix(v, "HONE_TOKEN_FILE=") }) {
		own = own[:1] // HONE_TOKEN would take precedence
	}
	return append(own, inherited...) // the last value of a name counts
}
