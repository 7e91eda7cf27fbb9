// Package dispatch implements `bench dispatch`, which measures a three-node cluster: throughput in units, lease
// latency, failover time and the cost of idle workers. A unit is the batch of samples that a worker leases and
// delivers. Each node is a separate process. The disk's fsync rate is measured before and after each part, because it
// changes from minute to minute. DISPATCH.md in the parent directory has the figures.
package dispatch
