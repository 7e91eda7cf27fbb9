// Package duck has the DuckDB helpers that analytics and tablefile share: opening an instance, exchanging Arrow record
// batches with it, and splitting SQL into tokens.
//
// DuckDB is C++, so this package and its importers need cgo. With CGO_ENABLED=0, the build fails on an undefined name
// that explains the problem.
package duck
