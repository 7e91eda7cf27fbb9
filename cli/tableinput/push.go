package tableinput

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/dataio/outcomes"
	"hone/dataio/tablefile"
	"hone/internal/cleanup"
	"hone/loop"
)

// ColumnFlags returns one flag per outcome or observation column. Each flag names the table column to read it
// from.
func ColumnFlags(columns []loop.OutcomeColumn) []cli.Flag {
	usage := map[string]string{
		"example":    "the `COLUMN` that identifies the example; several, comma-separated, form a composite key",
		"group":      "the `COLUMN` that groups correlated rows, such as the frames of a clip",
		"unseen":     "the `COLUMN` that is true where a training sample was evaluated before the model was trained on it",
		"correct":    "the `COLUMN` that says whether the model was correct, or two columns to compare: label=predicted",
		"label":      "the `COLUMN` that holds the true class",
		"prediction": "the `COLUMN` that holds the predicted class",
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
	c *cli.Context,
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

	options, closeBar := ReadOptions(c)
	defer closeBar()

	// The name's extension tells the reader the format of standard input. OpenRows replaces the name for a file.
	options.Name = "stdin"
	if format := c.String("format"); format != "" {
		options.Name += "." + format
	}

	// ignoreRest names no column; it sets IgnoreUnmatched below.
	options.Ignore = slices.DeleteFunc(Ignored(c), func(name string) bool { return name == ignoreRest })
	table, err := OpenRows(c.Context, path, c.App.Reader, dir, space, options)
	if err != nil {
		return posted, err
	}
	defer cleanup.Join(&err, table.Close)

	// Match the table's columns to the posted fields, by flag or by name, and write the rows as NDJSON.
	rowsPath := filepath.Join(dir, "rows.ndjson")
	columns := tablefile.OutcomeNames{
		Space:           space,
		Named:           map[string]string{},
		IgnoreUnmatched: slices.Contains(Ignored(c), ignoreRest),
		Observed:        kind == loop.ObservationParts,
		Scored:          kind == loop.ScoreParts,
	}
	if kind == loop.OutcomeParts {
		columns.Metrics = taskMetrics(space, c.String("task"))
	}

	for _, column := range loop.PostedColumns(kind) {
		if column.Set != nil {
			columns.Named[column.Name] = c.String(columnFlag(column.Name))
		}
	}

	fields, err := table.WriteOutcomes(c.Context, rowsPath, columns)
	if err != nil {
		PrintFieldNotes(c.App.ErrWriter, table, nil) // the notes may show that the wrong sheet was read
		return posted, err
	}

	PrintFieldNotes(c.App.ErrWriter, table, fields)
	f, err := os.Open(rowsPath)
	if err != nil {
		return posted, err
	}
	defer f.Close()

	// Pass on the user's column names and row positions, so that the server's errors can refer to them.
	posts := outcomes.OutcomeTable{
		Name:     table.Name,
		NDJSON:   f,
		Rows:     table.Rows,
		Position: table.Position,
		Columns:  map[string]string{},
	}

	// A composite key is joined from several columns.
	for _, field := range fields {
		posts.Columns[field.Name] = strings.Join(append([]string{field.Column}, field.Joined...), ",")
	}
	progress := cmdutil.NewLazyProgressBar(c.App.ErrWriter, "rows posted", table.Rows)
	defer progress.Close()
	return post(&posts, progress.Set)
}

// OpenRows opens a table of rows for a space. The path "-" means standard input, which is copied into dir and
// named options.Name. Level names of the space are never treated as missing-value markers.
func OpenRows(
	ctx context.Context, path string, stdin io.Reader, dir string, space *loop.Space, options tablefile.ReadOptions,
) (*tablefile.TableFile, error) {
	for _, factor := range space.Factors {
		for _, level := range factor.Levels {
			options.Keep = append(options.Keep, level.Name)
		}
	}

	options.AllowMissingColumns = true
	if path == "-" {
		path = filepath.Join(dir, "stdin")
		if err := save(path, stdin); err != nil {
			return nil, err
		}
	} else {
		options.Name = path
	}

	f, err := tablefile.OpenTableFile(ctx, path, options)
	return f, FlagError(err)
}

// PrintFieldNotes prints the reader's notes about a table that concern the given fields.
func PrintFieldNotes(w io.Writer, table *tablefile.TableFile, fields []tablefile.OutputField) {
	cmdutil.WriteLines(w, table.NotesOf(fields))
}

// taskMetrics returns the metrics that a task's rows may have. If the task is ambiguous it returns all metrics,
// and the server reports the error.
func taskMetrics(space *loop.Space, name string) []loop.Metric {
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
func Ignored(c *cli.Context) []string {
	return cmdutil.SplitList(strings.Join(c.StringSlice("ignore"), ","))
}

func save(path string, r io.Reader) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}
