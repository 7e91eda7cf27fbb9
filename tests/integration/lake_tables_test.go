package integration

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
)

// lakeAgrees fails unless queries give the same rows on a server and, once that has stopped, on its lake.
func lakeAgrees(t *testing.T, client *api.Client, stop func(), lake string, queries []string) {
	t.Helper()
	asOneValue := func(query string) string {
		return "SELECT coalesce(to_json(list(t ORDER BY t)), '[]')::VARCHAR FROM (" + strings.TrimSuffix(query, ";") + ") t"
	}

	served := make([]any, len(queries))
	for i, query := range queries {
		table, err := client.SQL(t.Context(), asOneValue(query), 0)
		if err == nil {
			err = exactly(fmt.Append(nil, table.Rows[0][0]), &served[i])
		}
		if err != nil {
			t.Fatalf("%s: %v", query, err)
		}
	}
	stop()

	script, err := os.ReadFile(filepath.Join(lake, "tables.sql"))
	if err != nil {
		t.Fatal(err)
	}
	db, err := sql.Open("duckdb", "")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	// The test cannot go to the folder, as others run beside it.
	db.SetMaxOpenConns(1)
	if _, err := db.ExecContext(t.Context(), "SET file_search_path = "+api.SQLText(lake)+";\n"+string(script)); err != nil {
		t.Fatal(err)
	}

	for i, query := range queries {
		var text []byte
		var plain any
		err := db.QueryRowContext(t.Context(), asOneValue(query)).Scan(&text)
		if err == nil {
			err = exactly(text, &plain)
		}
		if different := differences(served[i], plain, ""); err != nil || len(different) > 0 {
			t.Errorf("in plain DuckDB: %v %q\n%s", err, different, query)
		}
	}
}

// stopsWithItsTablesInTheLake stops the server, and checks that plain DuckDB then finds the rows of all spaces.
func (c *crew) stopsWithItsTablesInTheLake() {
	c.t.Helper()
	schemas, err := c.client.SQL(c.ctx, "SELECT DISTINCT schema FROM spaces", 0)
	if err != nil {
		c.t.Fatal(err)
	}

	queries := []string{"FROM rounds", "FROM datasets SELECT dataset, version, samples", "FROM assets SELECT name, digest"}
	for _, row := range schemas.Rows {
		for _, table := range []string{"outcomes", "samples", "verdicts", "observations", "scores", "judged"} {
			queries = append(queries, fmt.Sprintf("SELECT count(*), sum(hash(t::VARCHAR) >> 32) FROM (SELECT COLUMNS('^[^_]') FROM %s.%s) t",
				api.SQLName(fmt.Sprint(row[0])), table))
		}
	}
	lakeAgrees(c.t, c.client, func() { c.stop("server") }, c.data("server/lake"), queries)
}
