// Package tracker reads the scalars that experiment trackers log.
//
//	tracker      files                      a run is
//	TensorBoard  *tfevents*                 a folder
//	W&B          run-ID.wandb               an ID, which has several files if the run was resumed
//	MLflow       mlflow.db, or mlruns/      a run that is not deleted
//
// Of each scalar, a [Reader] keeps the value that was logged last. That need not be the value of the highest step,
// because a training may resume from an earlier checkpoint. Memory use is bounded by the largest record.
//
// # Failures
//
// A file that ends within a record, as after a kill, is read up to there, and listed in [Run].Truncated. A wrong
// checksum is an error, because the last evaluation may follow it. Runs are never mixed.
package tracker
