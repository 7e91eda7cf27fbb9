package api

import (
	"context"
	"net/url"
	"strconv"

	"hone/loop"
	"hone/loop/evidence"
)

// Forecast is the response to GET /v1/campaigns/NAME/forecast. It extrapolates learning curves.
type Forecast struct {
	Campaign string `json:"campaign"`
	More     uint64 `json:"more" example:"1000" doc:"The assumed number of additional training samples, distributed like the latest round"`
	Cost     *Cost  `json:"cost,omitempty" doc:"Estimated cost of those samples and their evaluation samples, based on costs so far. Omitted if unknown"`
	Sequence uint64 `json:"sequence" doc:"The sequence up to which samples and outcomes were counted"`
	Spent    *Spent `json:"spent,omitempty" doc:"The campaign's cost so far. Omitted until a sample has been generated"`
	// For each model line that the campaign learns from, Slices has the overall forecast and then the slices that
	// the campaign ever boosted, most recent first.
	Slices []SliceForecast `json:"slices"`
	Flat   []FlatSlice     `json:"flat" doc:"Slices where more samples do not help: damped, quarantined, or forecast not to improve"`

	Generators []MadeCount `json:"generator_versions,omitempty" doc:"The campaign's committed samples by the generator's version, most first"`
}

// Cost is generator time and, if the campaign has a price, money.
type Cost struct {
	GPUSeconds float64  `json:"gpu_seconds" doc:"Generator time summed over all slots, including rejected attempts"`
	Money      *float64 `json:"money,omitempty"`
	Currency   string   `json:"currency,omitempty" example:"EUR"`
}

// Text formats the cost as money or, without a price, as GPU hours.
func (c *Cost) Text() string {
	// Price serves only to format an amount with its unit, so GPU hours can stand in for a currency.
	price := loop.Price{GPUHour: 1, Currency: "GPU hours"}
	if c.Money == nil {
		return price.Amount(c.GPUSeconds / 3600)
	}
	price.Currency = c.Currency
	return price.Amount(*c.Money)
}

// Usage is an amount that generators or gates have reported and, if it has a price, its cost.
type Usage struct {
	Name     string   `json:"name" example:"judge.input_tokens" doc:"A gate's usage has the gate's name as a prefix"`
	Amount   uint64   `json:"amount"`
	Money    *float64 `json:"money,omitempty"`
	Currency string   `json:"currency,omitempty" example:"EUR"`
}

// CostText formats the cost, or says that there is no price.
func (u *Usage) CostText() string {
	if u.Money == nil {
		return "no price"
	}
	price := loop.Price{Currency: u.Currency}
	return price.Amount(*u.Money)
}

// Spent is a campaign's cost so far, and the limit that will end it.
type Spent struct {
	Cost
	Samples    uint64  `json:"samples" doc:"Training samples that were committed"`
	Evaluation uint64  `json:"evaluation" doc:"Evaluation samples that were committed"`
	Most       float64 `json:"most,omitempty" doc:"The campaign's spending limit. Omitted if unlimited"`
	Pays       *uint64 `json:"pays,omitempty" doc:"How many more training samples the remaining money buys, including their evaluation samples"`
	Left       *uint64 `json:"left,omitempty" doc:"Training samples that the campaign still requests"`
	Binds      string  `json:"binds,omitempty" enum:"samples,money" doc:"The limit that the campaign will reach first"`
}

// FlatSlice is a slice where more samples do not help: its learning curve is flat. Its counts are the quotas that
// rounds gave to the component that boosts it, so they omit the samples of other components that fall into the slice.
type FlatSlice struct {
	Name      string            `json:"name" example:"light=low ∧ glove=yes"`
	Slice     map[string]string `json:"slice"`
	Why       string            `json:"why" example:"damped to 25%"`
	Since     int               `json:"since,omitempty" doc:"The first round with a quota for the slice"`
	Samples   uint64            `json:"samples" doc:"Total samples of the slice's own component"`
	Cost      Cost              `json:"cost" doc:"The cost of those samples"`
	Most      uint64            `json:"most" doc:"The largest quota in any round"`
	MostRound int               `json:"most_round,omitempty"`
	Latest    uint64            `json:"latest" doc:"The quota in the latest round"`
	Saved     Cost              `json:"saved" doc:"The saving per round: the cost of most minus latest"`
}

// Ahead is the forecast horizon: a number of training samples, or an amount of money to spend on them. The zero
// value means 1,000 samples.
type Ahead struct {
	Samples uint64
	Money   float64
}

// SliceForecast is the expected effect of more samples on one slice.
type SliceForecast struct {
	ModelLine string            `json:"model_line"`
	Task      string            `json:"task,omitempty" doc:"The task that the campaign learns from, if it names one"`
	Metric    string            `json:"metric,omitempty" doc:"The metric that defines a failure. If omitted, the correct column does"`
	Name      string            `json:"name" example:"light=low ∧ glove=yes" doc:"The slice as text; \"everything\" for the overall forecast"`
	Slice     map[string]string `json:"slice" doc:"The level of each factor; empty for the overall forecast"`
	Samples   uint64            `json:"samples" doc:"Training samples in the slice that were available to the latest model version"`
	More      uint64            `json:"more" doc:"How many of the additional samples fall into the slice"`
	Estimated bool              `json:"estimated,omitempty" doc:"Whether the slice's numbers of samples are estimated from about 50,000 of the campaign's samples"`
	Outlook   loop.Outlook      `json:"outlook" enum:"pays,no longer pays,looks unlearnable,too little evidence"`
	// Now, Then, Gain and Best are nil if there are too few versions or rows to fit a curve.
	Now      *evidence.Interval `json:"now,omitempty" doc:"The fitted failure rate of the latest version, with its 90% interval"`
	Then     *evidence.Interval `json:"then,omitempty" doc:"The expected failure rate after the additional samples"`
	Gain     *evidence.Interval `json:"gain,omitempty" doc:"The expected reduction in the failure rate"`
	Best     *evidence.Interval `json:"best,omitempty" doc:"The expected failure rate after 1,000 samples of this slice alone. This best case determines the outlook"`
	Sentence string             `json:"sentence"`
	Curve    []ForecastPoint    `json:"curve" doc:"The learning curve: one point per sealed version, oldest first"`
	Examples []Failure          `json:"examples,omitempty" doc:"For a slice that looks unlearnable: some failures of the latest version, for inspection"`
}

// Learned describes the subject of the forecast: model line, task and metric.
func (s *SliceForecast) Learned() string { return describeSubject(s.ModelLine, s.Task, s.Metric) }

// describeSubject returns "LINE at TASK by METRIC", without the parts that are empty.
func describeSubject(line, task, metric string) string {
	if task != "" {
		line += " at " + task
	}
	if metric != "" {
		line += " by " + metric
	}
	return line
}

// ForecastPoint is the performance of one sealed model version on a slice.
type ForecastPoint struct {
	ModelVersion string `json:"model_version"`
	Samples      uint64 `json:"samples" doc:"Training samples of the slice that were committed when the version's first outcome was posted"`
	Rows         int64  `json:"rows"`
	Groups       int64  `json:"groups"`
	Failures     int64  `json:"failures"`
}

// Forecast estimates the effect of generating more samples in a campaign.
func (c *Client) Forecast(ctx context.Context, campaign string, ahead Ahead) (Forecast, error) {
	query := withOptional(url.Values{}, "samples", ahead.Samples)
	if ahead.Money > 0 {
		query.Set("money", strconv.FormatFloat(ahead.Money, 'g', -1, 64))
	}
	return get[Forecast](ctx, c, campaignPath(campaign, "forecast"), query)
}
