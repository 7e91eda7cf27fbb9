// Package analytics implements `bench analytics`, which compares HTTP ingest and Arrow streaming with in-process
// DuckDB. It also measures the latency of small posts, with and without expensive queries, and the time from new
// outcomes to the next lease with ten million rows stored. ANALYTICS.md in the parent directory has the figures.
package analytics
