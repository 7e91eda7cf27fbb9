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
//   - signals.go: the sample scores and other per-sample data, with a type for each kind
//   - rate.go: failure rates and confidence intervals
//   - all other files: Evidence and Rows, their canonical order and their encoding
//
// The package is pure. Programs use it through the aliases of package loop. It starts no goroutines: a caller that
// wants a concurrent search passes an [Executor].
//
// # Terms
//
//   - A space defines scenarios by factors (weather) and their levels (fog). A code is a level's index, or Absent or
//     Unknown. A slice is a conjunction of predicates (weather=fog ∧ light=low), and its order is their number. A
//     predicate may span a run of adjacent levels.
//   - A row is one outcome. Its error is 1 for a failure and 0 otherwise or, if the evidence is graded, in between.
//   - Rows of a group, such as the frames of one clip, are correlated. A stratum is the rows of one model version,
//     source and origin. A slice's support is its effective number of rows. By convention n counts rows, and k
//     failures.
//   - A survey is slice discovery on a standalone table, and a finding is a slice that it reports.
//
// # Terms of the search
//
//   - A line is one entry of the search's input. It stands for one row, or for several rows with the same scenario,
//     weight, group and stratum. A batch holds lines in columns.
//   - A table is the contingency table of a set of factors, and a cell holds the sums of one slice in it. The order of
//     a table is its number of factors, and its prefix is the table without its last factor.
//   - A lane is one of the 64-bit integer sums of a cell, such as the weight of its rows, or a line's term of that sum.
//     A packed lane holds both the row count and the errors.
//   - A place is a dictionary-encoded level: its 1-based position among the factor's frequent levels, those with the
//     minimum support. Place 0 stands for every other level, and for an unknown one.
//   - A rank is the 1-based position of a cell in its table. Rank 0 means that the table has no such cell.
//   - A cube is a dense table of several factors. Summing over some of them gives smaller tables without another pass
//     over the lines.
//
// # How the search works
//
//  1. search_lines.go and search_batch.go convert the input to integer columns.
//  2. search_frequent_levels.go drops the levels that are too rare, and encodes the others as places.
//  3. search_counts_tables.go counts the tables of one factor, then of two, and so on. It uses cubes (search_cube*.go)
//     where they save time, and search_raw_table.go elsewhere. search_table.go keeps the cells that are worth testing.
//  4. search.go tests the cells and picks the best slice. search_counts_removal.go subtracts that slice's rows from the
//     tables, and this step repeats.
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
