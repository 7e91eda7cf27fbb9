// Package decision implements `bench decision`, which measures the quality of decisions, in process. RESULTS.md in the
// parent directory has the figures.
//
// A world is a synthetic task: a space, a renderer, and planted slices, which are hard for the learner by design. One
// of them is unlearnable. A null world has no planted slices.
//
// Each part has a file and implements the interface part. The part samples compares the sample efficiency of each
// strategy with uniform sampling, in two synthetic worlds that have a renderer and a learner. unseen repeats that
// without evaluation samples, and growing with a small first round. recall counts the planted slices that slice
// discovery finds, and search times it. holdout checks findings and their confidence intervals on held-out rows.
// determinism checks that equal inputs give byte-identical rounds, and stability measures how much the mixture changes
// between rounds. Decisions, scenarios, seeds and importance weights come from production code. Storage and transport
// do not affect them. unseen has the demo's policy, but trains with larger batches and without weight averaging, so its
// figures differ from the demo's.
package decision
