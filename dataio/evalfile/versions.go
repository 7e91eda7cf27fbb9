package evalfile

import (
	"context"

	"hone/dataio/tablefile"
)

// Version identifies the rules by which a release reads results. An experiment stores it, so that all of its models are
// measured alike. Add one whenever a file that could be read before gives other outcomes.
type Version int

const (
	// RowsAndLogs takes a table for a log if it has the metric of a whole set, and otherwise each row for one example.
	RowsAndLogs Version = iota + 1
	// Summaries adds counts, class numbers, ground truth, reports, matrices, tables of classes and printed results.
	Summaries
	// InterruptedTables adds printed tables with other output between their lines.
	InterruptedTables

	// Latest is the version of a new experiment.
	Latest = InterruptedTables
)

// PrecedesSplits reports whether a version is that of a release up to 0.4, which read real data by other rules.
func (v Version) PrecedesSplits() bool { return v == RowsAndLogs || v == Summaries }

// readRowsOrLog reads the file by the rules of RowsAndLogs. It reports false for a file that those cannot read.
func (r *reading) readRowsOrLog(ctx context.Context, table *tablefile.TableFile) (isRead bool, _ error) {
	namesExamples := r.column(table, exampleField, sampleField) != ""
	if !namesExamples && r.reader.WholeSet && r.column(table, r.reader.Verdict) != "" {
		cells, err := r.originalCells(ctx)
		if err != nil {
			return true, err
		}
		s, err := r.reader.ReadLog(cells)
		if s == nil && err == nil {
			return false, nil
		}
		if s != nil {
			s.ByClass = nil
		}
		return true, r.writeSummary(s, err)
	}

	isLog := !namesExamples && r.refuseLog(table) != nil
	if isLog || !r.canPostRows(table) {
		return false, nil
	}
	if err := r.convertTable(ctx, table, r.Columns); err != nil {
		return true, err
	}
	if column := r.column(table, "count", "counts"); column != "" && !namesExamples {
		r.results.Notef("As when the experiment began, each row counts once, whatever its %s.", column)
	}
	return true, r.checkExamples()
}
