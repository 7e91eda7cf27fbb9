package analytics

import (
	"context"
	"fmt"

	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
)

// A training may post millions of rows for a curve of a thousand points. So the table _epoch_means has the means of each
// epoch, and changes in the same transaction as the rows. A post recomputes only the epochs to which it adds.

// epochMeansTable has the rows of all spaces.
var epochMeansTable = sqlTable{
	name:    "_epoch_means",
	comment: "Internal: the means over the examples of each epoch.",
	columns: []sqlColumn{
		spaceNameColumn, modelLineColumn, modelVersionColumn,
		varcharColumn("task", "Internal: the model's task."),
		varcharColumn("eval_set", "Internal: the evaluation set."),
		doubleColumn("epoch", "Internal: the epoch."),
		varcharColumn("suffix", "Internal: /pinned or /probe for the samples of those sources; empty for the others."),
		varcharColumn("metric", "Internal: the measure."),
		doubleColumn("value", "Internal: its mean."),
		bigintColumn("examples", "Internal: the number of outcomes that have the measure."),
		bigintColumn("outcomes", "Internal: the number of all outcomes."),
		ubigintColumn("last_post", "Internal: the position of the last row."),
		ubigintColumn("last_restart", "Internal: the position of the last row that shows a restart, if any."),
		ubigintColumn("first_sequence", "Internal: the sequence of the first row."),
	},
}

// epochOutcomesTable and epochsView are in the schema of each space.
var (
	epochOutcomesTable = sqlTable{
		name:    string(loop.EpochParts),
		columns: toSQLColumns(loop.EpochColumns),
		comment: "The results that trainings have posted with an epoch, as posted. The view epochs has their learning curves.",
	}
	epochsView = sqlTable{
		name: "epochs",
		view: true,
		comment: "The learning curves: each figure that was posted for an epoch, and else the mean over its examples. " +
			"Of repeated rows, the last counts.",
		columns: []sqlColumn{
			viewColumn("model_line", "The model line."),
			viewColumn("model_version", "The version that the training leads to."),
			viewColumn("task", "The model's task, if it has one."),
			viewColumn("eval_set", "The evaluation set."),
			viewColumn("epoch", "The epoch or step."),
			viewColumn("class", "The class of a figure that was posted with a label; NULL for the whole set."),
			viewColumn("metric", "The figure's name. Examples give accuracy, loss, reward and the task's metrics. "+
				"Pinned and probing samples are apart, as in accuracy/pinned and accuracy/probe."),
			viewColumn("value", "The figure, or the mean."),
			viewColumn("examples", "The number of outcomes behind a mean; NULL for a posted figure."),
		},
	}
)

// epochsDDL returns the statement that creates the view epochs.
func (l *layout) epochsDDL() string {
	return queries.Text("create_epochs", l.schema, l.epochPoints("true"))
}

// epochPoints returns a query for the points of the curves whose model_line and model_version match a condition.
func (l *layout) epochPoints(condition string) string {
	return queries.Text("epoch_points", l.schema, l.space, l.builtinName("epoch"), l.builtinName("figures"),
		l.builtinName("job_rank"), aggregate.ClassPrefix, condition)
}

// insertEpochMeansSQL returns the statement that adds the means of some epochs, whose rows have sequences from first on.
func (l *layout) insertEpochMeansSQL(touched string, first uint64) string {
	names := []string{"accuracy", "loss", "reward"}
	columns := []string{"correct::DOUBLE", "loss", ident(l.builtinName("reward"))}
	for _, m := range l.metrics {
		names = append(names, m.name)
		columns = append(columns, ident(m.sqlName))
	}

	var lastValues, means []string
	for i, name := range names {
		lastValues = append(lastValues, fmt.Sprintf("arg_max_null(%s, _position) AS _m%d", columns[i], i))
		means = append(means, fmt.Sprintf("{metric: %s, value: avg(_m%d), examples: count(_m%[2]d)}", literal(name), i))
	}
	return queries.Text("insert_epoch_means", l.schema, l.space, l.builtinName("epoch"), l.builtinName("figures"),
		l.builtinName("job_rank"), l.keySQL(ident), sqlList(lastValues), sqlList(means), first, touched)
}

// updateEpochMeans recomputes the epochs that have new rows: those whose _reference is firstReference or later.
// firstSequence is the earliest _sequence of these rows.
func (b *batch) updateEpochMeans(ctx context.Context, l *layout, firstReference, firstSequence uint64) error {
	isNew := fmt.Sprintf("_reference >= %d::UBIGINT", firstReference)
	touched := queries.Text("touched_epochs", l.schema, l.builtinName("epoch"), isNew)

	type mean struct{ FirstSequence uint64 }
	deleted, err := sqlfile.Scan[mean](b.conn.QueryContext(ctx, queries.Text("delete_epoch_means", l.space, touched)))
	if err != nil {
		return err
	}
	for _, m := range deleted {
		firstSequence = min(firstSequence, m.FirstSequence)
	}
	return b.exec(ctx, l.insertEpochMeansSQL(touched, firstSequence))
}

// resetEpochMeans recomputes all epochs of a space, after rows of the given kind were removed.
func (b *batch) resetEpochMeans(ctx context.Context, l *layout, kind loop.PartKind) error {
	if kind != loop.EpochParts {
		return nil
	}
	if err := b.exec(ctx, "DELETE FROM _epoch_means WHERE space = ?", l.space); err != nil {
		return err
	}
	return b.exec(ctx, l.insertEpochMeansSQL(queries.Text("touched_epochs", l.schema, l.builtinName("epoch"), "true"), 0))
}
