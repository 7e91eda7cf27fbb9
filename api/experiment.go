package api

import "hone/loop"

// Experiment is the response to GET /v1/experiments/NAME. It compares campaigns that differ only in their policy, in the
// generator settings of their training samples, or in the factors that these hold fixed.
type Experiment struct {
	Experiment string          `json:"experiment" example:"shapes-first"`
	Arms       []ExperimentArm `json:"arms" doc:"The arms, control first"`
	Uneven     []string        `json:"uneven,omitempty" doc:"Other differences between the arms, which confound the comparison"`
	Notes      []string        `json:"notes,omitempty" doc:"What the intervals cover, the caveats of the comparisons, and why any is missing"`
}

// ExperimentArm is one campaign of an experiment, with the models that it learns from.
type ExperimentArm struct {
	Arm       string            `json:"arm" example:"control"`
	Campaign  string            `json:"campaign" example:"shapes-first.control"`
	Policy    string            `json:"policy" doc:"NAME@VERSION"`
	Differs   []string          `json:"differs,omitempty" doc:"The settings and held factors that the arm has and the control lacks" example:"[\"fidelity=final for train\"]"`
	Cost      Cost              `json:"cost" doc:"All that the arm has spent, including evaluation samples, loading and lost work"`
	Training  Cost              `json:"training_cost" doc:"The part of cost that went into training samples, including rejected attempts"`
	State     string            `json:"state" enum:"running,paused,done,done_short,closed"`
	Round     int               `json:"round" doc:"The latest round"`
	Requested uint64            `json:"requested"`
	Committed uint64            `json:"committed"`
	Rejected  uint64            `json:"rejected"`
	Boosted   float64           `json:"boosted" doc:"The share of the latest round that goes to boosted slices"`
	Models    []ExperimentModel `json:"models"`
}

// ExperimentModel is the performance of a model line's newest sealed version on a task.
type ExperimentModel struct {
	Model      string         `json:"model" doc:"LINE@VERSION" example:"detector.control@7"`
	Task       string         `json:"task,omitempty"`
	Metric     string         `json:"metric,omitempty" doc:"The metric whose threshold defines a failure. If omitted, the posted correct column does"`
	EvalSet    string         `json:"eval_set,omitempty" doc:"The evaluation set of fails, accuracy and difference; - for outcomes without a set"`
	HeldOut    bool           `json:"held_out,omitempty" doc:"True if the set is not training data, and no decision has used it"`
	Verdict    string         `json:"verdict,omitempty" doc:"The comparison with the control's model, as a sentence"`
	Rows       int64          `json:"rows" doc:"The number of outcomes that fails is computed from"`
	Fails      *loop.Interval `json:"fails,omitempty" doc:"The failure rate on examples drawn from the target distribution"`
	Accuracy   *loop.Interval `json:"accuracy,omitempty" doc:"1 minus fails"`
	Difference *loop.Interval `json:"difference,omitempty" doc:"The model's failure rate minus that of the control's model. Omitted if they were evaluated on different examples"`
	Paired     int64          `json:"paired,omitempty" doc:"The number of outcomes paired by example for the difference; 0 if the models were evaluated on different examples"`
	Yield      *loop.Interval `json:"yield,omitempty" doc:"The failure rate on examples that were drawn from the arm's own mixture"`
}
