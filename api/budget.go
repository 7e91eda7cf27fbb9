package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"hone/internal/humanize"
)

// Micros is an amount of money in millionths of a currency, so that sums are exact.
type Micros uint64

// In formats the amount as "2,000,000.00 USD". An amount below 1 keeps all its digits; a larger one is cut to cents.
func (m Micros) In(currency string) string {
	whole := humanize.Thousands(uint64(m / 1e6))
	fraction := fmt.Sprintf("%06d", m%1e6)
	digits := 2
	if m < 1e6 {
		digits = max(2, len(strings.TrimRight(fraction, "0")))
	}
	return strings.TrimSpace(whole + "." + fraction[:digits] + " " + currency)
}

// The periods of a budget.
const (
	PerMonth = "month"
	PerYear  = "year"
)

// BudgetTerms are the settings of a budget.
type BudgetTerms struct {
	Owner    string  `json:"owner,omitempty" maxLength:"128" example:"perception" doc:"The owner whose campaigns count. Omitted for the budget of the whole installation"`
	Limit    Micros  `json:"limit_micros" minimum:"1" example:"2000000000000" doc:"The limit for each period, in millionths of the currency"`
	Currency string  `json:"currency" pattern:"^[A-Za-z$€£¥]{1,8}$" patternDescription:"a currency of up to 8 letters, such as USD" example:"USD" doc:"The same for all budgets"`
	Per      string  `json:"per" enum:"month,year" doc:"The period: a calendar month or year, in UTC"`
	GPUHour  float64 `json:"gpu_hour,omitempty" minimum:"0" maximum:"1e6" doc:"The minimum price of new campaigns. If omitted, those without a price are refused"`
	Resume   bool    `json:"resume,omitempty" doc:"Whether a campaign that a budget has paused resumes once it fits again, as in the next period"`
}

// SetBudget is a request to create or replace a budget.
type SetBudget struct {
	BudgetTerms
	Steer
}

// Budget is a budget in its current period.
type Budget struct {
	BudgetTerms
	Period    string   `json:"period" example:"2027-03" doc:"The current month or year"`
	Spent     Micros   `json:"spent_micros" doc:"What the meters have recorded in the period, including campaigns that were deleted since"`
	Reserved  Micros   `json:"reserved_micros" doc:"What the running campaigns are still expected to spend"`
	Available Micros   `json:"available_micros" doc:"The limit less what is spent and reserved; at least 0"`
	Forecast  Micros   `json:"forecast_micros" doc:"What will be spent by the end of the period, at the recent rate; at least spent plus reserved"`
	Uncounted []string `json:"uncounted,omitempty" doc:"Running campaigns that predate the budget and do not count, because they have no price or another currency"`
}

// BudgetList is the response to GET /v1/budgets: the installation's budget, and then the owners' by name.
type BudgetList struct {
	Budgets []Budget `json:"budgets"`
}

// The dimensions of a cost report.
const (
	ByOwner    = "owner"
	ByCampaign = "campaign"
	BySlice    = "slice"
	ByCause    = "cause"
)

// The causes of cost; see [CostRow].
const (
	CauseTraining   = "training"
	CauseEvaluation = "evaluation"
	CauseRejected   = "rejected"
	CauseLoading    = "loading"
	CauseLost       = "lost"
	CauseUsage      = "usage"
	CauseDeleted    = "deleted"
)

// CostQuery selects and groups the rows of a cost report.
type CostQuery struct {
	Period   string `query:"period" example:"2027-03" doc:"A month (2027-03), a year (2027) or all. Default: the current month"`
	By       string `query:"by" example:"owner,cause" doc:"Comma-separated dimensions: owner, campaign, slice, cause. Default: owner,campaign"`
	Owner    string `query:"owner" doc:"Only this owner's campaigns"`
	Campaign string `query:"campaign" doc:"Only this campaign"`
}

// CostRow is a line of a cost report. The dimensions that the report is not grouped by are omitted.
type CostRow struct {
	Owner    string `json:"owner,omitempty"`
	Campaign string `json:"campaign,omitempty"`
	Slice    string `json:"slice,omitempty" doc:"The slice that the samples were requested for; everything for the base. Omitted for cost that belongs to no sample"`
	Cause    string `json:"cause,omitempty" enum:"training,evaluation,rejected,loading,lost,usage,deleted" doc:"training, evaluation: committed samples. rejected: attempts that gates rejected. loading: loading generators. lost: failed, repeated, withdrawn or unfinished work. usage: priced tokens and calls. deleted: the samples of a deleted campaign"`
	Millis   uint64 `json:"generator_millis" doc:"Generator time in milliseconds"`
	Cost     Micros `json:"cost_micros" doc:"In millionths of the currency; 0 for campaigns without a price"`
	Currency string `json:"currency,omitempty"`
	Deleted  bool   `json:"deleted,omitempty" doc:"Whether the campaign was deleted"`
}

// CostReport is the response to GET /v1/costs.
type CostReport struct {
	Period string    `json:"period"`
	By     []string  `json:"by"`
	Rows   []CostRow `json:"rows" doc:"The most expensive first"`
	Totals []CostRow `json:"totals" doc:"One for each currency. The rows sum to them exactly"`
}

// Budgets lists the budgets.
func (c *Client) Budgets(ctx context.Context) (BudgetList, error) {
	return get[BudgetList](ctx, c, "/v1/budgets", nil)
}

// SetBudget creates or replaces a budget, and returns all budgets.
func (c *Client) SetBudget(ctx context.Context, b SetBudget) (BudgetList, error) {
	return postJSON[BudgetList](ctx, c, "/v1/budgets", b)
}

// DeleteBudget removes an owner's budget, or the installation's if owner is empty, and returns the remaining budgets.
func (c *Client) DeleteBudget(ctx context.Context, owner string) (BudgetList, error) {
	return do[BudgetList](ctx, c, request{
		method: http.MethodDelete,
		path:   "/v1/budgets",
		query:  url.Values{"owner": {owner}},
	})
}

// Costs returns a cost report.
func (c *Client) Costs(ctx context.Context, q CostQuery) (CostReport, error) {
	return get[CostReport](ctx, c, "/v1/costs", url.Values{
		"period":   {q.Period},
		"by":       {q.By},
		"owner":    {q.Owner},
		"campaign": {q.Campaign},
	})
}
