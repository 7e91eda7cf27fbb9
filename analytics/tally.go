package analytics

import (
	"context"

	"hone/loop"
)

// talliesTable aggregates the tables samples and verdicts of all spaces, so that the totals of a campaign cost a row
// per commit and component instead of a row per sample. It changes in the same transaction as they do.
var talliesTable = sqlTable{
	name:    "_tallies",
	comment: "Internal: sums over samples and verdicts, by commit. A removal adds negative rows.",
	columns: []sqlColumn{
		varcharColumn("space", "Internal: the space of the rows."),
		varcharColumn("kind", "Internal: their table, samples or verdicts."),
		campaignColumn, roundColumn, splitColumn, componentColumn, generatorColumn,
		timestampColumn("committed_at", "Internal: when they were committed or rejected."),
		ubigintColumn(loop.SequenceColumn, "Internal: the sequence of the change that first added them."),
		bigintColumn("n", "Internal: their number."),
		bigintColumn("micros", "Internal: their generation time, in microseconds."),
		bigintColumn("flagged", "Internal: how many may have a score that asks for a review."),
	},
}

// tally adds the rows of a table that match a condition to the tallies, or subtracts them if sign is -1.
func (b *batch) tally(ctx context.Context, l *layout, kind loop.PartKind, sign int, where string, args ...any) error {
	var timeColumn string
	switch kind {
	case loop.SampleParts:
		timeColumn = "committed_at"
	case loop.VerdictParts:
		timeColumn = "judged_at"
	default: // other tables have no tallies
		return nil
	}

	statement := queries.Text("insert_tallies", l.space, kind, timeColumn, sign, l.table(string(kind)), where)
	return b.exec(ctx, statement, args...)
}

// removeAdded deletes the rows that the changes first to last have added to a table, with their tallies. Without the
// casts DuckDB would convert the column to HUGEINT, and so scan every row group.
func (b *batch) removeAdded(ctx context.Context, l *layout, kind loop.PartKind, first, last uint64) error {
	err := b.exec(ctx,
		`DELETE FROM _tallies WHERE space = ? AND kind = ? AND _sequence BETWEEN ?::UBIGINT AND ?::UBIGINT`,
		l.space, string(kind), first, last)
	if err != nil {
		return err
	}
	err = b.exec(ctx,
		`DELETE FROM `+l.table(string(kind))+` WHERE _sequence BETWEEN ?::UBIGINT AND ?::UBIGINT`, first, last)
	if err != nil {
		return err
	}
	return b.resetEpochMeans(ctx, l, kind)
}
