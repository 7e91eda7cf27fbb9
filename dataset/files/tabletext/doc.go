// Package tabletext finds the table in a text of CSV or JSON, as programs, people and spreadsheets save it. It infers no
// types, and needs no cgo. Packages tablefile and records both read through it, so they see the same columns and rows.
//
//   - text.go: [NewText], which unifies the line endings
//   - csv.go: [Lines], which splits delimited text into cells
//   - grid.go, header.go: [Grid], which finds the header and the rows among titles, units and totals
//   - document.go: [FindTable], for the layouts of a JSON document
//   - nonfinite.go: [ValidJSON]
//
// # Failures
//
// A malformed line is a [loop.Error] with its number. Each skipped line and each guess gets a note, which the caller
// must show.
package tabletext
