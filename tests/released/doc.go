// Package released records the compatibility promise of past releases: users' scripts, programs and stored data keep
// working with every later build. Only tests import it.
//
// # Recorded interfaces, their users, and their tests
//
//	testdata/flags.tsv         commands and flags, to scripts             TestReleasedFlags
//	testdata/openapi.json.gz   the HTTP routes, to programs               TestReleasedRoutes
//	api.go, loop.go ...        exported Go names, to programs in Go       the compiler
//	testdata/python.zip        the Python package, to trainings           python/tests/test_released.py
//	testdata/python.COMMIT.zip the same, of each earlier release          python/tests/test_released.py
//	testdata/stored/N.*        a server's directory and a snapshot, with  TestReleasedData
//	                           encoding version N of entries and
//	                           snapshots in force, to operators
//	testdata/behaviour/*       the starter and command generators, with   TestReleasedBehaviour
//	                           their samples' members and draws
//	testdata/projects/*        a half-finished project, and how its       TestReleasedProjects
//	                           release finishes it
//
// Tests without a folder are in tests/integration, which can start a complete server.
//
// # Deprecation
//
// A deprecated feature keeps working, and names its replacement. A flag or a command is hidden from the help and
// prints a notice on stderr; a route is marked as deprecated in the OpenAPI document; a Go name gets a paragraph
// "Deprecated: use X."; a Python name warns with DeprecationWarning. Stored data in an older format is migrated when
// it is opened.
//
// A recorded response that was wrong may be corrected: the commit names it, and replaces the recording.
//
// # Releasing
//
// `just release` runs .ci/release and then every check. The script adds the current commit's interfaces to this
// package, records stored data for its encoding version, and writes the baseline of `just compare` and .ci/changed to
// testdata/commit. It removes no guarantee: flags, Python packages, behaviour, projects and data accumulate, and it
// replaces the routes and Go names only if the commit is compatible with the recorded ones. To promise the behaviour of
// a further command, add it to tests/integration/testdata/generators.yaml.
//
// testdata/releases lists each release's version and commit. The script rejects a version that is in the committed
// list, and `just upgrades` tests a rolling upgrade from each commit.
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

// Stored has the releases' archives, whose names start with their encoding version. Each has
//
//	data/           the directory of a server, stopped
//	snapshot        what `hone cluster snapshot` saved of it
//	answers.ndjson  what the server answered
//
// It also has the archives of the half-finished projects.
//
//go:embed testdata/stored testdata/projects
var Stored embed.FS
