package accesscmd

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
)

var resourceKinds = []string{"campaign", "space", "policy", "model", "dataset", "worker"}

// OwnerCommand returns `hone owner`.
func OwnerCommand() *cli.Command {
	return &cli.Command{
		Name:  "owner",
		Usage: "list and assign the owners of resources",
		Description: `A token that was created with --owner may change only what belongs to its owners. A resource belongs
to the owner that its document names, or else to the owner of the token that created it. The name
of a worker or gate machine belongs to the token that first connected with it.`,
		Commands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "list the resources that have an owner",
				Description: "Example:\n   hone owner list",
				Action:      cmdutil.NoArgs(listOwners),
			},
			{
				Name:      "set",
				Usage:     "assign a resource to an owner, or a worker's name to a token",
				ArgsUsage: "KIND NAME OWNER",
				Action:    setOwner,
				Description: "KIND is one of " + humanize.List(resourceKinds) +
					`. An empty OWNER removes the assignment.

Examples:
   hone owner set model detector perception
   hone owner set worker gpu7 gpus`,
			},
		},
	}
}

func listOwners(ctx context.Context, cmd *cli.Command) error {
	owners, err := cmdutil.NewClient(cmd).Owners(ctx)
	return cmdutil.ShowResult(cmd, api.OwnershipList{Owners: cmdutil.OrEmpty(owners)},
		err, func(w io.Writer, list *api.OwnershipList) {
			cmdutil.WriteList(w, []string{"KIND", "NAME", "OWNER"}, list.Owners, func(o api.Ownership) []string {
				return []string{o.Kind, o.Name, o.Owner}
			})
		})
}

func setOwner(ctx context.Context, cmd *cli.Command) error {
	args := cmd.Args().Slice()
	if len(args) != 3 || !slices.Contains(resourceKinds, args[0]) {
		return usage.Errorf("owner set takes KIND NAME OWNER, where KIND is one of %s", humanize.List(resourceKinds))
	}

	ownership := api.Ownership{Kind: args[0], Name: args[1], Owner: args[2]}
	if err := cmdutil.NewClient(cmd).SetOwner(ctx, ownership); err != nil {
		return err
	}

	return cmdutil.Show(cmd, ownership, func(w io.Writer) {
		if ownership.Owner == "" {
			fmt.Fprintf(w, "%s %s has no owner\n", ownership.Kind, ownership.Name)
		} else {
			fmt.Fprintf(w, "%s %s belongs to %s\n", ownership.Kind, ownership.Name, ownership.Owner)
		}
	})
}
