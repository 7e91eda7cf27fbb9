package analysiscmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/findings"
	"hone/dataset/files/tablefile"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/evidence"
)

// SlicesCommand returns `hone slices`.
func SlicesCommand() *cli.Command {
	search := evidence.DefaultSearch()
	return &cli.Command{
		Name:      "slices",
		Usage:     "find the slices where a model fails in a table of evaluation results, or in its outcomes on the server",
		ArgsUsage: "FILE|LINE@VERSION",
		Flags: slices.Concat(tableinput.SelectionFlags(), []cli.Flag{
			&cli.IntFlag{
				Name:        "order",
				Usage:       "test conjunctions of up to `N` conditions",
				Value:       search.Order,
				DefaultText: fmt.Sprintf("%d; unlimited with sliceline", search.Order),
			},
			flags.Int("runs", search.Runs,
				"let a condition span up to `N` adjacent bins of a numeric column; not with sliceline"),
			flags.String("compare",
				"find regressions against a `BASELINE`: another file or LINE@VERSION, "+
					"COLUMN=BASELINE,MODEL for rows of this file, or an expression for the baseline's error"),
			flags.OptionalString("example", "with --compare: the `COLUMNS` that identify an example",
				"a column that is unique for each model"),
			flags.String("space", "with LINE@VERSION: the `SPACE`, if the version has outcomes in several"),
			flags.Int("top", search.Slices, "show the top `N` slices"),
			&cli.FloatFlag{
				Name:  "fdr",
				Usage: "control the false discovery rate at `Q`",
				Value: search.FalseDiscovery,
			},
		}, objectiveFlags()),
		Description: "FILE is " + tableinput.Formats + `.

It has one row per evaluated example. Columns become factors, numeric columns are binned (a
condition may span adjacent bins: speed=[40,60)), and a list column becomes one factor per tag.
--error is a DuckDB SQL expression: a condition, a 0/1 value, or a non-negative loss, which is
tested by its mean. It defaults to the column correct, if there is one. The model's predictions are
not searched, unless --factors names them.

A FILE needs no server. LINE@VERSION reads a model version's rows of the table current_outcomes.

Rows from the same clip, image or patient are correlated: pass that column to --group, and slices
are tested with their effective sample size. Each slice after the first is tested on the rows that
the slices above it do not cover. A significant slice is listed as less certain if it may not
replicate on a new table of the same size ("again" below 0.7 in JSON).

--objective sliceline ranks by the exact SliceLine score (Sagadeeva and Boehm, SIGMOD 2021) instead
of a significance test, for comparison with other tools.

Examples:
   hone slices evals.parquet --error 'correct = false' --group clip
   hone slices new.csv --compare old.csv
   hone slices detector@7 --where "eval_set = 'field'" --compare detector@6
   hone slices benchmark.csv --compare model=small,large
   hone slices evals.parquet --error 'correct = false' --objective sliceline --alpha 0.95 --support 100 --top 10`,
		Action: cmdutil.OneArg("FILE", func(ctx context.Context, cmd *cli.Command, path string) error {
			if err := checkObjective(cmd); err != nil {
				return err
			}

			search.Order = cmd.Int("order")
			search.Slices = cmd.Int("top")
			search.FalseDiscovery = cmd.Float("fdr")
			search.Runs = cmd.Int("runs")
			if err := search.Validate(); err != nil && cmd.String("objective") != objectiveSliceLine {
				return tableinput.FlagError(err)
			}
			return searchTable(ctx, cmd, path, search)
		}),
	}
}

// searchTable reads a table, searches it for slices and prints the result.
func searchTable(ctx context.Context, cmd *cli.Command, path string, search evidence.Search) (err error) {
	loaded, err := openResults(ctx, cmd, path)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, loaded.Close)

	encoded, err := encodeTable(ctx, cmd, loaded)
	if err != nil {
		return tableinput.FlagError(err)
	}

	encoded.Each = lists.ParallelFor(runtime.GOMAXPROCS(0))
	table := &findings.Table{
		Rows:      &encoded.Rows,
		All:       encoded.All,
		Describe:  encoded.Describe,
		Condition: encoded.Condition,
		Requested: func(column string) bool { return flagListsColumn(cmd, "factors", column) },
	}

	if len(encoded.Codes) == 0 { // Codes has one column for each factor
		return fmt.Errorf("%s: no column is usable as a factor: %s", path, tableinput.LeftOut(encoded.LeftOut))
	}

	tableinput.AnnounceStep(cmd.ErrWriter, len(encoded.Error), "looking for slices")
	var result findings.Result
	switch {
	case cmd.String("objective") == objectiveSliceLine:
		return showScores(cmd, encoded, table)
	case cmd.String("compare") != "":
		result, err = findings.Compare(table, encoded.Baseline, search)
	default:
		result, err = findings.Search(table, search)
	}
	if err != nil {
		return tableinput.FlagError(err)
	}
	return showSlices(ctx, cmd, encoded, &result, search)
}

// encodeTable encodes the table's columns as factors, after pairing its rows with the baseline if there is one. Here a
// row's "error" is how wrong the model was on it: 0 or 1, or a loss.
func encodeTable(
	ctx context.Context, cmd *cli.Command, table *tablefile.LoadedTable,
) (encoded *tablefile.Encoded, err error) {
	selection := tableinput.Selection(cmd)
	selection.Error, err = errorExpression(ctx, cmd, table)
	if err != nil {
		return nil, err
	}

	if cmd.String("compare") != "" {
		if err := pairRows(ctx, cmd, table, selection.Error); err != nil {
			return nil, err
		}
	} else if cmd.IsSet("example") {
		return nil, usage.Errorf(
			"--example names the columns by which --compare pairs rows; add --compare, or use --group")
	}

	// Search adds factors for missing values, and AutoGroup groups the rows by an identifier that repeats. Both serve
	// the significance tests, which SliceLine does not run.
	selection.Search = cmd.String("objective") != objectiveSliceLine
	selection.AutoGroup = selection.Search
	return table.Encode(ctx, selection)
}

// errorExpression returns the --error expression, or else one derived from the table's column "correct".
func errorExpression(ctx context.Context, cmd *cli.Command, table *tablefile.LoadedTable) (string, error) {
	if given := cmd.String("error"); given != "" {
		return given, nil
	}

	names := lists.Map(table.Columns, func(c tablefile.Column) string { return c.Name })
	hint := ""
	if i := spec.Alike("correct", names); i >= 0 { // ignores case and punctuation
		expression, invalid, err := table.FailureExpression(ctx, names[i])
		if expression != "" || err != nil {
			return expression, err
		}
		if len(invalid) > 0 {
			hint = fmt.Sprintf("; %s has values that mean neither right nor wrong: %s",
				names[i], humanize.List(invalid))
		}
	}

	// Without a usable column "correct", fail, but suggest an expression if another column looks like a verdict.
	for _, name := range names {
		if hint == "" && verdictName.MatchString(name) {
			if expression, _, err := table.FailureExpression(ctx, name); expression != "" && err == nil {
				hint = "; try --error " + humanize.ShellQuote(expression)
			}
		}
	}
	return "", usage.Errorf("%s needs --error, an expression over the columns %s%s",
		cmd.FullName(), humanize.List(tablefile.QuoteNames(names)), hint)
}

// verdictName matches the names that evaluation tools give to a column that says whether the model was right.
var verdictName = regexp.MustCompile(
	`(?i)(^|[_ .-])(correct|pass|passed|success|ok|result|verdict|status|match|acc|scores?)($|[_ .-])`)

// twoModels matches COLUMN=BASELINE,MODEL.
var twoModels = regexp.MustCompile(`^([^=]+)=([^,']+),([^,']+)$`)

// pairRows pairs the table's rows with those of the baseline that --compare names.
// Its value is tried as a table's file or glob or a model version, then as COLUMN=BASELINE,MODEL, and otherwise is taken for an SQL
// expression for the baseline's error. errorExpr is the expression for the model's error.
func pairRows(ctx context.Context, cmd *cli.Command, table *tablefile.LoadedTable, errorExpr string) (err error) {
	argument := cmd.String("compare")
	baseline := tablefile.Baseline{Error: argument, Example: cmdutil.SplitList(cmd.String("example"))}
	files, _ := filepath.Glob(argument) // an SQL expression need not be a valid glob
	_, statErr := os.Stat(argument)
	isTable := statErr == nil || len(files) > 0 || tableName.MatchString(argument) || isModelVersion(argument)

	if isTable {
		baseline.Table, err = openResults(ctx, cmd, argument)
		if err != nil {
			return err
		}
		defer cleanup.Join(&err, baseline.Table.Close)
		baseline.Error, err = errorExpression(ctx, cmd, baseline.Table)
		if err != nil {
			return err
		}
	} else if match := twoModels.FindStringSubmatch(argument); match != nil && table.Has(strings.TrimSpace(match[1])) {
		baseline.Column = strings.TrimSpace(match[1])
		baseline.Value = strings.TrimSpace(match[2])
		baseline.Model = strings.TrimSpace(match[3])
		baseline.Error = errorExpr
	}

	note, err := table.Pair(ctx, baseline)
	if note != "" {
		fmt.Fprintln(cmd.ErrWriter, humanize.Printable(note))
	}
	return err
}

// tableName matches the file names of tables, so that a missing file is not taken for an SQL expression.
var tableName = regexp.MustCompile(`(?i)\.(csv|tsv|parquet|jsonl?|ndjson|xlsx|arrow|feather)(\.gz|\.zst)?$`)

// flagListsColumn reports whether the comma-separated value of a flag has the column, ignoring case.
func flagListsColumn(cmd *cli.Command, flag, column string) bool {
	return slices.ContainsFunc(cmdutil.SplitList(cmd.String(flag)), func(name string) bool {
		return strings.EqualFold(name, column)
	})
}
