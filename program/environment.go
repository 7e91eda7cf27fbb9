package program

import (
	"os"
	"slices"
	"strings"

	"hone/api"
	"hone/program/child"
)

// Credentials replace those that a program would inherit: Hone's token, and the lake's AWS_ variables (C34). This
// guards against leaks and mistakes, not against a malicious program, which can read the files of its user.
type Credentials struct {
	// Server and Token become HONE_SERVER and HONE_TOKEN.
	Server, Token string
	// Inherit lists the variables that are passed on nevertheless, as names or patterns such as AWS_*.
	Inherit []string
}

// environment returns the variables that a program starts with. Without credentials, a program gets the read-only form
// of the Hone token in this process's environment; if there is none, it inherits all variables.
func (c *Credentials) environment() []string {
	if c == nil {
		c = (*Credentials)(child.ReadOnly(api.FromEnv(""), nil))
	}
	if c == nil {
		return os.Environ()
	}

	inherited := child.Environment(c.Inherit...)
	variables := []string{"HONE_SERVER=" + c.Server, "HONE_TOKEN=" + c.Token}
	if slices.ContainsFunc(inherited, func(v string) bool { return strings.HasPrefix(v, "HONE_TOKEN_FILE=") }) {
		variables = variables[:1] // HONE_TOKEN would take precedence
	}
	return append(variables, inherited...) // the last value of a name counts
}
