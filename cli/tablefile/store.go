//go:build duckdb_arrow && cgo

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
	if info, err := os.Stat(path); err != nil || info.Size() >= bigFile ||
		(uncompressedName(path) != strings.ToLower(path) && info.Size() >= bigFile/8) {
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

	for _, setting := range []string{
		"memory_limit = '2GB'",
		"temp_directory = " + literal(filepath.Join(s.dir, "spill")),
	} {
		if _, err := s.conn.ExecContext(ctx, "SET "+setting); err != nil {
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

// describe lists the columns of a table or view.
func describe(ctx context.Context, conn *sql.Conn, table string) ([]Column, error) {
	return describeQuery(ctx, conn, "SELECT * FROM "+table)
}

// describeQuery lists the columns that a query gives.
func describeQuery(ctx context.Context, conn *sql.Conn, query string) ([]Column, error) {
	return queryAll(ctx, conn, "SELECT column_name, column_type FROM (DESCRIBE "+query+")", func(c *Column) []any {
		return []any{&c.Name, &c.Type}
	})
}

// queryAll returns the rows of a query. fields returns the Scan destinations for a row.
func queryAll[T any](ctx context.Context, conn *sql.Conn, query string, fields func(*T) []any) ([]T, error) {
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	var all []T
	for rows.Next() {
		var row T
		if err := rows.Scan(fields(&row)...); err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

// stringField is queryAll's fields function for rows with a single string.
func stringField(text *string) []any { return []any{text} }
