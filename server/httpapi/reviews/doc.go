// Package reviews has the routes for human review: a campaign's queue, one sample with its files, and verdicts.
//
// The queue is not stored. Each request derives it from the replicated state (boosted slices, tilted rounds and
// verdicts) and the view (samples with flags, and kept rejected attempts), so all nodes list the same queue, and a new
// leader needs no recovery.
//
// A verdict is validated again by the state machine, which resolves races between reviewers.
//
// Rules enforced here: C32 (what is queued, and which verdicts calibrate), C13 (withdrawal).
package reviews
