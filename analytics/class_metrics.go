package analytics

import (
	"fmt"

	"hone/internal/lists"
	"hone/loop/aggregate"
)

// classMetricsView is in the schema of each space.
var classMetricsView = sqlTable{
	name: "class_metrics",
	view: true,
	comment: "Each model's results by class: the metrics that were posted for a class, such as its AP, " +
		"and the accuracy of its examples.",
	columns: []sqlColumn{
		viewColumn("model_line", "The model line."),
		viewColumn("model_version", "The evaluated version of the model line."),
		viewColumn("task", "The model's task, if it has one."),
		viewColumn("eval_set", "The evaluation set."),
		viewColumn("class", "The true class."),
		viewColumn("metric", "A metric of the task, or accuracy for the share of the class's outcomes that are correct."),
		viewColumn("value", "The metric's value."),
		viewColumn("examples", "The number of outcomes behind the accuracy; NULL for a posted metric."),
	},
}

// classMetricsDDL returns the statement that creates the view class_metrics.
func (l *layout) classMetricsDDL() string {
	// A factor or derived label of that name takes the place of the built-in column.
	label := l.builtinName("label")
	if l.current.HasColumn("label") {
		label = "label"
	}
	return queries.Text("create_class_metrics", l.schema, sqlList(l.metricValues()), label, aggregate.ClassPrefix)
}

// metricValues returns a [metricValue] for each metric of the space.
func (l *layout) metricValues() []string {
	return lists.Map(l.metrics, func(m metric) string { return metricValue(m.name, ident(m.sqlName)) })
}

// metricValue returns an SQL struct with a metric's name and value.
func metricValue(name, expression string) string {
	return fmt.Sprintf("{metric: %s, value: %s}", literal(name), expression)
}
