package tablefile

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/api"
	"hone/internal/duck"
	"hone/internal/humanize"
	"hone/internal/sqlfile"
)

// fileStore is a private, in-process DuckDB instance for reading files.
type fileStore struct {
	db   *sql.DB
	conn *sql.Conn
	dir  string // temporary directory for spill files and links
}

// bigFile is the file size from which a table is kept on disk instead of in memory.
const bigFile = 64 << 20

func newFileStore(ctx context.Context, path string) (_ *fileStore, err error) {
	s := &fileStore{}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()

	s.dir, err = os.MkdirTemp("", "hone-rows-")
	if err != nil {
		return nil, err
	}

	// An empty name keeps the database in memory. Use the disk for a big file, for a compressed file that may unpack to
	// a big one, and for a glob, whose size is unknown.
	name := ""
	isCompressed := uncompressedName(path) != strings.ToLower(path)
	if info, err := os.Stat(path); err != nil || info.Size() >= bigFile || (isCompressed && info.Size() >= bigFile/8) {
		name = filepath.Join(s.dir, "rows.duckdb")
	}

	s.db, err = duck.Open(name, "autoinstall_known_extensions=false&autoload_known_extensions=false")
	if err != nil {
		return nil, fmt.Errorf("open DuckDB: %w", err)
	}
	s.conn, err = s.db.Conn(ctx)
	if err != nil {
		return nil, fmt.Errorf("open DuckDB: %w", err)
	}

	for _, statement := range []string{
		"SET memory_limit = '2GB'",
		"SET temp_directory = " + literal(filepath.Join(s.dir, "spill")),
		"ATTACH ':memory:' AS _views", // for batches.createTable
	} {
		if err := s.exec(ctx, statement); err != nil {
			return nil, fmt.Errorf("set up DuckDB: %w", err)
		}
	}
	return s, nil
}

// Close closes the instance and removes its temporary directory.
func (s *fileStore) Close() error {
	var err error
	if s.conn != nil {
		err = s.conn.Close()
	}
	if s.db != nil {
		err = errors.Join(err, s.db.Close())
	}
	if s.dir != "" {
		err = errors.Join(err, os.RemoveAll(s.dir))
	}
	return err
}

// exec runs a statement that returns no rows.
func (s *fileStore) exec(ctx context.Context, statement string) error {
	_, err := s.conn.ExecContext(ctx, statement)
	return err
}

// scanRow runs a query, and stores the values of its one row in dest.
func (s *fileStore) scanRow(ctx context.Context, query string, dest ...any) error {
	return s.conn.QueryRowContext(ctx, query).Scan(dest...)
}

// link creates a symlink to a file, under a name that DuckDB does not treat as a glob.
func (s *fileStore) link(path, name string) (string, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	link := filepath.Join(s.dir, name)
	return link, os.Symlink(absolute, link)
}

// ident quotes an identifier, literal a string.
func ident(name string) string   { return api.SQLName(name) }
func literal(text string) string { return api.SQLText(text) }

// Column is a column of a table; Type is the name of its DuckDB type.
type Column struct {
	Name string
	Type string
}

// describe lists the columns of a table, view or query.
func describe(ctx context.Context, conn *sql.Conn, relation string) ([]Column, error) {
	return sqlfile.Scan[Column](conn.QueryContext(ctx, queries.Text("describe", relation)))
}

// selectFrom returns a query for some expressions over all rows of a relation.
func selectFrom(relation string, expressions ...string) string {
	return queries.Text("select", humanize.List(expressions), relation)
}

// selectRow runs a query that always has one row.
func selectRow[T any](ctx context.Context, conn *sql.Conn, query string) (row T, err error) {
	rows, err := sqlfile.Scan[T](conn.QueryContext(ctx, query))
	if err != nil {
		return row, err
	}
	return rows[0], nil
}
