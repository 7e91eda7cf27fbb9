package web

import (
	"cmp"
	"time"

	"hone/api"
	"hone/internal/lists"
)

type budgetsView struct {
	Budgets []budgetRow
	// Costs is a page of the cost report, grouped By one dimension.
	Costs           []costRow
	Totals          []api.CostRow // one per currency
	By, ShareOf     string        // ShareOf is "cost" or "time": see costRow.Share
	Groups, Periods []link        // the choices of By and of the period
	Pager           pager
}

type budgetRow struct {
	api.Budget
	Status badge
	// SpentShare and CommittedShare are fractions of the limit; the latter includes what is reserved.
	SpentShare, CommittedShare float64
}

type costRow struct {
	api.CostRow
	Name string
	// Share is its part of the total cost if all rows have one currency, and otherwise of the generator time.
	Share float64
}

// budgetWarning is the share of a budget from which it is highlighted.
const budgetWarning = 0.8

func loadBudgets(r *request) (page, error) {
	budgets, err := r.API.Budgets(r.Context())
	if err != nil {
		return page{}, err
	}

	v := budgetsView{By: cmp.Or(r.query("by"), api.ByCampaign)}
	for _, b := range budgets.Budgets {
		row := budgetRow{
			Budget:         b,
			Status:         badge{"within budget", "good"},
			SpentShare:     float64(b.Spent) / float64(b.Limit),
			CommittedShare: float64(b.Spent+b.Reserved) / float64(b.Limit),
		}

		switch {
		case b.Spent >= b.Limit:
			row.Status = badge{"spent", "bad"}
		case row.SpentShare >= budgetWarning:
			row.Status = badge{"nearly spent", "warn"}
		case b.Forecast > b.Limit:
			row.Status = badge{"forecast over limit", "warn"}
		}
		v.Budgets = append(v.Budgets, row)
	}

	report, err := r.API.Costs(r.Context(), api.CostQuery{Period: r.query("period"), By: v.By})
	if err != nil {
		return page{}, err
	}

	v.Totals = report.Totals
	v.Pager = r.pager(pageSize, len(report.Rows))

	// Amounts in different currencies do not add up, but generator time does.
	v.ShareOf = "time"
	weight := func(c api.CostRow) float64 { return float64(c.Millis) }
	if len(report.Totals) == 1 && report.Totals[0].Cost > 0 {
		v.ShareOf = "cost"
		weight = func(c api.CostRow) float64 { return float64(c.Cost) }
	}

	total := lists.SumOf(report.Totals, weight)
	for _, c := range report.Rows[min(r.offset(), len(report.Rows)):v.Pager.Last] {
		v.Costs = append(v.Costs, costRow{
			CostRow: c,
			Name:    cmp.Or(c.Campaign, c.Owner, c.Cause),
			Share:   weight(c) / total,
		})
	}

	// For segments, a link's URL is only the parameter's value, and the empty one is the default.
	v.Groups = r.segments("by",
		link{Text: "Campaign"},
		link{Text: "Owner", URL: api.ByOwner},
		link{Text: "Cause", URL: api.ByCause})
	v.Periods = r.segments("period",
		link{Text: "This month"},
		link{Text: "This year", URL: time.Now().UTC().Format("2006")},
		link{Text: "All time", URL: "all"})
	return page{Title: "Budgets", JSON: "/v1/budgets", Command: command("budget", "list"), Data: v}, nil
}
