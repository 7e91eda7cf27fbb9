package api

import (
	"context"

	"hone/loop/evidence"
)

// DatasetImpact is the response to GET /v1/datasets/NAME/VERSION/impact. It compares the models trained on two
// dataset versions.
type DatasetImpact struct {
	A string `json:"a" example:"loop@3"`
	B string `json:"b" example:"loop@4"`
	// Models lists sealed versions, as LINE@VERSION.
	Models  [2][]string `json:"models" doc:"The models trained on A but not B, and those trained on B but not A"`
	EvalSet string      `json:"eval_set" doc:"The evaluation set of the comparison; - for outcomes without a set"`
	Origin  string      `json:"origin,omitempty" enum:"real,synthetic,mixed" doc:"The origin of the compared examples"`
	HeldOut bool        `json:"held_out" doc:"True if the set is not training data, and steers no campaign"`
	Verdict string      `json:"verdict,omitempty" doc:"The overall result as a sentence, if the comparison is paired"`
	Paired  bool        `json:"paired" doc:"True if the comparison is paired: it uses only examples on which all models were evaluated. Otherwise each model uses its own examples drawn from the target distribution"`
	// Everything covers the examples drawn from the target distribution, if there are any.
	Everything ImpactSlice   `json:"everything"`
	Slices     []ImpactSlice `json:"slices" doc:"Each level and each boosted slice. Significant differences come first, largest first"`
	Notes      []string      `json:"notes" doc:"Caveats of the comparison"`
}

// ImpactSlice compares two sets of models on one slice.
type ImpactSlice struct {
	Name       string            `json:"name" example:"light=low ∧ glove=yes"`
	Examples   int64             `json:"examples" doc:"The number of evaluation examples, on the side that has fewer"`
	A          float64           `json:"a" doc:"The failure rate of the models that were trained on A"`
	B          float64           `json:"b"`
	Difference evidence.Interval `json:"difference" doc:"B's failure rate minus A's. The overall interval is a 95% confidence interval. Those of slices are widened to keep the false discovery rate at 5%"`
	Differs    bool              `json:"differs" doc:"Whether the interval excludes 0"`
}

// ImpactOptions selects what a dataset version is compared with, and on which examples.
type ImpactOptions struct {
	With    string `query:"with" required:"true" example:"loop@4" doc:"The version to compare with: NAME@VERSION, or NAME for the latest"`
	Line    string `query:"model" example:"detector" doc:"Only models of this line. Required if several lines were trained on both versions"`
	EvalSet string `query:"eval_set" example:"test" doc:"NAME or NAME@VERSION. Default: a set that all models have outcomes on, held out if possible"`

	PreferReal bool `query:"prefer_real" doc:"Compare on real examples if possible, even unpaired. eval_set may then list a set per model"`
}

// DatasetImpact compares the models that were trained on two dataset versions.
func (c *Client) DatasetImpact(ctx context.Context, name string, version int, o ImpactOptions) (DatasetImpact, error) {
	query := Selection{}.query("with", o.With, "model", o.Line, "eval_set", o.EvalSet)
	if o.PreferReal {
		query.Set("prefer_real", "true")
	}
	return get[DatasetImpact](ctx, c, v1Path("datasets", name, number(version), "impact"), query)
}
