// Package membership measures how well an attacker who has a dataset's samples can tell the records that its generator
// was trained on (members) from other records of the same population (the holdout).
//
// The input is a [Record] of two numbers for each of them.
// Members and holdout must be scored by the same procedure. [Audit] reports the true-positive rate of the best
// of four attacks at 1 % false positives, with a distribution-free confidence interval (C31).
//
// The result bounds these attacks only. A stronger attack may find more. The package has no failure modes.
package membership
