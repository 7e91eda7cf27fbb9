// Package tests has no code. Its subpackages have the tests that span several packages, and their fixtures.
//
// # Subpackages
//
//   - [hone/tests/integration]: tests of the commands, whole servers and clusters, and the manual's pages
//   - [hone/tests/simulation]: deterministic simulation of a cluster, with the real leader and state machine
//   - [hone/tests/released]: the baselines of the compatibility guarantees
//   - [hone/tests/repository]: rules for the source tree: imports, purity, links and the CI scripts
//   - [hone/tests/long]: keeps the slowest tests of each package out of a plain go test
//   - [hone/tests/powerloss]: a file system that loses unsynced writes
//   - [hone/tests/coordinatortest]: a coordinator with a fake lake, view and gates, for other packages' tests
package tests
