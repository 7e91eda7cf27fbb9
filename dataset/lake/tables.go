package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// tablesScript is an SQL script that lets DuckDB read the lake without Hone, and tablesFolder has further files that it
// reads. Package analytics writes both.
const (
	tablesScript = "tables.sql"
	tablesFolder = "tables"
)

// Location returns the path by which the script names an object: relative to a local lake, or a URL in a bucket.
func (l *Lake) Location(key string) string {
	if b, inBucket := l.store.(*bucket); inBucket {
		return "s3://" + b.name + "/" + b.prefix + key
	}
	return key
}

// PutTable atomically stores or replaces a file for the script, and returns its location.
func (l *Lake) PutTable(ctx context.Context, name string, content io.Reader) (location string, _ error) {
	path := tablesFolder + "/" + name
	return l.Location(path), l.putNamed(ctx, path, copyFrom(content))
}

// PutTablesScript atomically replaces the script, and then deletes the files of PutTable that are not listed.
func (l *Lake) PutTablesScript(ctx context.Context, script string, tables []string) error {
	usage := "in this folder: duckdb -init " + tablesScript
	if _, inBucket := l.store.(*bucket); inBucket {
		usage = "with credentials for the bucket: CREATE SECRET (TYPE s3, PROVIDER credential_chain)"
	}

	text := "-- The tables of hone sql, for plain DuckDB. The leader keeps this file up to date.\n" +
		"-- Run it " + usage + "\n" + script
	if err := l.putNamed(ctx, tablesScript, copyFrom(strings.NewReader(text))); err != nil {
		return err
	}
	return l.removeTablesExcept(ctx, tables)
}

// RemoveTables deletes the script and its files.
func (l *Lake) RemoveTables(ctx context.Context) error {
	return errors.Join(l.store.remove(ctx, tablesScript), l.removeTablesExcept(ctx, nil))
}

func (l *Lake) removeTablesExcept(ctx context.Context, kept []string) error {
	var unused []string
	err := l.walk(ctx, tablesFolder, func(path string, _ fileInfo) bool {
		if !slices.Contains(kept, strings.TrimPrefix(path, tablesFolder+"/")) {
			unused = append(unused, path)
		}
		return true
	})
	for _, path := range unused {
		err = errors.Join(err, l.store.remove(ctx, path))
	}
	if err != nil {
		return fmt.Errorf("lake: clean up %s: %w", tablesFolder, err)
	}
	return nil
}

func copyFrom(content io.Reader) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.Copy(w, content)
		return err
	}
}
