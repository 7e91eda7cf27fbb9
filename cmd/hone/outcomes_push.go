package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/cli/outcomes"
	"hone/internal/humanize"
	"hone/internal/tablefile"
	"hone/loop"
	"hone/spec"
)

func pushOutcomes(c *cli.Context) error {
	args, err := arguments(c, "FILE")
	if err != nil {
		return err
	}
	if err := required(c, "space", "model"); err != nil {
		return err
	}
	line, version, err := modelVersion(c.String("model"))
	if err != nil {
		return err
	}
	if format := c.String("format"); format != "" && !slices.Contains(rowFormats, format) {
		return usage("--format is %s, not %q", strings.Join(rowFormats, ", "), format)
	}
	for _, flag := range []string{"task", "eval-set", "observed-by", "correct", "loss", "unseen"} {
		if c.IsSet("score") && c.IsSet(flag) {
			return usage("--%s applies to outcomes, and --score posts sample scores: push each by itself", flag)
		}
	}
	client := client(c)
	client.Patience = time.Minute // keep retrying rather than fail the post
	o := api.OutcomesOptions{Space: c.String("space"), Model: c.String("model"), Task: c.String("task"), EvalSet: c.String("eval-set"),
		Run: c.String("run"), Key: c.String("key"), ObservedBy: c.String("observed-by"), ContentType: api.NDJSON}
	space, err := shownSpace(c, client, o.Space, 0)
	if err != nil {
		return err
	}
	if on := c.StringSlice("trained-on"); len(on) > 0 { // before the upload, so that a wrong name fails fast
		if _, err := client.NoteTraining(c.Context, line, version, on...); err != nil {
			return err
		}
	}
	kind := loop.OutcomeParts
	if c.String("score") != "" {
		kind = loop.ScoreParts
	}
	posted, err := pushTable(c, space, args[0], kind, func(posts *outcomes.OutcomeTable, progress func(int64)) (api.Posted, error) {
		if kind == loop.ScoreParts {
			return posts.PostScores(c.Context, client, o, progress)
		}
		return posts.Post(c.Context, client, o, progress)
	})
	if err != nil {
		return err
	}
	return showPosted(c, posted)
}

func showPosted(c *cli.Context, posted api.Posted) error {
	for line := range strings.Lines(posted.Warning) {
		fmt.Fprintln(c.App.ErrWriter, "Warning: "+humanize.Printable(strings.TrimSpace(line)))
	}
	return show(c, posted, func(w io.Writer) {
		if posted.DuplicateOf != 0 {
			fmt.Fprintf(w, "duplicate: these rows count since sequence %d\n", posted.DuplicateOf)
			return
		}
		fmt.Fprintf(w, "%s accepted at sequence %d\n", counted(posted.Accepted, "row"), posted.Sequence)
	})
}

// rowFormats are the values of --format.
var rowFormats = []string{"ndjson", "arrow", "csv", "parquet"}

// pushTable converts a table of outcomes, observations or scores to NDJSON and passes it to post.
func pushTable(c *cli.Context, space *loop.Space, path string, kind loop.PartKind, post func(*outcomes.OutcomeTable, func(rows int64)) (api.Posted, error)) (posted api.Posted, err error) {
	dir, err := os.MkdirTemp("", "hone-push-")
	if err != nil {
		return api.Posted{}, err
	}
	defer os.RemoveAll(dir)
	r, done := reading(c)
	defer done()
	r.Name = "stdin"
	if format := c.String("format"); format != "" {
		r.Name += "." + format
	}
	r.Ignore = slices.DeleteFunc(ignored(c), func(name string) bool { return name == ignoreRest })
	table, err := openRows(c.Context, path, c.App.Reader, dir, space, r)
	if err != nil {
		return api.Posted{}, err
	}
	defer func() { err = errors.Join(err, table.Close()) }()
	rows := filepath.Join(dir, "rows.ndjson")
	columns := tablefile.OutcomeNames{Space: space, Named: map[string]string{}, Rest: slices.Contains(ignored(c), ignoreRest),
		Observed: kind == loop.ObservationParts, Scored: kind == loop.ScoreParts}
	if kind == loop.OutcomeParts {
		columns.Metrics = taskMetrics(space, c.String("task"))
	}
	for _, column := range loop.PostedColumns(kind) {
		if column.Set != nil {
			columns.Named[column.Name] = c.String(columnFlag(column.Name))
		}
	}
	members, err := table.WriteOutcomes(c.Context, rows, columns)
	if err != nil {
		printMemberNotes(c.App.ErrWriter, table, nil) // the notes may show that the wrong sheet was read
		return api.Posted{}, err
	}
	printMemberNotes(c.App.ErrWriter, table, members)
	f, err := os.Open(rows)
	if err != nil {
		return api.Posted{}, err
	}
	defer f.Close()
	posts := outcomes.OutcomeTable{Name: table.Name, NDJSON: f, Rows: table.Rows, Place: table.Place, Columns: map[string]string{}}
	for _, m := range members {
		posts.Columns[m.Name] = strings.Join(append([]string{m.Column}, m.Joined...), ",")
	}
	progress := newLazyProgressBar(c.App.ErrWriter, "rows posted", table.Rows)
	defer progress.close()
	return post(&posts, progress.at)
}

func shownSpace(c *cli.Context, client *api.Client, name string, version int) (*loop.Space, error) {
	definition, err := client.ShowSpace(c.Context, name, version)
	if err != nil {
		return nil, err
	}
	space, err := spec.ParseSpace([]byte(definition.Document))
	if err != nil {
		return nil, fmt.Errorf("space %s: %w", definition.Name, err)
	}
	space.Version = definition.Version
	return &space, nil
}

// openRows opens a table of rows for a space. The path "-" means standard input, which is copied into dir and
// named r.Name. Level names of the space are never treated as missing-value markers.
func openRows(ctx context.Context, path string, stdin io.Reader, dir string, space *loop.Space, r tablefile.Reading) (*tablefile.TableFile, error) {
	for i := range space.Factors {
		for _, l := range space.Factors[i].Levels {
			r.Keep = append(r.Keep, l.Name)
		}
	}
	r.Some = true
	if path == "-" {
		path = filepath.Join(dir, "stdin")
		if err := save(path, stdin); err != nil {
			return nil, err
		}
	} else {
		r.Name = path
	}
	f, err := tablefile.OpenTableFile(ctx, path, r)
	return f, flagError(err)
}

// printMemberNotes prints the reader's notes about a table that concern the given members.
func printMemberNotes(w io.Writer, table *tablefile.TableFile, members []tablefile.Member) {
	for _, note := range table.NotesOf(members) {
		fmt.Fprintln(w, humanize.Printable(note))
	}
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

func ignored(c *cli.Context) []string {
	var names []string
	for _, list := range c.StringSlice("ignore") {
		names = append(names, split(list)...)
	}
	return names
}

func save(path string, r io.Reader) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}
