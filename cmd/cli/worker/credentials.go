package worker

import (
	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/flags"
	"hone/gpuworker/program"
	"hone/gpuworker/program/child"
)

// PassEnvFlag returns --pass-env.
func PassEnvFlag() cli.Flag {
	return flags.Strings("pass-env",
		"pass the variable `NAME`, or all that match a pattern such as 'AWS_*', to programs, "+
			"which otherwise get no AWS_ variables and at most a read-only token; repeatable")
}

// ProgramCredentials returns the credentials for the programs of a process that uses client.
func ProgramCredentials(client *api.Client, inherit []string) *program.Credentials {
	return (*program.Credentials)(child.ForPrograms(client, inherit))
}

// Credentials returns the [ProgramCredentials] of a command that has --pass-env.
func Credentials(cmd *cli.Command) *program.Credentials {
	return ProgramCredentials(flags.Client(cmd), cmd.StringSlice("pass-env"))
}
