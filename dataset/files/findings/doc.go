// Package findings assembles the result of hone slices from the slice discovery in package loop: columns that explain
// nearly all errors, failing slices, rows with a missing error, and regressions against a baseline. It is pure; package
// tablefile reads and encodes the table.
//
// No column is dropped silently. A column that may be target leakage is reported first, with a warning, and the other
// columns are searched without it.
package findings
