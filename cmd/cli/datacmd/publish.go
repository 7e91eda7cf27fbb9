package datacmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
)

func publishCommand() *cli.Command {
	return &cli.Command{
		Name:      "publish",
		Usage:     "publish a subset of a dataset version, or a mix of several, under a new name",
		ArgsUsage: "NAME",
		Description: `Creates the next version of NAME: immutable, with its own manifest and the original lineage. Samples
that have been withdrawn are excluded. Repeating the command has no effect. This is also how
evaluation samples (NAME.eval) become a separate dataset; rounds never add them to a training
version.

With several --from flags, the versions are mixed at the shares given by --mix, using as many
samples as those shares allow. Importance weights are unchanged.

Examples:
   hone dataset publish dark-metal --from loop@12 --where 'light=low & background=metal'
   hone dataset publish exam --from loop.eval@3
   hone dataset publish both --from loop@12 --from real-train --mix real=30% --reason "for the release"`,
		Flags: []cli.Flag{
			flags.Strings("from", "take samples from `NAME[@VERSION]` (default version: the latest); repeatable"),
			flags.Strings("mix",
				"the `SHARE` of a dataset, or of all real or synthetic data, such as real=30%; the others split the rest"),
			flags.String("owner", "the `NAME` of the dataset's owner"),
			flags.String("reason", "the `PURPOSE` of the dataset"),
			flags.String("where",
				"include only this `SLICE`, such as 'light=low & glove=yes', with any number of conditions"),
		},
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) (err error) {
			if err := cmdutil.RequireFlags(cmd, "from"); err != nil {
				return err
			}

			request := api.Publish{Name: name, Owner: cmd.String("owner"), Reason: cmd.String("reason")}
			if from := cmd.StringSlice("from"); len(from) > 1 {
				request.Sources = from
			} else {
				request.From = from[0]
			}

			request.Mix, err = parseMix(cmd.StringSlice("mix"))
			if err != nil {
				return err
			}
			if len(request.Mix) > 0 && len(request.Sources) == 0 {
				return usage.Errorf("--mix requires more than one --from")
			}

			if where := cmd.String("where"); strings.TrimSpace(where) != "" {
				request.Where, err = spec.ParsePredicates(where)
				if err != nil {
					return err
				}
			}

			client, progress := cmdutil.OperationClient(cmd)
			defer progress.Close(ctx)
			published, err := client.PublishDataset(ctx, request)
			return cmdutil.ShowResult(cmd, published, err, writePublished)
		}),
	}
}

// parseMix parses the shares of --mix: NAME=30% or NAME=0.3.
func parseMix(values []string) (map[string]float64, error) {
	mix := map[string]float64{}
	for _, text := range values {
		name, value, _ := strings.Cut(text, "=")
		share, err := humanize.ParseShare(value)
		if err != nil || name == "" {
			return nil, usage.Errorf("--mix is NAME=SHARE, such as real=30%%, not %q", text)
		}
		mix[strings.TrimSpace(name)] = share
	}
	return mix, nil
}

func writePublished(w io.Writer, p *api.Published) {
	status := "published"
	if !p.Created {
		status = "unchanged"
	}

	fmt.Fprintf(w, "dataset %s@%d %s: %s, split %s, manifest %s\n",
		p.Name, p.Version, status, humanize.Count(p.Samples, "sample"), p.Split, p.Manifest)
	for _, source := range mixtureSources(&p.Dataset) {
		fmt.Fprintf(w, "  %s of it, %s, from %s\n",
			humanize.Percent(float64(source.Samples)/float64(p.Samples)),
			humanize.Count(source.Samples, "sample"), source.Dataset)
	}

	if p.Revoked > 0 {
		fmt.Fprintf(w, "withdrawn samples omitted: %s\n", humanize.Thousands(p.Revoked))
	}
}
