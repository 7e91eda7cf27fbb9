package worker

import (
	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/flags"
	"hone/program"
	"hone/program/child"
)

// PassEnvFlag returns --pass-env.
func PassEnvFlag() cli.Flag {
	return flags.Strings("pass-env",
		"on a secure cluster, pass the variable `NAME`, or all that match a pattern such as 'AWS_*', to programs, which otherwise get a read-only token and no AWS_ variables; repeatable")
}

// ProgramCredentials returns the credentials for the programs of a process that uses client: the read-only form of its
// token. It returns nil if the client has no Hone token.
func ProgramCredentials(client *api.Client, inherit []string) *program.Credentials {
	return (*program.Credentials)(child.ReadOnly(client, inherit))
}

// Credentials returns the [ProgramCredentials] of a command that has --pass-env.
func Credentials(c *cli.Context) *program.Credentials {
	return ProgramCredentials(flags.Client(c), c.StringSlice("pass-env"))
}
