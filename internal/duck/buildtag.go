//go:build !duckdb_arrow

package duck

// The DuckDB driver supports Arrow only with its build tag:
//
//	go build -tags duckdb_arrow ./...
var _ = build_with_tags_duckdb_arrow
