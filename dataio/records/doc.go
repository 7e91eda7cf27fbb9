// Package records reads the rows of a table as JSON objects, for training data and their ground truth. Unlike package
// tablefile, it infers nothing and changes no value, so 007 and NA stay texts. It needs no cgo, so workers can use it.
//
// # Failures
//
// A table is read into memory as a whole. A malformed row is an error that names its position; none is skipped.
package records
