package analytics

import (
	"hone/loop"
	"hone/loop/aggregate"
)

// epochOutcomesTable and epochsView are in the schema of each space.
var (
	epochOutcomesTable = sqlTable{
		name:    string(loop.EpochParts),
		columns: toSQLColumns(loop.EpochColumns),
		comment: "The results that trainings have posted with an epoch, as posted. Only the view epochs uses them.",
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
			viewColumn("metric", "The figure's name. Examples give accuracy, loss, reward and the task's metrics."),
			viewColumn("value", "The figure, or the mean."),
			viewColumn("examples", "The number of outcomes behind a mean; NULL for a posted figure."),
		},
	}
)

// epochsDDL returns the statement that creates the view epochs.
func (l *layout) epochsDDL() string {
	measures := append(l.metricValues(),
		metricValue("accuracy", "correct::DOUBLE"),
		metricValue("loss", "loss"),
		metricValue("reward", ident(l.builtinName("reward"))))
	return queries.Text("create_epochs", l.schema, l.builtinName("epoch"), l.builtinName("figures"),
		l.keySQL(ident), sqlList(measures), aggregate.ClassPrefix)
}
