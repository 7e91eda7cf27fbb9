package flags

import (
	"github.com/urfave/cli/v2"

	"hone/api"
)

// Servers returns --server, or "" if it has its default, which a Hone token's addresses replace.
func Servers(c *cli.Context) string {
	if !c.IsSet("server") {
		return ""
	}
	return c.String("server")
}

// Client returns a client for --server, with the token from the environment.
func Client(c *cli.Context) *api.Client { return api.FromEnv(Servers(c)) }
