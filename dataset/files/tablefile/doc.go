// Package tablefile reads users' table files (CSV, Excel, JSON, Parquet and Arrow) in the user's own process, with a
// private DuckDB instance. It needs no server.
//
// A [TableFile] is a parsed file with inferred column types, whose rows are converted to NDJSON for posting, importing
// or generating. A [LoadedTable] is such a file loaded for analysis: [LoadedTable.Encode] profiles its columns and
// encodes them as factors for slice discovery.
//
// # Terms
//
// A missing-value marker, such as NA, means "no value" in any column. A placeholder, such as "unknown", means that only
// among numbers, dates or times. A candidate is one way to parse a column's strings. A level's code is its position in
// its factor. A row's error is how wrong the evaluated model was on it: 0 or 1, or a loss.
//
// Values are converted by SQL, so many strings in this package are SQL expressions. A LoadedTable's rows are in the
// DuckDB table evals. Rows from deployment are in the table field, and the view pooled is the union of both.
//
// # Failures
//
// A file that cannot be interpreted yields a [loop.Error] with the problem and, where there is one, the option of
// [ReadOptions] that resolves it. Input files are never modified. Large tables spill to a temporary directory, which
// Close removes.
//
// The package needs cgo: see package duck.
package tablefile

import _ "hone/internal/duck" // explains the build failure if the tag or cgo is missing
