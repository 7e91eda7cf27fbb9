// Command bench runs Hone's benchmarks.
//
// decision measures the quality of decisions, in process; see RESULTS.md.
//
// real measures what steering and the choice of labels gain on real data. It runs eight tasks, each through a real
// server; see REAL.md.
//
// accept runs the whole demo on fresh seeds and checks the acceptance criteria.
//
// dispatch measures a three-node cluster: throughput in units, lease latency, failover time and the cost of idle
// workers. A unit is the batch of samples that a worker leases and delivers. Each node is a separate process. The
// disk's fsync rate is measured before and after each part, because it changes from minute to minute.
//
// worker measures whether Hone leaves a GPU idle. It alternates between a batched PyTorch generator under a worker and
// the same function without Hone.
//
// loader compares the throughput of Hone's data loader with webdataset reading the same samples from tar files,
// on a disk or in a bucket.
//
// analytics compares HTTP ingest and Arrow streaming with in-process DuckDB. It also measures the latency of small
// posts, with and without expensive queries, and the time from new outcomes to the next lease with ten million rows
// stored.
//
// gates measures the speed and the accuracy of the quality gates; see GATES.md.
//
// web measures the web UI's first paint and size in Chromium, and the leader's CPU time for open pages.
//
// lineage measures the latency of tracing one of ten million samples to its causes.
//
// scale measures the CPU time, memory and disk of each operation on a campaign of millions of samples, at several
// sizes; see SCALE.md.
//
// schedule compares the scheduler with a lower bound and with baseline schedulers; see SCHEDULE.md.
//
// `bench --quick COMMAND` only checks that a benchmark runs; .ci/bench does that for all of them.
//
// The command imports the packages that it measures and enforces no invariant itself. On failure it prints one line to
// stderr and exits with status 1.
//
// # Subpackages
//
//   - [hone/bench/decision], [hone/bench/gates], [hone/bench/scheduling]: the commands decision, gates and schedule
//   - [hone/bench/measure]: what the benchmarks share: figures, their output formats, and --quick
//   - peers, a separate module: the baselines from other projects
package main
