package flags

import (
	"github.com/urfave/cli/v3"

	"hone/api"
)

// Servers returns --server, or "" if it has its default, which a Hone token's addresses replace.
func Servers(cmd *cli.Command) string {
	if !cmd.IsSet("server") {
		return ""
	}
	return cmd.String("server")
}

// Client returns a client for --server, with the token from the environment.
func Client(cmd *cli.Command) *api.Client { return api.FromEnv(Servers(cmd)) }
