// Package demo implements `hone demo`. It runs a server, workers and two training jobs in one process, and compares
// active learning with uniform sampling on the simulated world of examples/shapes. The jobs and workers use only the
// public API.
//
// With --nightly, it plays a nightly loop instead (nightly.go). Only the deployment (deployment.go) and one change of
// the space follow a script; the alerts and figures that it prints (story.go) come from the server.
package demo
