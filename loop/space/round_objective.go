package space

import (
	"cmp"
	"fmt"

	"hone/loop/internal/display"
)

// Learned describes one learning objective of the evidence: a model line's performance on a task, by a
// metric.
type Learned struct {
	ModelLine string `json:"model_line"`
	EvalSet   string `json:"eval_set,omitempty"`
	Task      string `json:"task,omitempty"`
	// Metric names the metric that determines failure. If it is empty, the posted correct and loss columns
	// are used.
	Metric string `json:"metric,omitempty"`
	// Unit and Better are the metric's unit and direction.
	Unit   string    `json:"unit,omitempty"`
	Better Direction `json:"better,omitempty"`
	// Best and Cap are the metric values that map to severity 0 and 1. Both are 0 for binary failures. A
	// value between them has the severity (value-Best)/(Cap-Best). Values beyond Cap are clamped to 1, so
	// that a few huge losses cannot dominate a decision.
	//
	// Both are quantiles of the newest version's rows. Of the rows worse than Best, 1 % exceed Cap. If lower
	// is better, Best is 0, the minimum of losses and errors, unless more than 1 % of the rows are negative.
	// In that case, and if higher is better, the optimum is unknown and Best is the value that 1 % of the
	// rows beat.
	Best float64 `json:"best,omitempty"`
	Cap  float64 `json:"cap,omitempty"`
	// Importance weights this objective relative to the others.
	Importance float64 `json:"importance"`
}

// Graded reports whether the objective has continuous severities instead of binary failures.
func (l *Learned) Graded() bool { return l.Best != 0 || l.Cap != 0 }

// Value maps a severity in [0, 1] to the metric's value. Explanations use it to express a mean severity in the
// metric's unit.
func (l *Learned) Value(severity float64) float64 {
	return l.Best + float64(severity*(l.Cap-l.Best))
}

// Describe returns a short name for the objective: "error of pose by net".
func (l *Learned) Describe() string {
	text := cmp.Or(l.Metric, "correctness")
	if l.Task != "" {
		text += " of " + l.Task
	}
	if l.ModelLine != "" {
		text += " by " + l.ModelLine
	}
	return text
}

// Measure formats a mean severity in the metric's unit: "14 mm". The mean is that of values clamped to Cap.
func (l *Learned) Measure(severity float64) string {
	text := display.Number(l.Value(severity))
	if l.Unit != "" {
		text += " " + l.Unit
	}
	return text
}

// String describes the ends of the scale: "0% is 0 mm, and 100% 40 mm or worse".
func (g *Grade) String() string {
	objective := Learned{Unit: g.Unit, Best: g.Best, Cap: g.Cap}
	return fmt.Sprintf("0%% is %s, and 100%% %s or worse", objective.Measure(0), objective.Measure(1))
}
