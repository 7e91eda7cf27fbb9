// Package labelcmd implements `hone label`: it writes the open examples of a label request to a file for a spreadsheet
// or for Label Studio, and records the answers that such a file brings back.
//
// Examples are identified by name, never by row or by the name of an uploaded image. A dataset's queue is treated as
// one request, whose export has only unexpired examples, and whose import also accepts the expired ones.
//
// [hone/dataset/files/labelling] compares the answers with the stored labels, and [hone/dataset/files/labelstudio] has Label Studio's
// formats.
//
// # Failures
//
// A file with an unknown example or class, or an invalid region, records nothing, and the error names the line or task.
// The exception are Label Studio's tasks that are not in the request, which are left out. An answer that disagrees with
// another in the file, or with another author's label, is left out too: the others are recorded, and the command then
// fails. Importing a file again changes nothing, and never undoes a correction (C40).
package labelcmd
