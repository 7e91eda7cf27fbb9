// Package files has no code. Its subpackages move users' files into and out of Hone, through the HTTP API. They parse
// no flags and print nothing, so the server and the worker may use them too.
//
// # Subpackages
//
//   - [hone/dataset/files/tablefile]: reading tables in any format; only this package and the next need cgo
//   - [hone/dataset/files/evalfile]: reading a trainer's results, with [hone/dataset/files/summary] and [hone/dataset/files/groundtruth]
//   - [hone/dataset/files/recordfile]: reading the rows of training data, with unchanged values, as [hone/dataset/files/records]
//   - [hone/dataset/files/tabletext]: the layouts of CSV and JSON, for tablefile, recordfile and the importers
//   - [hone/dataset/files/labelled]: reading and choosing the real examples that a script trains on
//   - [hone/dataset/files/labelling]: comparing people's answers with the stored labels, and recording them
//   - [hone/dataset/files/labelstudio]: Label Studio's formats, and the connection to one of its projects
//   - [hone/dataset/files/trainingdata]: the formats of training data, and the class of a scenario
//   - [hone/dataset/files/findings]: the failing slices of a table of results
//   - [hone/dataset/files/outcomes]: posting a table's rows
//   - [hone/dataset/files/importing]: reading annotated folders, and importing them as datasets
//   - [hone/dataset/files/export]: writing datasets in trainers' formats
//   - [hone/dataset/files/asset/importer]: importing assets, from their sources and after inspection
package files
