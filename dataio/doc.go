// Package dataio has no code. Its subpackages move users' files into and out of Hone, through the HTTP API. They parse
// no flags and print nothing, so the server and the worker may use them too.
//
// # Subpackages
//
//   - [hone/dataio/tablefile]: reading tables in any format; only this package and the next need cgo
//   - [hone/dataio/evalfile]: reading a trainer's results, with [hone/dataio/summary] and [hone/dataio/groundtruth]
//   - [hone/dataio/recordfile]: reading the rows of training data, with unchanged values, as [hone/dataio/records]
//   - [hone/dataio/tabletext]: the layouts of CSV and JSON, for tablefile, recordfile and the importers
//   - [hone/dataio/labelled]: reading and choosing the real examples that a script trains on
//   - [hone/dataio/labelling]: comparing people's answers with the stored labels, and recording them
//   - [hone/dataio/labelstudio]: Label Studio's formats, and the connection to one of its projects
//   - [hone/dataio/trainingdata]: the formats of training data, and the class of a scenario
//   - [hone/dataio/findings]: the failing slices of a table of results
//   - [hone/dataio/outcomes]: posting a table's rows
//   - [hone/dataio/importing]: reading annotated folders, and importing them as datasets
//   - [hone/dataio/export]: writing datasets in trainers' formats
//   - [hone/dataio/asset/importer]: importing assets, from their sources and after inspection
package dataio
