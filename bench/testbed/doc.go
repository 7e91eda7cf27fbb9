// Package testbed sets up the system that benchmarks measure: it builds hone, starts a [Server] or a [Cluster] as child
// processes on loopback, connects simulated workers ([LoadGenerator]), and supplies synthetic rows. It reads a running
// process's [Usage] from /proc, which needs Linux.
//
// It does not import package server, so that the benchmarks' tests do not link DuckDB.
package testbed
