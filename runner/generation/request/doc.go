// Package request generates samples on demand, without the active-learning loop: the user specifies scenarios and
// counts, and waits for the dataset.
//
// # What it owns
//
// A [Request] is a campaign without a training job, whose name is derived from its content. Repeating a request
// therefore finds the same campaign instead of generating the samples twice. An [Estimate] predicts the time and cost.
// A [Follower] waits until the dataset is published and reports anything that blocks progress.
//
// # Failures
//
// A request that the server would reject fails with a *loop.Error before anything is created. Errors in a list of
// scenarios refer to the lines and columns of the user's file.
package request
