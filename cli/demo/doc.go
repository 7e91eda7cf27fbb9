// Package demo implements `hone demo`. It runs a server, workers and two training jobs in one process, and compares
// active learning with uniform sampling on the simulated world of examples/shapes. The jobs and workers use only the
// public API.
//
// With --nightly, it plays a project (project.go) through the command hone night instead (nightly.go). Only the
// photographs (deployment.go) and one faulty training follow a script; the alerts and decisions (story.go) are Hone's.
package demo
