//go:build !cgo

package duck

// DuckDB is C++: this package needs CGO_ENABLED=1 and a C compiler. Only this package and its importers, such as
// cmd/hone, need them.
var _ = build_with_CGO_ENABLED_1_and_a_C_compiler
