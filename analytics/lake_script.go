package analytics

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// This file writes the lake's script tables.sql, which gives plain DuckDB the tables of analysts' queries. The script
// has no definitions of its own:
//
//	in the view                 in the script
//	a space's tables of parts   views that read the parts as an insertion does (lake_views.go)
//	shared and live tables      tables with a copy of the rows, as JSON
//	views and macros            the same statements

// Lake is the store that a [LakeScript] describes, and to which it is written. Package lake implements it.
type Lake interface {
	ReadRange(ctx context.Context, key string, offset, length int64) ([]byte, error)
	// Location returns the path at which DuckDB finds an object.
	Location(key string) string
	// PutTable stores or replaces a file, and returns its location.
	PutTable(ctx context.Context, name string, content io.Reader) (location string, err error)
	// PutTablesScript replaces the script, and deletes the files of PutTable that are not listed.
	PutTablesScript(ctx context.Context, script string, tables []string) error
}

// LakeScript writes tables.sql. It remembers what it has written, so it must be discarded if another node may have
// written the script since. It is not safe for concurrent use.
type LakeScript struct {
	view *View
	lake Lake
	// partColumns has the columns of the parts in the last script, by key.
	partColumns map[string]map[string]string
	// copies are the shared and live tables in the last script, by name.
	copies map[string]tableCopy
	// written is the digest of the last script.
	written loop.Digest
	// inlineBytes is the size up to which a table's rows are in the script itself. Larger tables have a file each.
	inlineBytes int64
}

// tableCopy is the copy of one table's rows.
type tableCopy struct {
	// checksum changes with the rows.
	checksum string
	// insert is the statement that loads them, from file if that is set.
	insert, file string
}

// NewLakeScript returns a writer of the lake's script.
func (v *View) NewLakeScript(lake Lake) *LakeScript {
	return &LakeScript{view: v, lake: lake, copies: map[string]tableCopy{}, inlineBytes: 64 << 10}
}

// Write brings the script up to date. parts are all parts of the catalogue at a sequence. The script has every space,
// because a user who can read the lake has their rows. It has no row that was deleted before the call (C35).
func (s *LakeScript) Write(ctx context.Context, sequence uint64, parts []loop.Added) error {
	dir, err := os.MkdirTemp(s.view.o.Dir, queryDir)
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // or else at the next start

	// The files are uploaded after the read, so that a slow bucket does not hold up the view.
	var layouts []*layout
	var views []string
	var stored []sqlTable
	var checksums map[string]string
	_, err = s.view.read(ctx, sequence, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) (err error) {
		layouts = lists.SortedValues(spaces)
		views = lakeViewsDDL(layouts)
		stored = visibleTables(storedTables(), views)
		checksums, err = s.exportChanged(ctx, conn, stored, dir)
		return err
	})
	if err != nil {
		return err
	}
	for i := range stored {
		if err := s.copyExported(ctx, &stored[i], checksums[stored[i].name], dir); err != nil {
			return err
		}
	}

	live, err := s.copyLiveTables(ctx, views)
	if err != nil {
		return err
	}
	partViews, err := s.partViewsDDL(ctx, layouts, parts)
	if err != nil {
		return err
	}

	statements := []string{"SET TimeZone = 'UTC'"}
	var files []string
	for _, t := range slices.Concat(stored, live) {
		rows := s.copies[t.name]
		statements = append(statements, orReplace(t.createSQL()), rows.insert)
		files = append(files, rows.file)
	}
	statements = slices.Concat(statements, partViews, views)
	statements = slices.DeleteFunc(statements, func(statement string) bool { return statement == "" })
	script := "\n" + strings.Join(statements, ";\n\n") + ";\n"

	digest := sha256.Sum256([]byte(script))
	if digest == s.written {
		return nil
	}
	if err := s.lake.PutTablesScript(ctx, script, files); err != nil {
		return err
	}
	s.written = digest
	return nil
}

// orReplace makes a CREATE statement repeatable, so that a user can load a newer script into the same database.
func orReplace(create string) string {
	return strings.Replace(create, "CREATE ", "CREATE OR REPLACE ", 1)
}

// storedTables returns the shared tables, as tables that are filled from JSON objects with a field for each column.
func storedTables() []sqlTable {
	return lists.Map(sharedTables, func(t sqlTable) sqlTable {
		plain := func(c sqlColumn) sqlColumn { return sqlColumn{name: c.name, sqlType: c.sqlType} }
		return sqlTable{name: t.name, columns: lists.Map(t.columns, plain)}
	})
}

// visibleTables leaves out the internal tables and columns that none of the views reads.
func visibleTables(tables []sqlTable, views []string) []sqlTable {
	isRead := wordsOf(strings.Join(views, "\n"))
	isVisible := func(name string) bool { return !isInternal(name) || isRead[name] }

	tables = lists.Filter(tables, func(t sqlTable) bool { return isVisible(t.name) })
	for i := range tables {
		tables[i].columns = lists.Filter(tables[i].columns, func(c sqlColumn) bool { return isVisible(c.name) })
	}
	return tables
}

// exportChanged returns the checksums of stored tables by name, and writes those that have changed into a directory.
func (s *LakeScript) exportChanged(
	ctx context.Context, conn *sql.Conn, tables []sqlTable, dir string,
) (map[string]string, error) {
	checksums := map[string]string{}
	for _, t := range tables {
		columns := sqlList(lists.Map(t.columns, func(c sqlColumn) string { return ident(c.name) }))
		var checksum string
		if err := conn.QueryRowContext(ctx, queries.Text("table_checksum", columns, t.name)).Scan(&checksum); err != nil {
			return nil, fmt.Errorf("read %s: %w", t.name, err)
		}

		checksums[t.name] = checksum
		if checksum == s.copies[t.name].checksum {
			continue
		}
		export := queries.Text("export_table", columns, t.name, filepath.Join(dir, t.name))
		if _, err := conn.ExecContext(ctx, export); err != nil {
			return nil, fmt.Errorf("export %s: %w", t.name, err)
		}
	}
	return checksums, nil
}

// copyExported updates the copy of a stored table, if exportChanged has written a file for it.
func (s *LakeScript) copyExported(ctx context.Context, t *sqlTable, checksum, dir string) error {
	if checksum == s.copies[t.name].checksum {
		return nil
	}
	rows, err := os.Open(filepath.Join(dir, t.name))
	if err != nil {
		return err
	}
	return errors.Join(s.copyRows(ctx, t, checksum, rows), rows.Close())
}

// copyLiveTables updates the copies of the live tables, and returns those tables.
func (s *LakeScript) copyLiveTables(ctx context.Context, views []string) ([]sqlTable, error) {
	rows, err := s.view.liveRowsFor(ctx, &statement{first: "show"}, nil) // SHOW needs every table
	if err != nil {
		return nil, err
	}

	var tables []sqlTable
	for _, t := range liveTables {
		if rows[t.name] != nil && t != &modelHistoryTable {
			tables = append(tables, *t)
		}
	}
	tables = visibleTables(tables, views)

	for i := range tables {
		t := &tables[i]
		checksum := loop.Digest(sha256.Sum256(rows[t.name])).String()
		if checksum == s.copies[t.name].checksum {
			continue
		}
		if err := s.copyRows(ctx, t, checksum, bytes.NewReader(rows[t.name])); err != nil {
			return nil, err
		}
	}
	return tables, nil
}

// copyRows replaces the copy of a table by a JSON list of rows.
func (s *LakeScript) copyRows(ctx context.Context, t *sqlTable, checksum string, rows io.Reader) error {
	head, err := io.ReadAll(io.LimitReader(rows, s.inlineBytes+1))
	if err != nil {
		return err
	}

	copied := tableCopy{checksum: checksum}
	switch {
	case !bytes.ContainsRune(head, '{'): // there are no rows
	case int64(len(head)) <= s.inlineBytes:
		copied.insert = t.insertSQL(literal(string(head)))
	default:
		delete(s.copies, t.name) // after an error, the file may have either content
		copied.file = t.name + ".json"
		location, err := s.lake.PutTable(ctx, copied.file, io.MultiReader(bytes.NewReader(head), rows))
		if err != nil {
			return err
		}
		copied.insert = t.insertFrom(queries.Text("json_file_rows", location, t.jsonFields(literal)))
	}

	s.copies[t.name] = copied
	return nil
}
