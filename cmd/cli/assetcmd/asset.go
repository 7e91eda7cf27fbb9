package assetcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Command returns `hone asset`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "asset",
		Usage: "manage the models, images and documents that generators use",
		Description: `A factor of a space draws assets by a query, and the generator gets their local paths; see docs/spaces.md#assets.

Example:
   hone asset import ./models --license CC0-1.0`,
		Commands: []*cli.Command{importCommand(), listCommand(), rankCommand(), withdrawCommand()},
	}
}

const whereUsage = "select assets by an SQL `CONDITION` on the table assets"

func listCommand() *cli.Command {
	return &cli.Command{
		Name:        "list",
		Usage:       "list assets",
		Description: "Example:\n   hone asset list --where \"kind = 'model' AND attributes['material'] = 'glass'\"",
		Flags: []cli.Flag{
			flags.OptionalString("where", whereUsage, "all"),
			&cli.UintFlag{Name: "limit", Value: 100, Usage: "list at most `N` assets; 0 lists all, as JSON and YAML do by default"},
		},
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			client := cmdutil.NewClient(cmd)
			status, err := client.Status(ctx)
			if err != nil {
				return err
			}

			where := "true"
			if cmd.IsSet("where") {
				where = cmd.String("where")
			}

			// Ask for one asset more than the limit, to learn whether there are more. A limit of 0 stays 0, which means
			// all. The cap keeps the limit within an int.
			limit := int(min(cmd.Uint("limit"), 1<<30))
			if cmdutil.IsForProgram(cmd) && !cmd.IsSet("limit") {
				limit = 0
			}
			assets := []api.CatalogueAsset{}
			for a, err := range client.Assets(ctx, where, limit+min(limit, 1), status.Sequence) {
				if err != nil {
					return err
				}
				if len(assets) == limit && limit > 0 {
					defer cmdutil.Notef(cmd, "There are more; --limit 0 lists all.") // printed after the table
					break
				}
				a.Fingerprint = nil
				assets = append(assets, a)
			}
			return cmdutil.Show(cmd, assets, func(w io.Writer) { writeAssets(w, assets) })
		}),
	}
}

func writeAssets(w io.Writer, assets []api.CatalogueAsset) {
	if len(assets) == 0 {
		fmt.Fprintln(w, "no assets")
		return
	}

	var rows [][]string
	for _, a := range assets {
		labels := slices.Clone(a.Tags)
		for _, name := range lists.SortedKeys(a.Attributes) {
			labels = append(labels, name+"="+a.Attributes[name])
		}
		if a.Visibility == loop.PrivateAssets {
			a.Name += " (private to " + a.Owner + ")"
		}
		if a.Withdrawn {
			a.Name += " (withdrawn)"
		}
		rows = append(rows, []string{a.Name, a.Kind, humanize.Size(a.Bytes), a.License, strings.Join(labels, " ")})
	}
	cmdutil.WriteTable(w, []string{"asset", "kind", "size", "licence", "tags and attributes"}, rows)
}

func withdrawCommand() *cli.Command {
	return &cli.Command{
		Name:      "withdraw",
		Usage:     "stop using assets, and name or withdraw their samples",
		ArgsUsage: "[NAME|DIGEST]...",
		Description: `New versions of spaces leave the assets out, and running campaigns draw others with the same levels.
A name stands for every content that it has had. A withdrawal is final.
With --samples, campaigns also replace every sample that contains the assets; published versions keep
their bytes, and carry an advisory. With --delete, the assets can no longer be downloaded, and hone lake gc
removes their files and thumbnails from the lake.

Examples:
   hone asset withdraw bottles/green --dry-run
   hone asset withdraw --where "license = 'CC-BY-NC-4.0'" --samples --reason "not for commercial use"`,
		Flags: cmdutil.WithAuditFlags(
			flags.String("where", whereUsage+", including replaced ones"),
			flags.Bool("samples", "also withdraw every sample that contains one of the assets"),
			flags.Bool("delete", "also delete the assets' files and thumbnails; needs --reason"),
			flags.Bool("dry-run", "only name the samples"),
		),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.IsSet("where") == (cmd.NArg() > 0) { // both or neither
				return cmdutil.Misusef(cmd, "needs either names or --where")
			}

			client, progress := cmdutil.OperationClient(cmd)
			digests, err := selectedDigests(ctx, cmd, client)
			if err != nil {
				return err
			}
			defer progress.Close(ctx)

			request := api.WithdrawAssets{
				Digests: digests,
				Samples: cmd.Bool("samples"),
				Delete:  cmd.Bool("delete"),
				DryRun:  cmd.Bool("dry-run"),
				Steer:   cmdutil.AuditInfo(cmd),
			}
			out, err := client.WithdrawAssets(ctx, request)
			return cmdutil.ShowResult(cmd, out, err, func(w io.Writer, out *api.AssetsWithdrawn) {
				writeWithdrawn(w, &request, out)
			})
		},
	}
}

// selectedDigests returns the digests of the assets that the arguments or --where select.
func selectedDigests(ctx context.Context, cmd *cli.Command, client *api.Client) (digests []loop.Digest, err error) {
	status, err := client.Status(ctx)
	if err != nil {
		return nil, err
	}

	// missing has the arguments that no asset has matched so far.
	missing := lists.Set(cmd.Args().Slice())
	where := cmd.String("where")
	if len(missing) > 0 {
		where = queries.Text("isNamed", cmd.Args().Slice()) // SQL: the name or the digest is among the arguments
	}

	for a, err := range api.QueryRows[loop.Asset](ctx, client, queries.Text("assets", where), status.Sequence) {
		if err != nil {
			return nil, err
		}
		delete(missing, a.Name)
		delete(missing, a.Digest.String())
		digests = append(digests, a.Digest)
	}
	digests = slices.Compact(digests) // the query sorts by digest, so duplicates are adjacent

	switch {
	case len(missing) > 0:
		return nil, loop.NotFound("asset", "there is no asset %q; hone asset list shows them",
			lists.SortedKeys(missing)[0])
	case len(digests) == 0:
		return nil, loop.NotFound("--where", "no asset matches")
	case len(digests) > loop.MaxWithdrawnAssets:
		return nil, invalid.Errorf("--where", "%d assets match; at most %d can be withdrawn at once",
			len(digests), loop.MaxWithdrawnAssets)
	}
	return digests, nil
}

// writeWithdrawn prints the samples that contain the assets, what was withdrawn, and the affected dataset versions.
func writeWithdrawn(w io.Writer, request *api.WithdrawAssets, out *api.AssetsWithdrawn) {
	for _, s := range out.Named {
		fmt.Fprintln(w, s.Name, s.Digest)
	}

	if omitted := out.Samples - int64(len(out.Named)); omitted > 0 {
		fmt.Fprintf(w, "and %s more\n", humanize.Thousands(omitted))
	}

	assets := cmdutil.CountNoun(len(request.Digests), "asset")
	samples := cmdutil.CountNoun(out.Samples, "sample")
	switch {
	case request.DryRun:
		fmt.Fprintf(w, "%s in %s; nothing was withdrawn\n", assets, samples)
	case request.Samples:
		fmt.Fprintf(w, "%s and %s withdrawn\n", assets, samples)
	default:
		fmt.Fprintf(w, "%s withdrawn; %s kept (--samples withdraws samples too)\n", assets, samples)
	}

	if request.Delete && !request.DryRun {
		fmt.Fprintln(w,
			"The assets are deleted. To remove their bytes from the lake now: hone lake gc")
	}
	cmdutil.WriteOptional(w, "advisory on %s\n", out.Versions...)
}
