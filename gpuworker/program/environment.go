package program

import (
	"slices"
	"strings"

	"hone/api"
	"hone/gpuworker/program/child"
)

// Credentials replace those that a program would inherit: Hone's token, and the lake's AWS_ variables (C34). This
// guards against leaks and mistakes, not against a malicious program, which can read the files of its user.
type Credentials struct {
	// Server and Token become HONE_SERVER and HONE_TOKEN.
	Server, Token string
	// Inherit lists the variables that are passed on nevertheless, as names or patterns such as AWS_*.
	Inherit []string
}

// environment returns the variables that a program starts with. Without credentials, it gets those that
// [child.ForPrograms] derives from this process's environment.
func (c *Credentials) environment() []string {
	if c == nil {
		c = (*Credentials)(child.ForPrograms(api.FromEnv(""), nil))
	}

	inherited := child.Environment(c.Inherit...)
	var variables []string
	if c.Server != "" {
		variables = append(variables, "HONE_SERVER="+c.Server)
	}
	hasTokenFile := slices.ContainsFunc(inherited, func(v string) bool { return strings.HasPrefix(v, "HONE_TOKEN_FILE=") })
	if c.Token != "" && !hasTokenFile { // HONE_TOKEN would take precedence
		variables = append(variables, "HONE_TOKEN="+c.Token)
	}
	return append(variables, inherited...) // the last value of a name counts
}
