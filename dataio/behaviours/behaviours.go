// Package behaviours numbers the rules by which package evalfile reads results. Unlike that package, it needs no cgo.
package behaviours

// Version identifies the rules by which a release reads results. An experiment stores it, so that all of its models are
// measured alike. Add one whenever a file that could be read before gives other outcomes.
type Version int

const (
	// RowsAndLogs takes a table for a log if it has the metric of a whole set, and otherwise each row for one example.
	RowsAndLogs Version = iota + 1
	// Summaries adds counts, class numbers, ground truth, reports, matrices, tables of classes and printed results.
	Summaries
	// InterruptedTables adds printed tables with other output between their lines, and the groups of
	// lm-evaluation-harness.
	InterruptedTables
	// NamedSets takes the model that a trainer keeps instead of its last, and lets callbacks use the trainer's names for
	// its sets. The Python package knows this number.
	NamedSets

	// Latest is the version of a new experiment.
	Latest = NamedSets
)

// PrecedesNamedSets reports whether a version is that of a begun experiment, in which the last evaluation counts.
func (v Version) PrecedesNamedSets() bool { return v != 0 && v < NamedSets }

// PrecedesSplits reports whether a version is that of a release up to 0.4, which read real data by other rules.
func (v Version) PrecedesSplits() bool { return v == RowsAndLogs || v == Summaries }
