package evalfile

import (
	"context"

	"hone/dataio/tablefile"
)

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
