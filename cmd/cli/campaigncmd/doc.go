// Package campaigncmd implements the commands that control and explain the active learning loop: `hone campaign`,
// `round`, `policy` and `experiment`. It also has `hone space retarget`, which changes running campaigns.
//
// A campaign generates samples in rounds. A round draws from a mixture of components: the base, which covers the whole
// space, and boosts of slices (conjunctions of factor levels) in which the model fails. A slice that more samples do
// not improve is damped, which shrinks its boost, or quarantined. A tilt shifts the levels' frequencies towards samples
// with high scores. A policy holds the settings for these decisions, and a canary is a version of it that decides only
// a share of each round. docs/glossary.md has the other terms.
package campaigncmd
