// Package behaviours says how an experiment reads the user's files.
//
// All models of an experiment must be measured alike, so an experiment keeps the behaviours with which it began, even
// after a later release has corrected them. It stores a [Version], and [Version.Behaviours] is the only Go code
// that interprets that number. Readers test a behaviour, and never a version.
//
// Each behaviour is named after what an earlier release did, so the zero value of each type is today's reading.
package behaviours

// Version identifies the behaviours with which an experiment began. Add one whenever a file that could be read before
// gives other outcomes. The zero value stands for [Latest].
type Version int

const (
	// RowsAndLogs is the version of the releases up to 0.3.
	RowsAndLogs Version = iota + 1
	// Summaries is the version of release 0.4. It adds counts, class numbers, ground truth, reports, matrices, tables
	// of classes and printed results.
	Summaries
	// InterruptedTables adds printed tables with other output between their lines, the groups of
	// lm-evaluation-harness, and the splits of real data.
	InterruptedTables
	// NamedSets takes the model that a trainer keeps instead of its last, and lets callbacks use the trainer's names for
	// its sets. The Python package knows this number.
	NamedSets

	// Latest is the version of a new experiment.
	Latest = NamedSets
)

// Behaviours returns what a version does differently from the latest.
func (v Version) Behaviours() Set {
	precedes := func(correction Version) bool { return v != 0 && v < correction }
	return Set{
		Results: Results{
			ReadsRowsFirst:           precedes(Summaries),
			KeepsSetOfOwnSamples:     precedes(Summaries),
			AllowsSharedOrigin:       precedes(Summaries),
			MisreadInterruptedTables: v == Summaries, // RowsAndLogs read no printed tables
			IgnoresHarness:           precedes(InterruptedTables),
			IgnoresTruthTables:       precedes(InterruptedTables),
			TakesLastEvaluation:      precedes(NamedSets),
		},
		Data: Data{
			IgnoresMostSplits:     precedes(InterruptedTables),
			TakesOutermostFolders: precedes(InterruptedTables),
			ToleratesConflicts:    precedes(InterruptedTables),
			PassesOriginals:       precedes(InterruptedTables),
			OmitsRecordKeys:       precedes(InterruptedTables),
		},
	}
}

// Set has all behaviours of an experiment.
type Set struct {
	Results Results
	Data    Data
}

// Results are the behaviours of reading a trainer's results.
type Results struct {
	// ReadsRowsFirst takes a table for a log if it has the metric of a whole set, and otherwise each row for one
	// example.
	ReadsRowsFirst bool
	// KeepsSetOfOwnSamples posts the outcomes of generated samples under the set's name, and not under their dataset's.
	KeepsSetOfOwnSamples bool
	// AllowsSharedOrigin only warns if a set that steers and a set that is held out have the same summary.
	AllowsSharedOrigin bool
	// MisreadInterruptedTables says that earlier trainings may have wrong figures if other output interrupts a table.
	MisreadInterruptedTables bool
	// IgnoresHarness reads the results of lm-evaluation-harness like any other table.
	IgnoresHarness bool
	// IgnoresTruthTables does not take the rows of a table under ground_truth for examples.
	IgnoresTruthTables bool
	// TakesLastEvaluation takes the last evaluation of a log, although the trainer keeps another model.
	TakesLastEvaluation bool
}

// Data are the behaviours of reading real data, and of giving data to a trainer.
type Data struct {
	// IgnoresMostSplits reads a whole folder, unless it has boxes and a split for validation.
	IgnoresMostSplits bool
	// TakesOutermostFolders takes only the outermost folders for classes.
	TakesOutermostFolders bool
	// ToleratesConflicts takes the first of two label formats or class lists, even if they disagree.
	ToleratesConflicts bool
	// PassesOriginals gives the trainer the validation files as they are, with those that are unused or unreadable.
	PassesOriginals bool
	// OmitsRecordKeys does not repeat the keys of a record at the top level of its JSON line.
	OmitsRecordKeys bool
}
