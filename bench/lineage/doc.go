// Package lineage implements `bench lineage`, which measures the latency of tracing one of ten million samples to its
// causes. ANALYTICS.md in the parent directory has the figures.
package lineage
