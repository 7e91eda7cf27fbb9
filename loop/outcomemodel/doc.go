// Package outcomemodel decides where rewards, losses or failures on unseen samples put a round's samples. It fits a
// forest to the latest outcomes, and turns the forest's predictions into a [space.Focus].
//
//   - focus.go: the rows, and the steps that all three share
//   - forest.go: extremely randomised trees (Geurts et al. 2006)
//   - reward.go, tail.go: what each objective predicts, and how strongly it follows the prediction
//   - failures.go, trend.go: the chance of failure, from a logistic regression and a forest
//   - regions.go: the sentences that say where the model is learning, done, or cannot learn yet
//
// The package is pure, and keeps no state between rounds.
//
// # Failure modes
//
// Outcomes that are all equal, and failures that are too few or unrelated to the factors,
// give no focus, and a note that says so.
//
// # Rules guarded here
//
// I4: stored rounds are replayed, so a change to any result needs a new field or revision of [space.Budget].
package outcomemodel
