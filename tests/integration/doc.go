// Package integration has Hone's integration tests: they run commands against real servers and workers, in this
// process and as child processes. They form one package because each test binary that links DuckDB is slow to build.
// The test binary is also the hone binary of those child processes.
//
// A plain go test leaves out most of them: see package long.
package integration
