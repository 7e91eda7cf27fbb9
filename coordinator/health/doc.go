// Package health detects faulty workers: it distinguishes a machine that produces bad samples from samples that are
// hard to generate.
//
// A machine with an unmounted disk fails in milliseconds, while healthy ones take seconds per unit. Work goes to the
// first worker that asks, so that machine would use up the attempts of every sample. The leader reports each unit's
// result to [Tracker], which decides how much work each worker may get.
//
// # The test
//
// Each worker has a CUSUM control chart (Page 1954) per generator: a sum of log-likelihood ratios, floored at 0, with
// one step per unit. It compares two hypotheses for the unit's number of rejections: the worker is like its peers, or
// it corrupts a fraction of its samples. The peers' rejection rate excludes the worker's own past. It is estimated
// per campaign and component, since a gate or a slice may be hard for all workers.
//
// The samples of a unit share a slice and a batch, so their
// rejections are correlated, and the counts are modelled as beta-binomial. Assuming independence would cause frequent
// false alarms. With a sticky factor a whole unit may have one hard level, so each level is counted separately, and a
// level that no peer has generated counts only once.
//
// Failures of whole units are charted in the same way. A worker that is many times faster than its peers, or whose
// hardware is throttled, is slightly more suspect, but is never held for that alone.
//
// # Consequences
//
// A new or slightly suspect worker gets small units ([Tracker.NeedsSmallUnits]), so that verdicts arrive sooner. A
// [Suspect] worker that seems worse than its peers gets two units at a time. A [Held] (cordoned) worker gets
// none until its backoff ends, and is then on [Probation] for a few units. If many workers seem faulty at
// once, the cause is a change in the generator, a gate or the scenarios, and no worker is held for it. A worker
// without peers is never held.
//
// The package is pure and deterministic: time is an argument.
package health
