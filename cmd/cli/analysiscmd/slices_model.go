package analysiscmd

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// modelVersion matches LINE@VERSION, but no SQL expression.
var modelVersion = regexp.MustCompile(`^[^\s@'"()*?=<>]+@[^\s'"()*?<>]+$`)

// isModelVersion reports whether an argument names a model version on the server. A file of that name comes first.
func isModelVersion(argument string) bool {
	_, err := os.Stat(argument)
	return err != nil && modelVersion.MatchString(argument) && !tableName.MatchString(argument)
}

// openResults opens a table of evaluation results: a file, or the outcomes of a model version.
func openResults(ctx context.Context, cmd *cli.Command, argument string) (*tablefile.LoadedTable, error) {
	if !isModelVersion(argument) {
		return tableinput.Open(ctx, cmd, argument)
	}

	client := cmdutil.NewClient(cmd)
	query, err := outcomesQuery(ctx, client, argument, cmd.String("space"))
	if err != nil {
		return nil, err
	}

	// The table has its own copy of the rows once it is open.
	dir, err := os.MkdirTemp("", "hone-slices-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	path := filepath.Join(dir, "outcomes.parquet")
	if err := download(ctx, client, query, path); err != nil {
		return nil, fmt.Errorf("read the outcomes of %s: %w", argument, err)
	}
	return tableinput.OpenAs(ctx, cmd, path, argument)
}

// outcomesQuery returns a query for the newest result of each example on which a model version was evaluated. space may
// be empty if only one has such results.
func outcomesQuery(ctx context.Context, client *api.Client, model, space string) (string, error) {
	line, version, err := cmdutil.ParseModelVersion(model)
	if err != nil {
		return "", err
	}
	found, err := client.OwnSQL(ctx, queries.Text("spaces_of_model", line, version), 0)
	if err != nil {
		return "", err
	}

	spaces := lists.Map(found.Rows, func(row []any) string { return fmt.Sprint(row[0]) })
	switch {
	case len(spaces) == 0:
		return "", loop.NotFound("model", "%s is no file, and the server has no outcomes of such a model version", model)
	case space == "" && len(spaces) == 1:
		space = spaces[0]
	case !slices.Contains(spaces, space):
		return "", usage.Errorf("%s has outcomes in %s: choose a space with --space", model, humanize.List(spaces))
	}

	schema, err := api.Schema(ctx, client.SQL, space, 0)
	return queries.Text("outcomes_of_model", schema, line, version, aggregate.WholeSet, aggregate.ClassPrefix), err
}

// download writes the rows of a query into a Parquet file.
func download(ctx context.Context, client *api.Client, query, path string) error {
	rows, err := client.SQLRows(ctx, query, 0, api.Parquet)
	if err != nil {
		return err
	}
	defer rows.Close()

	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, rows)
	return errors.Join(err, file.Close())
}
