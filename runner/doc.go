// Package runner takes a project folder from its documents to a verdict. It is the logic of hone run, whose flags and
// output are in cli/runcmd, and not a public API. docs/architecture.md lists the steps of a run, and its files.
//
// [Run] starts a server and a worker in this process, and records an experiment on the server (experiment.go). For each
// seed and arm, it derives a campaign from the project's document, and trains on it (schedule.go). The server
// computes the verdict. With the key like, photographs steer the arms (photographs.go). With the key labels, all arms
// also train on real examples (labels.go). A run begins by showing its real data (real_sets.go), and checks the data of
// every training (training_data.go). [Check] tries all of this on a few samples (check.go).
//
// [PlayNight] plays one night of the project's nightly loop (night.go), and [ActOnLoop] overrules that loop (loop.go).
//
// [Host] and [Produce] lend a project's server and worker to hone make, and [Read] its data to commands that only read.
//
// Each operation has a type of its own: experimentRun, checkRun, hostRun, productionRun and nightRun. All build on a session,
// which is the open project with its lock, server and worker (session.go). Those that read the user's data also have
// realData.
//
// A process runs one project at a time, because a run changes the working directory and the environment.
//
// # Subpackages
//
//   - project: the project's files, their history, and drafts; a worker may import it, so it needs neither cgo nor the
//     server
//   - userdata: the user's photographs, labels and earlier data
//   - generation: the server, the workers and the campaigns that produce the samples; hone make shares it
//   - training: the training command, and the checks of its data
//   - nightly: the files of a nightly loop
//   - console: what all of these print
//
// # State
//
// The server holds all progress, so resuming repeats the same idempotent steps. The folder .hone in the project has the
// data of the server and the worker, and maps each version of the project's files to its experiment. An edit
// starts a new experiment, and stops a run before its next training job: otherwise a verdict could compare models
// that different programs have trained.
//
// # Failures
//
// The first failure of the server, the worker, a campaign or a training job is the run's error. No further training
// starts, but those that have their samples finish. After Ctrl-C, the finished seeds get a report (interruption.go).
package runner
