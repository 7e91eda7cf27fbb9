package cmdutil

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
)

// Spaces and policies share their put, show and list commands. The parameter kind is "space" or "policy".

// PutCommand returns a put command that reads a document and passes it to put. details is added to its help.
func PutCommand(
	kind, details string, flags []cli.Flag, put func(ctx context.Context, cmd *cli.Command, text []byte) error,
) *cli.Command {
	return &cli.Command{
		Name:      "put",
		Usage:     "create or update a " + kind + " from a YAML or JSON file",
		ArgsUsage: "FILE|-",
		Description: fmt.Sprintf(
			`A changed document becomes the next version; submitting the same content again has no effect.
Validation errors include the line and column.%[2]s

Example:
   hone %[1]s put %[1]s.yaml`, kind, details),
		Flags: flags,
		Action: OneArg("FILE", func(ctx context.Context, cmd *cli.Command, path string) error {
			text, err := ReadDocument(cmd, path)
			if err != nil {
				return err
			}
			return put(ctx, cmd, text)
		}),
	}
}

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

// ShowCommand returns the show subcommand for kind, which is "space" or "policy".
func ShowCommand(kind string) *cli.Command {
	argsUsage := "[NAME[@VERSION]]"
	argument := SpaceArgument
	get := (*api.Client).ShowSpace
	if kind == "policy" { // NAME is required: there are always several policies, because some are built in
		argsUsage = "NAME[@VERSION]"
		argument = func(_ context.Context, cmd *cli.Command) (string, int, error) { return versionedArgument(cmd) }
		get = (*api.Client).ShowPolicy
	}

	return &cli.Command{
		Name:      "show",
		Usage:     "print a " + kind + "'s original document",
		ArgsUsage: argsUsage,
		Description: fmt.Sprintf(`VERSION defaults to the latest.

Example:
   hone %[1]s show shapes > %[1]s.yaml`, kind),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			name, version, err := argument(ctx, cmd)
			if err != nil {
				return err
			}
			d, err := get(NewClient(cmd), ctx, name, version)
			return ShowResult(cmd, d, err, func(w io.Writer, d *api.Definition) {
				fmt.Fprintln(w, strings.TrimSuffix(d.Document, "\n"))
			})
		},
	}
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
