package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"hone/internal/humanize"
)

func retireDatasetCommand() *cli.Command {
	return &cli.Command{
		Name:      "retire",
		Usage:     "deprecate a dataset version",
		ArgsUsage: "NAME@VERSION",
		Flags:     auditFlags(),
		Description: "The data stays available, but readers such as hone.dataset in Python get a warning.\n\n" +
			"Example:\n   hone dataset retire loop@3 --reason \"half of the labels are mirrored\"",
		Action: func(c *cli.Context) error {
			args, err := arguments(c, "NAME@VERSION")
			if err != nil {
				return err
			}
			name, version, err := versioned(args[0])
			if err != nil {
				return err
			}
			if version == 0 {
				return usage("which version of %s? write %s@1, or another", name, name)
			}
			d, err := client(c).RetireDataset(c.Context, name, version, auditInfo(c))
			if err != nil {
				return err
			}
			return show(c, d, func(w io.Writer) {
				fmt.Fprintf(w, "dataset %s@%d: %s\n", d.Name, d.Version, humanize.Printable(d.Advisory))
			})
		},
	}
}
