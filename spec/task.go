package spec

import "hone/loop"

// readTask reads a task and its metrics.
func (d *document) readTask(n *node, field string) loop.Task {
	var task loop.Task
	o := d.object(n, field, "name", "description", "metrics")
	o.required().text("name", &task.Name)
	o.text("description", &task.Description)
	for i, n := range o.boundedList("metrics", loop.MaxMetrics) {
		var metric loop.Metric
		m := d.object(n, indexPath(o.path("metrics"), i), "name", "unit", "better", "fail")
		m.required().text("name", &metric.Name)
		m.text("unit", &metric.Unit)
		choose(m.required(), "better", "a direction", &metric.Better, loop.Higher, loop.Lower)
		if m.get("fail") != nil {
			metric.Fail = new(float64)
			m.number("fail", metric.Fail)
		}
		task.Metrics = append(task.Metrics, metric)
	}
	return task
}
