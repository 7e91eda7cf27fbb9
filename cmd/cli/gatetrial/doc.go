// Package gatetrial runs gates on existing samples, for `hone gate test`.
//
// # What it owns
//
// [Run] checks every sample with every gate, also after a rejection, and keeps only verdicts and scores. A [Report]
// summarises them by gate, score and stratum, and evaluates other thresholds without running the gates again.
//
// A calibrated gate derives a threshold for each of its scores from reference samples. It does so for each stratum: a
// group of samples that have the same levels of some factors.
//
// # Failures
//
// A gate that cannot judge a sample ends the trial with its error. A [Rule] that names no score is a *loop.Error.
package gatetrial
