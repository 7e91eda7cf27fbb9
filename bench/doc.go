// Command bench runs Hone's benchmarks. README.md lists them, and each has a subpackage. They share
// [hone/bench/measure], for figures and their output, and [hone/bench/testbed], for servers and simulated workers.
//
// `bench --quick COMMAND` only checks that a benchmark runs; .ci/bench does that for all of them.
//
// The command imports the packages that it measures and enforces no invariant itself. On failure it prints one line to
// stderr and exits with status 1.
package main
