// Package cluster serves the routes by which a cluster is operated and monitored:
//
//   - /v1/cluster and /v1/node: Raft membership, leadership and snapshots
//   - /v1/workers and /v1/staging: holding and draining workers, and their uploads
//   - /v1/demand and /v1/machines: autoscaling
//   - /v1/status, /v1/sql, /healthz, /readyz and /metrics: monitoring and SQL
//
// # Rules
//
// C19 (workers can always stage over HTTP), C24 (an operator confirms the leader's clock).
package cluster
