package spec

import (
	"hone/loop/space"
)

// readTask reads a task and its metrics.
func (d *document) readTask(n *node, field string) space.Task {
	var task space.Task
	o := d.object(n, field, "name", "description", "metrics", "verdict")
	o.required().text("name", &task.Name)
	o.text("description", &task.Description)

	for path, n := range o.items("metrics", space.MaxMetrics) {
		var metric space.Metric
		m := d.object(n, path, "name", "unit", "better", "fail")
		m.required().text("name", &metric.Name)
		m.text("unit", &metric.Unit)
		choose(m.required(), "better", "a direction", &metric.Better, space.Higher, space.Lower)
		if m.get("fail") != nil {
			metric.Fail = new(float64)
			m.number("fail", metric.Fail)
		}
		task.Metrics = append(task.Metrics, metric)
	}

	task.Verdict = d.readCriterion(o)
	return task
}

// readCriterion reads a task's key verdict, which is a mapping or only a metric's name.
func (d *document) readCriterion(task object) *space.Criterion {
	n := task.get("verdict")
	if n == nil {
		return nil
	}
	c := &space.Criterion{Metric: space.CriterionCorrect}
	if n.kind != mapping {
		task.text("verdict", &c.Metric)
		return c
	}

	o := task.section("verdict", "metric", "quantile", "worst_of", "whole_set")
	o.text("metric", &c.Metric)
	o.positive("quantile", "0.99 is the 99th percentile", &c.Quantile)
	o.bool("whole_set", &c.WholeSet)
	c.WorstOf = o.texts("worst_of", space.MaxFactors)
	return c
}
