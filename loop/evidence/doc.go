// Package evidence aggregates a model's outcomes and finds the slices in which the model fails more often than
// elsewhere (slice discovery).
//
// [Evidence] holds outcome counts by scenario, and sample scores: it is the input of a decision. [Rows] holds the
// outcomes of a standalone table. [CountSlices] prepares either for the search, and [SliceCounts.Cover] returns the
// failing slices at a bounded false discovery rate. The search shares this package with Evidence because exported
// methods of Evidence, such as [Evidence.Breaking], need it.
//
//   - search*.go: counting and testing slices, and greedy covering
//   - survey*.go: slice discovery on a standalone table, and drafting a space from it
//   - gap.go: the failing slices of a campaign, and the cost of their failures
//   - rate.go: failure rates and confidence intervals
//   - all other files: Evidence and Rows, their canonical order and their encoding
//
// The package is pure. Programs use it through the aliases of package loop. It starts no goroutines: a caller that
// wants a concurrent search passes an [Executor].
//
// # Failure modes
//
// [DecodeEvidence] and [Evidence.Validate] return a validation error for malformed evidence. If a search would take
// too long, it lowers its order or its maximum run length instead of failing.
//
// # Rules guarded here
//
// I4: sums are kept in integers and ties are broken in a fixed order, so results depend neither on the order of rows
// nor on the Executor.
package evidence
