// Package losses decides whether a new model is worse than an old one anywhere. It is pure.
//
// A [Cell] has both models' results in one measure, on one slice of one evaluation set. [Find] tests all cells for a
// loss, with one correction. Gains count for nothing, so they can neither hide a loss elsewhere nor make it easier to
// find. Groups are independent, but the examples within one are not.
//
// # Invariants guarded here
//
// A loss of a whole set is found if its interval excludes zero. A model that is nowhere worse has a significant loss in
// at most about 5 % of comparisons, for any number of cells.
package losses
