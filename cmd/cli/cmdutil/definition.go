package cmdutil

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
)

// Spaces and policies share their list command. The parameter kind is "space" or "policy".

// WritePut prints the version that an upload created or found unchanged.
func WritePut(w io.Writer, kind string, put *api.Put) {
	fmt.Fprintf(w, "%s %s@%d %s\n%s", kind, put.Name, put.Version, Change(put), put.Assets)
}

// Change returns the word for the effect of a put.
func Change(put *api.Put) string {
	if put.Created {
		return "created"
	}
	return "unchanged"
}

// ListCommand returns the list subcommand for kind, which is "space" or "policy".
func ListCommand(kind string) *cli.Command {
	plural := "spaces"
	get := (*api.Client).ListSpaces
	if kind == "policy" {
		plural = "policies"
		get = (*api.Client).ListPolicies
	}

	return &cli.Command{
		Name:        "list",
		Usage:       "list the " + plural,
		Description: fmt.Sprintf("Example:\n   hone %s list", kind),
		Action: QueryList(get, func(w io.Writer, list []api.Defined) {
			WriteList(w, []string{"NAME", "VERSION", "OWNER"}, list, func(d api.Defined) []string {
				return []string{d.Name, Digits(d.Version), d.Owner}
			})
		}),
	}
}
