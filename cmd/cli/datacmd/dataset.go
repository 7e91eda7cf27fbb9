package datacmd

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// DatasetCommand returns `hone dataset`.
func DatasetCommand() *cli.Command {
	return &cli.Command{
		Name:  "dataset",
		Usage: "list, export and publish datasets (immutable, named sets of samples)",
		Commands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "list datasets with their latest version, or all versions of one dataset",
				ArgsUsage:   "[NAME]",
				Description: "Example:\n   hone dataset list",
				Action: func(ctx context.Context, cmd *cli.Command) error {
					if cmd.NArg() == 0 {
						datasets, err := cmdutil.NewClient(cmd).Datasets(ctx)
						return cmdutil.ShowList(cmd, datasets, err, writeDatasets)
					}
					args, err := cmdutil.Arguments(cmd, "NAME")
					if err != nil {
						return err
					}
					versions, err := cmdutil.NewClient(cmd).DatasetVersions(ctx, args[0])
					return cmdutil.ShowList(cmd, versions, err, writeDatasets)
				},
			},
			{
				Name:      "show",
				Usage:     "show a version of a dataset",
				ArgsUsage: "NAME[@VERSION]",
				Description: `VERSION defaults to the latest.

Example:
   hone dataset show loop@12`,
				Action: showDataset,
			},
			verifyCommand(),
			exportCommand(),
			publishCommand(),
			datasetDiffCommand(),
			datasetImpactCommand(),
			retireDatasetCommand(),
			deletecmd.DatasetCommand(),
		},
	}
}

func showDataset(ctx context.Context, cmd *cli.Command) error {
	d, err := namedDataset(ctx, cmd)
	if err != nil {
		return err
	}

	// Finding the samples that another split shares would read every digest.
	provenance, err := cmdutil.NewClient(cmd).Provenance(ctx, d.Name, d.Version, false /* shared */)
	if err != nil {
		cmdutil.Notef(cmd, "The provenance of its samples is currently unavailable: %v", err)
	}

	made := provenance.Made // sample counts by generator version, settings and gates
	shown := cmdutil.ShownDataset{Dataset: d, Made: made, GateSetups: provenance.GateSetups}
	return cmdutil.Show(cmd, shown, func(w io.Writer) {
		// Labels and values alternate. WriteFields omits a pair whose value is empty.
		fields := []string{
			"dataset", d.Name,
			"version", cmdutil.Digits(d.Version),
			"samples", cmdutil.Digits(d.Samples),
			"split", d.Split,
			"campaign", d.Campaign,
			"made of", formatSources(&d),
			"generator", cmdutil.ProvenanceCounts(made, func(by api.MadeBy) string { return by.Generator }),
			"settings", cmdutil.ProvenanceCounts(made, func(by api.MadeBy) string { return by.Settings }),
			"gates", cmdutil.ProvenanceCounts(made, func(by api.MadeBy) string { return by.Gates }),
		}
		fields = append(fields, cmdutil.SetupFields(provenance.GateSetups)...)
		fields = append(fields,
			"owner", d.Owner,
			"reason", d.Reason,
			"imported", formatOrigin(&d),
			"expires", d.ExpiresAt,
			"membership audit", d.Audit.Describe(uint64(d.Samples)),
			"manifest", d.Manifest.String(),
			"sequence", cmdutil.Sequence(d.Sequence),
			"advisory", d.Advisory,
		)
		cmdutil.WriteFields(w, fields...)
		cmdutil.WarnOfVersions(w, made)
	})
}

// namedDataset fetches the dataset version that the single argument names.
func namedDataset(ctx context.Context, cmd *cli.Command) (api.Dataset, error) {
	args, err := cmdutil.Arguments(cmd, "NAME[@VERSION]")
	if err != nil {
		return api.Dataset{}, err
	}
	name, version, err := usage.ParseVersioned(args[0])
	if err != nil {
		return api.Dataset{}, err
	}
	return cmdutil.NewClient(cmd).Dataset(ctx, name, version)
}

func writeDatasets(w io.Writer, list []api.Dataset) {
	header := []string{"NAME", "VERSION", "SAMPLES", "SPLIT", "CAMPAIGN", "MANIFEST"}
	cmdutil.WriteList(w, header, list, func(d api.Dataset) []string {
		return cmdutil.Row(d.Name, d.Version, d.Samples, d.Split, d.Campaign, d.Manifest.String())
	})
}

// mixtureSources returns the sources of a mixed version, or nil for other versions.
func mixtureSources(d *api.Dataset) []api.Source {
	if d.Mixture == nil {
		return nil
	}
	return d.Mixture.Sources
}

// formatSources formats the sources of a mixed version.
func formatSources(d *api.Dataset) string {
	return humanize.List(lists.Map(mixtureSources(d), func(source api.Source) string {
		return fmt.Sprintf("%s of %s", humanize.Count(source.Samples, "sample"), source.Dataset)
	}))
}

// formatOrigin describes the origin of an imported version.
func formatOrigin(d *api.Dataset) string {
	if d.Protected {
		return d.Origin + ", protected"
	}
	return d.Origin
}
