package spacecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/spacedraft"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/findings"
	"hone/dataset/files/tablefile"
	"hone/internal/cleanup"
	"hone/loop"
	"hone/loop/sample"
)

func spaceInitCommand() *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "draft a commented space from a table of evaluation results; needs no server",
		Flags: append(tableinput.SelectionFlags(),
			flags.String("from", "the `FILE` of evaluation results: "+tableinput.Formats),
			flags.String("field",
				"a `FILE` of deployment data with the same column names; its shares become the target"),
			flags.Bool("dependence", "also fit dependencies: shares that are conditional on another factor's level"),
			flags.OptionalString("name", "the `NAME` of the space", "the file's name"),
			flags.OptionalString("to", "write to this new `FILE`", "standard output")),
		Description: `Columns become factors with levels or bin edges and their shares. A column that has values only
under some condition becomes a conditional factor. Comments in the output list skipped columns,
missing values, correlated factors and combinations that never occur. Review and edit the file, then
run hone space check FILE.

With --dependence, the target is a Chow-Liu tree fitted to the rows of --field, or else of --from:
each factor may depend on one other factor. A dependency is kept only if it is significant (a
likelihood ratio test at 1%, corrected for all pairs; the rows of a --group count as one) and
contributes at least 0.002 nats, so independent factors stay independent. Shares for levels with few
rows are shrunk towards the overall shares. Unknown values are ignored.

Example:
   hone space init --from evals.parquet --field real.parquet --error 'correct = false' > space.yaml`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			if err := cmdutil.RequireFlags(cmd, "from"); err != nil {
				return err
			}

			d, err := readDraft(ctx, cmd)
			if err != nil {
				return err
			}
			text, err := d.Document()
			if err != nil {
				return err
			}

			if path := cmd.String("to"); path != "" {
				if err := writeNew(path, text); err != nil {
					return err
				}
				cmdutil.Notef(cmd, "wrote %s; review and edit it, then run: hone space check %s", path, path)
				return nil
			}

			_, err = io.WriteString(cmd.Writer, text)
			return err
		}),
	}
}

// writeNew writes a file that must not exist yet.
func writeNew(path, text string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if errors.Is(err, os.ErrExist) {
		return loop.Conflict("--to", "%s already exists; choose another file, or remove it", path)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

// readDraft reads the tables that the flags name, and decides which of their columns become factors.
func readDraft(ctx context.Context, cmd *cli.Command) (d *spacedraft.Draft, err error) {
	d = &spacedraft.Draft{
		From:           cmd.String("from"),
		DeploymentFile: cmd.String("field"),
		Name:           cmd.String("name"),
		Dependence:     cmd.Bool("dependence"),
	}
	d.Name = cmp.Or(d.Name, spacedraft.NameOf(d.From))
	if !sample.ValidName(d.Name) {
		return nil, usage.Errorf("--name: %q is not a name: a letter, then up to 62 letters, digits, '_', '.' or '-'",
			d.Name)
	}

	table, err := tableinput.Open(ctx, cmd, d.From)
	if err != nil {
		return nil, err
	}
	defer cleanup.Join(&err, table.Close)

	if d.DeploymentFile != "" {
		options, closeBar := tableinput.ReadOptions(cmd)
		deployment, err := table.ReadDeployment(ctx, d.DeploymentFile, options)
		closeBar()
		if err != nil {
			return nil, tableinput.FlagError(err)
		}
		tableinput.PrintNotes(cmd.ErrWriter, deployment)
	}

	// Turn each usable column into a factor, and its values into levels.
	encoded, err := table.Encode(ctx, tableinput.Selection(cmd))
	if err != nil {
		return nil, tableinput.FlagError(err)
	}

	// Screen finds the factors that are unfit for searching: drop maps the index of each to the reason. These include
	// leaks (columns that explain nearly all errors). A leak may be the true cause of the failures, so it stays, with a
	// warning.
	drop, leaks := encoded.Screen()
	for _, leak := range leaks {
		d.Warnings = append(d.Warnings, findings.Warning(findings.Names(encoded.Space, leak), leak))
		for _, f := range leak.Factors {
			delete(drop, f)
		}
	}

	cmdutil.WriteLines(cmd.ErrWriter, slices.Concat(d.Warnings, encoded.Notes))

	for f := range encoded.Space.Factors {
		if reason := spacedraft.Unsuitable(encoded.Columns[f].Type, &encoded.Space.Factors[f]); reason != "" {
			drop[f] = reason
		}
	}

	// The draft lists the dropped factors together with the columns that never became factors.
	excluded := encoded.LeftOut
	for f, column := range encoded.Columns {
		if drop[f] != "" {
			excluded = append(excluded, tablefile.LeftOut{Column: column.Name, Reason: drop[f]})
		} else {
			d.Columns = append(d.Columns, column.Name)
		}
	}

	d.LeftOut = excluded
	d.Rows = encoded.Without(drop)

	if d.DeploymentFile != "" {
		field, err := table.EncodeDeployment(ctx, encoded)
		if err != nil {
			return nil, tableinput.FlagError(err)
		}
		d.DeploymentRows = field.Without(drop)
	}

	if len(d.Columns) == 0 {
		return nil, fmt.Errorf("%s: no column is usable as a factor: %s", d.From, tableinput.LeftOut(excluded))
	}
	return d, nil
}
