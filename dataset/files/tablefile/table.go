package tablefile

import (
	"context"
	"errors"
	"slices"
	"strings"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/lists"
)

// LoadedTable is a [TableFile] loaded for analysis, with its values converted to the inferred types. Both the data and
// the process are the user's own, so expressions over it are not sandboxed.
type LoadedTable struct {
	*fileStore
	// File is the source file.
	File *TableFile
	// Path is the file's path, Rows the number of rows.
	Path string
	Rows int
	// Columns are those of the file, in its order.
	Columns []Column
	// deploymentColumns lists the columns shared with the deployment file, a second table with rows from real use, and
	// pooled the columns of the union of both files. Both are nil unless ReadDeployment was called.
	deploymentColumns []string
	pooled            []Column
	// paired is set once Pair has given each row the error of a baseline model; compared lists the columns that this
	// error came from.
	paired   bool
	compared []string
	// rowSQL is the SQL for the position of a row in the file, from 0. It is empty if the file has a column named
	// rowid, which hides DuckDB's pseudocolumn of that name.
	rowSQL string
}

// ReadTable reads a file with the user's options. If where is not empty, it keeps only the rows that satisfy that
// expression. The caller must close the table.
func ReadTable(ctx context.Context, path, where string, r ReadOptions) (*LoadedTable, error) {
	store, err := newFileStore(ctx, path)
	if err != nil {
		return nil, err
	}

	r.noneIsLevel = true
	t := &LoadedTable{fileStore: store, Path: path}
	t.File, err = store.read(ctx, "file", path, r)
	if err == nil {
		t.Columns, err = t.File.createTypedTable(ctx, "evals")
	}
	if err == nil && t.File.Column("rowid") == nil {
		t.rowSQL = "rowid"
	}
	if err == nil {
		err = t.restrict(ctx, where)
	}
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// createTypedTable creates a table with the values converted to their inferred types, and drops the raw tables.
func (f *TableFile) createTypedTable(ctx context.Context, table string) ([]Column, error) {
	columns := slices.Concat(f.Columns, f.tags)
	selects := make([]string, len(columns))
	for i, c := range columns {
		selects[i] = c.sql + " AS " + ident(c.Name)
		if c.storedType == "BLOB" {
			selects[i] = "NULL::BLOB AS " + ident(c.Name) // such as images, which are not needed here
		}
	}

	if err := f.exec(ctx, "CREATE TABLE "+table+" AS "+selectFrom(f.relation, selects...)); err != nil {
		return nil, f.userError(ctx, f.Name, err)
	}

	for _, part := range f.tables {
		if err := f.exec(ctx, "DROP TABLE "+part); err != nil {
			return nil, err
		}
	}
	return describe(ctx, f.conn, table)
}

// restrict keeps only the rows that satisfy where, if it is not empty, and updates t.Rows.
func (t *LoadedTable) restrict(ctx context.Context, where string) error {
	if where != "" {
		e, err := t.expression(ctx, "where", where)
		if err != nil {
			return err
		}
		if err := t.numberRows(ctx); err != nil {
			return err
		}
		if err := t.exec(ctx, queries.Text("keepRows", e.text)); err != nil {
			return e.evalError(ctx, err)
		}
	}
	return t.scanRow(ctx, queries.Text("countRows", "evals"), &t.Rows)
}

// numberRows stores each row's position before rows are deleted, which may change rowid.
func (t *LoadedTable) numberRows(ctx context.Context) error {
	if t.rowSQL != "rowid" {
		return nil
	}
	t.rowSQL = "_hone_row"
	return t.exec(ctx, "ALTER TABLE evals ADD COLUMN _hone_row BIGINT; UPDATE evals SET _hone_row = rowid")
}

// cleanDuckError strips from a DuckDB error the quoted query, which the user did not write, and advice about options
// that the user cannot set.
func cleanDuckError(err error) error {
	de, ok := errors.AsType[*duckdb.Error](err)
	if !ok {
		return err
	}

	message := de.Msg
	for _, detail := range []string{
		"\n\nLINE ", "\nLINE ", "\nPossible fixes", "\nPossible Solution", "\nThe search space",
	} {
		message, _, _ = strings.Cut(message, detail)
	}
	message = strings.ReplaceAll(message, "\n", "; ")
	return errors.New(strings.TrimSpace(message))
}

// FailureExpression is the expression for the rows in which a column says that the model failed: false,
// no, 0, FAIL and the like. If the column has other values, it returns some of them instead.
func (t *LoadedTable) FailureExpression(
	ctx context.Context, name string,
) (expression string, others []string, err error) {
	c := t.File.Column(name)
	i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == name })
	if i < 0 || c == nil || familyOf(t.Columns[i].Type) == unsupportedFamily {
		return "", nil, nil
	}
	if t.Columns[i].Type == "BOOLEAN" || (c.zeroOne && c.Kind == KindNumber) {
		return ident(name) + " = false", nil, nil
	}

	// Classify the 40 most frequent values as words for success or failure.
	values, err := t.distinct(ctx, "evals", ident(name), "count(*) DESC, 1 LIMIT 40")
	if err != nil {
		return "", nil, err
	}

	var failed []string
	for _, v := range values {
		if passed, ok := parseVerdict(v.Text); !ok {
			others = append(others, truncate(v.Text))
		} else if !passed {
			failed = append(failed, v.Text)
		}
	}

	switch {
	case len(others) > 0 || len(values) == 0:
		return "", lists.Head(others, 5), nil
	case len(failed) == 0: // IN needs a value, so match all known words for failure instead
		return "NOT " + verdictSQL(ident(name)), nil, nil
	}
	return ident(name) + " IN (" + quotedWords(failed) + ")", nil, nil
}
