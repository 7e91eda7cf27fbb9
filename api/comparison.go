package api

import (
	"context"

	"hone/loop"
)

// Experiment is the response to GET /v1/experiments/NAME. It compares campaigns that differ only in their policy, in
// the generator settings of their training samples, or in the factors that these hold fixed.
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

// ExperimentModel is the performance of a model line's newest sealed version on a task. Fails and Yield are both
// failure rates, on different examples: Fails on those that resemble deployment, and Yield on those that the arm chose.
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
	Difference *loop.Interval `json:"difference,omitempty" doc:"The model's failure rate minus that of the control's model. The interval is about these two models, and leaves out the variation between training runs. Omitted if they were evaluated on different examples"`
	Paired     int64          `json:"paired,omitempty" doc:"The number of outcomes paired by example for the difference; 0 if the models were evaluated on different examples"`
	Yield      *loop.Interval `json:"yield,omitempty" doc:"The failure rate on examples that were drawn from the arm's own mixture"`
}

// Experiment compares the arms of an experiment.
func (c *Client) Experiment(ctx context.Context, name string) (Experiment, error) {
	return c.ExperimentOn(ctx, name, "")
}

// ExperimentOn is like Experiment, on the given evaluation set. If that is "", the server chooses one.
func (c *Client) ExperimentOn(ctx context.Context, name, evalSet string) (Experiment, error) {
	return get[Experiment](ctx, c, v1Path("experiments", name), Selection{}.query("eval_set", evalSet))
}

// DatasetImpact is the response to GET /v1/datasets/NAME/VERSION/impact. It compares the models trained on two
// dataset versions.
type DatasetImpact struct {
	A string `json:"a" example:"loop@3"`
	B string `json:"b" example:"loop@4"`
	// Models lists sealed versions, as LINE@VERSION.
	Models  [2][]string `json:"models" doc:"The models trained on A but not B, and those trained on B but not A"`
	EvalSet string      `json:"eval_set" doc:"The evaluation set of the comparison; - for outcomes without a set"`
	HeldOut bool        `json:"held_out" doc:"True if the set is not training data, and no decision has used it"`
	Verdict string      `json:"verdict,omitempty" doc:"The overall result as a sentence, if the comparison is paired"`
	Paired  bool        `json:"paired" doc:"True if the comparison is paired: it uses only examples on which all models were evaluated. Otherwise each model uses its own examples drawn from the target distribution"`
	// Everything covers the examples drawn from the target distribution, if there are any.
	Everything ImpactSlice   `json:"everything"`
	Slices     []ImpactSlice `json:"slices" doc:"Each level and each boosted slice. Significant differences come first, largest first"`
	Notes      []string      `json:"notes" doc:"Caveats of the comparison"`
}

// ImpactSlice compares two sets of models on one slice.
type ImpactSlice struct {
	Name       string        `json:"name" example:"light=low ∧ glove=yes"`
	Examples   int64         `json:"examples" doc:"The number of evaluation examples, on the side that has fewer"`
	A          float64       `json:"a" doc:"The failure rate of the models that were trained on A"`
	B          float64       `json:"b"`
	Difference loop.Interval `json:"difference" doc:"B's failure rate minus A's. The overall interval is a 95% confidence interval. Those of slices are widened to keep the false discovery rate at 5%"`
	Differs    bool          `json:"differs" doc:"Whether the interval excludes 0"`
}

// DatasetImpact compares the models that were trained on two dataset versions. with is NAME or NAME@VERSION. A
// non-empty line restricts the comparison to that model line.
func (c *Client) DatasetImpact(
	ctx context.Context, name string, version int, with, line string,
) (DatasetImpact, error) {
	return c.DatasetImpactOn(ctx, name, version, with, line, "")
}

// DatasetImpactOn is like DatasetImpact, on the given evaluation set. If that is "", the server chooses one.
func (c *Client) DatasetImpactOn(
	ctx context.Context, name string, version int, with, line, evalSet string,
) (DatasetImpact, error) {
	query := Selection{}.query("with", with, "model", line, "eval_set", evalSet)
	return get[DatasetImpact](ctx, c, v1Path("datasets", name, number(version), "impact"), query)
}
