// Package duck has the DuckDB helpers that analytics and tablefile share: opening an instance, reading results as Arrow
// record batches, and splitting SQL into tokens.
//
// DuckDB is C++, so this package and its importers need cgo. They also need the build tag duckdb_arrow, which enables
// Arrow in the DuckDB driver. Without the tag, or with CGO_ENABLED=0, the build fails on an undefined name that
// explains the problem.
package duck
