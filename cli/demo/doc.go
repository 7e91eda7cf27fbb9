// Package demo implements `hone demo`. It runs a server, workers and two training jobs in one process, and compares
// active learning with uniform sampling on the simulated world of examples/shapes. The jobs and workers use only the
// public API.
package demo
