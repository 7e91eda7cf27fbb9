// Package evalset describes a model version's outcomes on one evaluation set. The view counts them, and the coordinator
// finds late results among them.
package evalset

// Results describes the outcomes of a model version on one evaluation set.
type Results struct {
	// EvalSet is NAME, NAME@VERSION or empty.
	Version, EvalSet string
	// RealRows counts the outcomes on real examples.
	RealRows int64
	// FirstPost and LastPost are catalogue sequences.
	FirstPost, LastPost uint64
}
