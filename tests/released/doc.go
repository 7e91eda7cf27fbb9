// Package released records what docs/compatibility.md promises: the interfaces of the latest release, and the stored
// data of every release. Only tests import it.
//
// # Records, and their tests
//
//	testdata/flags.tsv         the latest commands and flags              TestReleasedFlags
//	testdata/openapi.json.gz   the latest HTTP routes                     TestReleasedRoutes
//	testdata/python.zip        the latest Python package                  python/tests/test_released.py
//	testdata/behaviour.*       the latest starter, and the members and    TestReleasedBehaviour
//	                           draws of command generators
//	testdata/stored/N.*        a server's directory and a snapshot, with  TestReleasedData
//	                           the encoding version N
//	testdata/projects/*        a half-finished project, and how it        TestReleasedProjects
//	                           ends; anew, if its terms are outdated
//
// Tests without a folder are in tests/integration, which can start a complete server.
//
// # Breaking an interface
//
// A command, flag, route or Python name may go if users gain. Its test passes once the first section of
// docs/upgrading.md names it in code font. Keep no code for it. Stored data have no such exception: an older format is
// migrated when it is opened. A recorded response that was wrong may be corrected, and the commit then names it.
//
// # Releasing
//
// `just release` runs .ci/release and then every check. The script replaces the recorded interfaces by those of the
// current commit, adds its stored data and its project, and writes the baseline of `just compare` and .ci/changed to
// testdata/commit. To record the behaviour of a further command, add it to tests/integration/testdata/generators.yaml.
//
// testdata/releases lists each release's version and commit. The script rejects a version that is in the committed
// list, and `just upgrades` tests a rolling upgrade from the last commit.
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
