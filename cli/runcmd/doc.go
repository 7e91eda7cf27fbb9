// Package runcmd implements `hone run`: it takes a project folder from its documents to a verdict.
//
// A run starts a server and a worker in this process, and creates two campaigns from the project's campaign document:
// NAME.hone, and NAME.control, which samples the space's target. It trains one after the other, since two jobs
// would compete for the GPU and for the job's output files. Package comparison computes the verdict.
//
// The training job either follows the rounds itself, or is a command with placeholders: the run then exports each
// round, calls the command, and posts the tables that it leaves. With --external-training the user starts either.
//
// [Host] lends a project's server and worker to hone make.
//
// # State
//
// The server holds all progress, so resuming repeats the same idempotent steps. The folder .hone in the project has the
// data of the server and the worker, and a history that maps each version of the project's files to its campaigns. An
// edit starts new campaigns, and stops a run before its next training job: otherwise a verdict could compare models
// that different programs have trained. The type sources tells edits from the files that the job writes.
//
// # Failures
//
// The first failure of the server, the worker, a campaign or the training job stops the others, and is the run's
// error. Child processes end with this process, even if it is killed.
package runcmd
