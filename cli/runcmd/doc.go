// Package runcmd implements `hone run`: it takes a project folder from its documents to a verdict.
//
// A run starts a server and a worker in this process. For each seed, it creates two campaigns from the project's
// campaign document: NAME.hone, and NAME.control, which samples the space's target. schedule.go trains them, one at a
// time unless --jobs allows more. Package comparison computes the verdict.
//
// With the key like, photographs steer Hone's arm (photographs.go). An arm whose models steer nothing waits for none,
// and trains only on its last round (steering.go).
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
// New campaigns draw the same scenarios and seeds as the old ones did, until their evidence differs. The worker takes
// those samples from a sampleStore, if none of the generatorInputs was edited and a sampleCheck reproduces a few of
// them (reuse.go). A check that finds other bytes also starts new campaigns.
//
// Jobs share the project's folder. The type checkpoints notices if they also share a model's file.
//
// # Failures
//
// The first failure of the server, the worker, a campaign or a training job is the run's error. No further training
// starts, but those that have their samples finish. Child processes end with this process, even if it is killed.
package runcmd
