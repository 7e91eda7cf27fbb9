// Package web implements `bench web`, which measures the web UI's first paint and size in Chromium, and the leader's
// CPU time for open pages. ANALYTICS.md in the parent directory has the figures.
package web
