// Package released holds what a release promised to those who use Hone: their scripts,
// programs and stored data keep working with every later build. Only tests import it.
//
// # What is promised, to whom, and which test says where it breaks
//
//	testdata/flags.tsv         commands and flags, to scripts             TestReleasedFlags
//	testdata/openapi.json.gz   the HTTP routes, to programs               TestReleasedRoutes
//	api.go, loop.go ...        exported Go names, to programs in Go       the compiler
//	testdata/python.zip        the Python package, to trainings           python/tests/test_released.py
//	testdata/stored/N.tar.zst  a server's directory and a snapshot, with  TestReleasedData
//	                           encoding version N of entries and
//	                           snapshots in force, to operators
//
// Tests without a folder are in cmd/hone, which has all that a server is made of.
//
// # What must go
//
// It is deprecated: it does its work as before, and says what replaces it. A flag or a
// command is hidden from the help and says so on stderr; a route is marked as deprecated
// in the OpenAPI document; a Go name gets a paragraph "Deprecated: use X."; a Python name
// warns with DeprecationWarning. Stored data that a later build writes otherwise is
// migrated when it is opened.
//
// An answer that was wrong may be corrected: the commit says which, and replaces the
// recorded one.
//
// # A release
//
// `just release` adds what the present build offers to what is here, and writes down the
// stored data of its encoding version, and in testdata/commit the baseline of `just compare`.
// Nothing is ever taken away.
package released

import "embed"

// Flags has a line for each command and each of its flags: the command, the flag's name,
// and what it takes, with a tab between them.
//
//go:embed testdata/flags.tsv
var Flags string

// Routes is the OpenAPI document that a server served, by gzip.
//
//go:embed testdata/openapi.json.gz
var Routes []byte

// Stored has an archive for each encoding version that a release had in force, with
//
//	data/           the directory of a server, stopped
//	snapshot        what `hone cluster snapshot` saved of it
//	answers.ndjson  what the server answered
//
//go:embed testdata/stored
var Stored embed.FS
