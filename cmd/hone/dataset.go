package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/humanize"
)

func datasetCommand() *cli.Command {
	return &cli.Command{
		Name:  "dataset",
		Usage: "list, export and publish datasets (immutable, named sets of samples)",
		Subcommands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "list datasets with their latest version, or all versions of one dataset",
				ArgsUsage:   "[NAME]",
				Description: "Example:\n   hone dataset list",
				Action: func(c *cli.Context) error {
					list := client(c).Datasets
					if c.NArg() > 0 {
						args, err := arguments(c, "NAME")
						if err != nil {
							return err
						}
						versions, err := client(c).DatasetVersions(c.Context, args[0])
						if err != nil {
							return err
						}
						return show(c, orEmpty(versions), func(w io.Writer) { writeDatasets(w, versions) })
					}
					datasets, err := list(c.Context)
					if err != nil {
						return err
					}
					return show(c, orEmpty(datasets), func(w io.Writer) { writeDatasets(w, datasets) })
				},
			},
			{
				Name:      "show",
				Usage:     "show a version of a dataset",
				ArgsUsage: "NAME[@VERSION]",
				Description: "VERSION defaults to the latest.\n\n" +
					"Example:\n   hone dataset show loop@12",
				Action: func(c *cli.Context) error {
					d, err := namedDataset(c)
					if err != nil {
						return err
					}
					p, err := provenanceOf(c, &d, false)
					if err != nil {
						fmt.Fprintf(c.App.ErrWriter, "The provenance of its samples is currently unavailable: %v\n", err)
					}
					return show(c, shownDataset{d, p.Made}, func(w io.Writer) {
						facts(w,
							"dataset", d.Name,
							"version", digits(d.Version),
							"samples", digits(d.Samples),
							"split", d.Split,
							"campaign", d.Campaign,
							"made of", sourcesOf(&d),
							"generator", countedBy(p.Made, func(by api.MadeBy) string { return by.Generator }),
							"settings", countedBy(p.Made, func(by api.MadeBy) string { return by.Settings }),
							"gates", countedBy(p.Made, func(by api.MadeBy) string { return by.Gates }),
							"owner", d.Owner,
							"reason", d.Reason,
							"imported", d.Origin,
							"manifest", d.Manifest.String(),
							"sequence", digits(d.Sequence),
							"advisory", d.Advisory,
						)
						warnOfVersions(w, p.Made)
					})
				},
			},
			verifyCommand(),
			exportCommand(),
			publishCommand(),
			datasetDiffCommand(),
			datasetImpactCommand(),
			retireDatasetCommand(),
		},
	}
}

// namedDataset fetches the dataset version that the single argument names.
func namedDataset(c *cli.Context) (api.Dataset, error) {
	args, err := arguments(c, "NAME[@VERSION]")
	if err != nil {
		return api.Dataset{}, err
	}
	name, version, err := versioned(args[0])
	if err != nil {
		return api.Dataset{}, err
	}
	return client(c).Dataset(c.Context, name, version)
}

func writeDatasets(w io.Writer, list []api.Dataset) {
	rows := make([][]string, len(list))
	for i, d := range list {
		rows[i] = []string{d.Name, digits(d.Version), digits(d.Samples), d.Split, d.Campaign, d.Manifest.String()}
	}
	grid(w, []string{"NAME", "VERSION", "SAMPLES", "SPLIT", "CAMPAIGN", "MANIFEST"}, rows)
}

// sourcesIn returns the sources of a mixed version, or nil for other versions.
func sourcesIn(d *api.Dataset) []api.Source {
	if d.Mixture == nil {
		return nil
	}
	return d.Mixture.Sources
}

// sourcesOf formats the sources of a mixed version.
func sourcesOf(d *api.Dataset) string {
	var all []string
	for _, source := range sourcesIn(d) {
		all = append(all, fmt.Sprintf("%s samples of %s", humanize.Thousands(source.Samples), source.Dataset))
	}
	return strings.Join(all, ", ")
}
