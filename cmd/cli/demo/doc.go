// Package demo implements `hone demo`. It runs three coordinators as child processes (cluster.go), and workers and two
// training jobs in its own process. It compares active learning with uniform sampling on the simulated world of
// examples/shapes, and kills the leader midway (failover.go). The jobs and workers use only the public API.
//
// With --nightly, it runs a project (project.go) through the command hone night instead (nightly.go). Only the
// photographs (deployment.go) and one faulty training follow a script; the alerts and decisions (story.go) are Hone's.
package demo
