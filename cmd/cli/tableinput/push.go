package tableinput

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/dataset/files/evalfile"
	"hone/dataset/files/outcomes"
	"hone/dataset/files/tablefile"
	"hone/dataset/files/tracker"
	"hone/gpuworker/program/child"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
)

// ColumnFlags returns one flag per outcome or observation column. Each flag names the table column to read it
// from.
func ColumnFlags(columns []loop.OutcomeColumn) []cli.Flag {
	usage := map[string]string{
		"example":     "the `COLUMN` that identifies the example; several, comma-separated, form a composite key",
		"group":       "the `COLUMN` that groups correlated rows, such as the frames of a clip",
		"unseen":      "the `COLUMN` that is true where a training sample was evaluated before the model was trained on it",
		"correct":     "the `COLUMN` that says whether the model was correct, or two columns to compare: label=predicted",
		"label":       "the `COLUMN` that holds the true class",
		"prediction":  "the `COLUMN` that holds the predicted class",
		"captured_at": "the `COLUMN` that says when each example was captured, or one date or time for all rows",
		"captured_by": "the `COLUMN` that holds each example's source, such as a camera or a site, or one name for all rows",
	}

	var declared []cli.Flag
	for _, column := range columns {
		if column.Set != nil { // a posted row may set this column
			help := cmp.Or(usage[column.Name], "the `COLUMN` that holds the "+column.Name)
			declared = append(declared, flags.OptionalString(columnFlag(column.Name), help, column.Name))
		}
	}
	return declared
}

func columnFlag(column string) string { return strings.ReplaceAll(column, "_", "-") }

// RowFormats are the values of --format.
var RowFormats = []string{"ndjson", "arrow", "csv", "parquet"}

// Push converts the table at path to NDJSON and passes it to post, with a function that shows how many rows have been
// posted. kind says whether the rows are outcomes, observations or scores.
func Push(
	ctx context.Context, cmd *cli.Command,
	space *loop.Space,
	path string,
	kind loop.PartKind,
	post func(*outcomes.OutcomeTable, func(rowsPosted int64)) (api.Posted, error),
) (posted api.Posted, err error) {
	dir, err := os.MkdirTemp("", "hone-push-")
	if err != nil {
		return posted, err
	}
	defer os.RemoveAll(dir)

	options, closeBar := ReadOptions(cmd)
	defer closeBar()

	// The name's extension tells the reader the format of standard input. localFile replaces the name for a file.
	options.Name = "stdin"
	if format := cmd.String("format"); format != "" {
		options.Name += "." + format
	}

	// ignoreRest names no column; it sets IgnoreUnmatched below.
	options.Ignore = slices.DeleteFunc(Ignored(cmd), func(name string) bool { return name == ignoreRest })
	path, err = localFile(path, cmd.Reader, dir, &options)
	if err != nil {
		return posted, err
	}

	// The table's columns are matched to the posted fields by flag or by name.
	columns := tablefile.OutcomeNames{
		Space:           space,
		Named:           map[string]string{},
		IgnoreUnmatched: slices.Contains(Ignored(cmd), ignoreRest),
		Observed:        kind == loop.ObservationParts,
		Scored:          kind == loop.ScoreParts,
	}
	if kind == loop.OutcomeParts {
		columns.Metrics = taskMetrics(space, cmd.String("task"))
	}

	for _, column := range loop.PostedColumns(kind) {
		if column.Set != nil {
			columns.Named[column.Name] = cmd.String(columnFlag(column.Name))
		}
	}

	results, err := evalfile.Read(ctx, path, evalfile.Options{
		Output:      filepath.Join(dir, "rows.ndjson"),
		Table:       options,
		Columns:     columns,
		Tracker:     tracker.Reader{Command: child.Command},
		Pattern:     cmd.String("printed"),
		GroundTruth: cmd.String("ground-truth"),
		SetName:     cmd.String("eval-set"),
		EvalSet:     cmd.String("eval-set"),
		Classes:     cmdutil.SplitList(cmd.String("classes")),

		SkipsUnlabelled: cmd.Bool("skip-unlabelled"),
	})
	if results.Kind != "" && err == nil {
		fmt.Fprintf(cmd.ErrWriter, "Read %s as %s.\n", results.Name, results.Kind)
	}
	cmdutil.WriteLines(cmd.ErrWriter, results.Notes) // after an error, they may show that the wrong sheet was read
	for _, warning := range results.Warnings {
		fmt.Fprintln(cmd.ErrWriter, "Warning: "+humanize.Printable(warning))
	}
	if results.IsUnreadable {
		err = FlagError(err)
	}
	if err != nil {
		return posted, err
	}
	defer results.NDJSON.Close()

	progress := cmdutil.NewLazyProgressBar(cmd.ErrWriter, "rows posted", results.Rows)
	defer progress.Close()
	return post(&results.OutcomeTable, progress.Set)
}

// localFile returns the file to read. The path "-" means standard input, which is copied into dir and keeps
// options.Name.
func localFile(path string, stdin io.Reader, dir string, options *tablefile.ReadOptions) (string, error) {
	if path != "-" {
		options.Name = path
		return path, nil
	}
	path = filepath.Join(dir, "stdin")
	return path, save(path, stdin)
}

// OpenRows opens a table of rows for a space. The path "-" means standard input, which is copied into dir and
// named options.Name. Level names of the space are never treated as missing-value markers.
func OpenRows(
	ctx context.Context, path string, stdin io.Reader, dir string, space *loop.Space, options tablefile.ReadOptions,
) (*tablefile.TableFile, error) {
	path, err := localFile(path, stdin, dir, &options)
	if err != nil {
		return nil, err
	}
	f, err := tablefile.OpenRows(ctx, path, space, options)
	return f, FlagError(err)
}

// PrintFieldNotes prints the reader's notes about a table that concern the given fields.
func PrintFieldNotes(w io.Writer, table *tablefile.TableFile, fields []tablefile.OutputField) {
	cmdutil.WriteLines(w, table.NotesOf(fields))
}

// taskMetrics returns the metrics that a task's rows may have. If the task is ambiguous it returns all metrics,
// and the server reports the error.
func taskMetrics(space *loop.Space, name string) []space.Metric {
	if name == "" && len(space.Tasks) == 1 {
		name = space.Tasks[0].Name
	}
	if task := space.Task(name); task != nil {
		return task.Metrics
	}
	return space.Metrics()
}

// ignoreRest is the --ignore value that matches all unrecognised columns.
const ignoreRest = "*"

// Ignored returns the columns named by --ignore.
func Ignored(cmd *cli.Command) []string {
	return cmdutil.SplitList(strings.Join(cmd.StringSlice("ignore"), ","))
}

func save(path string, r io.Reader) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}
