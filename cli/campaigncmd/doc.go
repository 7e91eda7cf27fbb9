// Package campaigncmd implements the commands that control and explain the active learning loop: `hone campaign`,
// `round`, `policy` and `experiment`. It also has `hone space retarget`, which changes running campaigns.
package campaigncmd
