package api

import "context"

// Gaps is the response to GET /v1/campaigns/NAME/gaps: the under-represented, failing and costly slices of a
// campaign.
type Gaps struct {
	Campaign string   `json:"campaign"`
	Space    string   `json:"space" example:"shapes@1"`
	Sources  []string `json:"sources" doc:"The sources of deployment observations. If empty, the space's target represents deployment"`
	From     string   `json:"from,omitempty" doc:"Start of the window of those observations, which is the present week"`
	Until    string   `json:"until,omitempty" doc:"End of that window"`
	Models   []string `json:"models" doc:"The newest model versions that the campaign learns from"`
	Samples  int64    `json:"samples" doc:"Committed training samples"`
	Boosted  float64  `json:"boosted" doc:"The fraction of those samples spent on failing slices, which reduces the share of all others"`
	Examples int64    `json:"examples" doc:"The number of outcomes of these models that were examined"`

	Underrepresented []Underrepresented `json:"underrepresented" doc:"Slices with less than half of their deployment share, largest deficit first"`
	Breaking         []BreakingSlice    `json:"breaking" doc:"Slices with a significantly higher failure rate, as found by hone slices"`
	Costly           []CostlySlice      `json:"costly" doc:"Rare but costly slices: at most a tenth of deployment, with a larger share of the failure cost. Costliest first"`
	Rate             float64            `json:"rate" doc:"The model's failure rate over all of deployment"`
	PerThousand      float64            `json:"per_thousand" doc:"Risk-weighted failures per 1,000 items, over all of deployment"`
}

// Underrepresented is a slice that has too few samples.
type Underrepresented struct {
	Name       string            `json:"name" example:"light=low ∧ glove=yes"`
	Slice      map[string]string `json:"slice"`
	Deployment float64           `json:"deployment" doc:"The slice's share of deployment"`
	Made       *float64          `json:"made,omitempty" doc:"The slice's share of the training samples. Omitted if there are none"`
	Evaluated  *float64          `json:"evaluated,omitempty" doc:"The slice's share of the examples that the newest model was evaluated on. Omitted if there are none"`
}

// BreakingSlice is a slice in which a model fails.
type BreakingSlice struct {
	Name     string            `json:"name"`
	Slice    map[string]string `json:"slice"`
	Rows     int               `json:"rows"`
	Failures float64           `json:"failures"`
	Lower    float64           `json:"lower" doc:"Lower 95% confidence bound of the failure rate"`
	Upper    float64           `json:"upper"`
	Lift     float64           `json:"lift" doc:"The slice's failure rate divided by the rate outside it"`
	// An uncertain finding is significant, but may not replicate.
	Uncertain bool   `json:"uncertain,omitempty" doc:"Whether the finding may well not replicate on a new sample of the same size"`
	Of        string `json:"of,omitempty" doc:"Which learn_from entry the failures belong to, if the campaign has several"`
	Sentence  string `json:"sentence"`
}

// CostlySlice is a slice whose failures have a disproportionate cost.
type CostlySlice struct {
	Name        string            `json:"name"`
	Slice       map[string]string `json:"slice"`
	Deployment  float64           `json:"deployment" doc:"The slice's share of deployment"`
	Rate        float64           `json:"rate" doc:"The model's failure rate in the slice"`
	Risk        float64           `json:"risk" doc:"The risk weight of a failure in the slice relative to other failures, from the space's risks"`
	PerThousand float64           `json:"per_thousand" doc:"Risk-weighted failures in the slice per 1,000 deployment items"`
	Of          string            `json:"of,omitempty" doc:"Which learn_from entry the failures belong to, if the campaign has several"`
}

// Gaps returns the under-represented, failing and costly slices of a campaign.
func (c *Client) Gaps(ctx context.Context, campaign string) (Gaps, error) {
	return get[Gaps](ctx, c, campaignPath(campaign, "gaps"), nil)
}
