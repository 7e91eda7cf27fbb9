// Package recordfile reads the rows of a table as JSON objects, for training data and their ground truth. Like package
// tablefile, it finds them with package tabletext. But it infers no type and changes no value, so 007 and NA stay
// texts. It needs no cgo, so workers can use it.
//
// # Failures
//
// A table is read into memory as a whole. A malformed row is an error that names its position. A skipped title or total
// is in [Table.Notes].
package recordfile
