// Package correction decides what becomes of outcomes that are posted to a sealed model version: a row is a late result,
// a correction, or the repeat of a sealed outcome. The package is pure, and cannot fail. It guards rule C22 of
// docs/rules.md.
package correction
