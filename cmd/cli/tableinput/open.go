package tableinput

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/dataset/files/tablefile"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// SelectionFlags returns the flags of commands that read a table of evaluation results.
func SelectionFlags() []cli.Flag {
	return append([]cli.Flag{
		flags.String("error", "the SQL `EXPRESSION` over the columns that defines a failure"),
		flags.String("group", "the `COLUMN` that groups correlated rows, such as the frames of a clip"),
		flags.String("where", "use only the rows that match this SQL `EXPRESSION`"),
		flags.String("factors", "use only these `COLUMNS`, comma-separated"),
		flags.String("ignore", "skip these `COLUMNS`, comma-separated"),
	}, ReadFlags()...)
}

// Selection returns the column selection from the flags.
func Selection(cmd *cli.Command) tablefile.Selection {
	return tablefile.Selection{
		Error:   cmd.String("error"),
		Group:   cmd.String("group"),
		Factors: cmdutil.SplitList(cmd.String("factors")),
		Ignore:  cmdutil.SplitList(cmd.String("ignore")),
	}
}

// FlagError converts a validation error about a flag's value into a usage error.
func FlagError(err error) error {
	fieldErr, ok := invalid.As(err)
	if !ok {
		return err
	}

	switch fieldErr.Field {
	case "order", "runs", "top", "fdr", "alpha", "support":
		fieldErr.Field = "--" + fieldErr.Field
	}
	if strings.HasPrefix(fieldErr.Field, "--") {
		return usage.Errorf("%s", fieldErr.Error())
	}
	return err
}

// Open opens a table, fails if it has no rows, and prints the reader's notes.
func Open(ctx context.Context, cmd *cli.Command, path string) (*tablefile.LoadedTable, error) {
	return OpenAs(ctx, cmd, path, path)
}

// OpenAs is [Open] for a temporary file, which the user knows by another name.
func OpenAs(ctx context.Context, cmd *cli.Command, path, name string) (*tablefile.LoadedTable, error) {
	r, closeBar := ReadOptions(cmd)
	t, err := tablefile.ReadTable(ctx, path, cmd.String("where"), r)
	closeBar()
	if err != nil {
		return nil, FlagError(err)
	}

	t.Path = name
	if t.Rows == 0 {
		problem := "there are no rows"
		if cmd.String("where") != "" {
			problem += " for which --where holds"
		}
		return nil, errors.Join(fmt.Errorf("%s: %s", name, problem), t.Close())
	}

	PrintNotes(cmd.ErrWriter, t.File)
	AnnounceStep(cmd.ErrWriter, t.Rows, "converting columns to factors")
	return t, nil
}

// LeftOut lists the columns that are not used as factors, each with its reason.
func LeftOut(left []tablefile.LeftOut) string {
	return strings.Join(lists.Map(left, func(l tablefile.LeftOut) string { return l.Column + ": " + l.Reason }), "; ")
}
