// Package internal has no code. Its subpackages are general helpers, which import nothing else of Hone.
//
// # Subpackages
//
//   - [hone/internal/activity]: the progress of silent steps, and a prompt end after Ctrl-C
//   - [hone/internal/cleanup]: the errors of deferred calls
//   - [hone/internal/datadir]: recognising the data directories of servers and workers
//   - [hone/internal/discard]: the error of a unit that was discarded without a failure
//   - [hone/internal/duck]: DuckDB helpers, which need cgo
//   - [hone/internal/errcode]: the codes of the errors on which clients branch
//   - [hone/internal/evalset]: a model version's outcomes on one evaluation set
//   - [hone/internal/fault], [hone/internal/fault/faulttest]: fault injection, and the tests that must catch each bug
//   - [hone/internal/filelock]: exclusive locks on files and directories
//   - [hone/internal/filetree]: listing, comparing and copying files that other processes may change
//   - [hone/internal/flatbuffer]: reading the metadata of Arrow messages, to validate it
//   - [hone/internal/fsync]: making changes to a directory durable
//   - [hone/internal/fulldisk]: recognising a full disk
//   - [hone/internal/humanize]: formatting of numbers and external text
//   - [hone/internal/invalid]: validation errors
//   - [hone/internal/license]: SPDX licence expressions
//   - [hone/internal/lists]: operations on slices that the standard library lacks
//   - [hone/internal/lru]: a cache that is bounded in bytes
//   - [hone/internal/ports]: the ports of the servers that tests start
//   - [hone/internal/private]: closing the folders with real data to other users
//   - [hone/internal/rescue]: keeping the files that a command has moved into a folder that Hone deletes
//   - [hone/internal/retryafter]: the HTTP header Retry-After
//   - [hone/internal/outage]: the error of an object store that does not respond
//   - [hone/internal/partrow]: a row of a part, for packages that do not read Parquet
//   - [hone/internal/spreadsheet]: escaping of formulas in CSV files
//   - [hone/internal/sqlfile]: named queries in embedded .sql files, and rows scanned by column name
//   - [hone/internal/supervisor]: running a program so that all its descendants end with it
//   - [hone/internal/usertext]: turning the bytes of a user's file into text
//   - [hone/internal/wait]: cancellable waits and exponential backoff
package internal
