package api

import (
	"context"

	"hone/loop"
)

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
