// Package experiment is the logic of hone run, which takes a project from its documents to a verdict.
// docs/architecture.md lists the steps.
//
// [Run] opens a workspace, and records an experiment on the server (record.go). For each seed and arm, it derives a
// campaign from the project's document, and trains on it (schedule.go). The server computes the verdict. With the key
// like, photographs steer the arms (photographs.go).
//
// # State
//
// The server holds all progress, so resuming repeats the same idempotent steps. The project's history maps each version
// of its files to an experiment. An edit starts a new experiment, and stops a run before its next training job:
// otherwise a verdict could compare models that different programs have trained.
//
// # Failures
//
// The first failure of the server, the worker, a campaign or a training job is the run's error. No further training
// starts, but those that have their samples finish. After Ctrl-C, the finished seeds get a report (interruption.go).
package experiment
