// Command hone is Hone's main binary: server, worker, demo and command-line client. The commands are in internal/cli,
// and the server's wiring is in internal/server.
//
// The tests in this directory are Hone's integration tests: they run commands against real servers and workers, in
// this process and as child processes. They form one package because each test binary that links DuckDB is slow to
// build.
package main
