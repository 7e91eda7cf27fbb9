package budgets

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct{ *route.Server }

// Register adds the routes for budgets and costs.
func Register(to huma.API, s *route.Server) {
	c := &routes{s}
	const tag = "Budgets"

	route.Add(to, c, c.list,
		route.Get("/v1/budgets", "list-budgets",
			"List the budgets, with what is spent, reserved and forecast", tag, api.RoleViewer))

	route.Add(to, c, c.set,
		route.Post("/v1/budgets", "set-budget",
			"Create or replace a budget", tag, api.RoleOperator),
		"What was spent earlier in the period counts. Running campaigns that no longer fit are paused within seconds.")

	route.Add(to, c, c.remove,
		route.Operation(http.MethodDelete, "/v1/budgets", "delete-budget",
			"Remove a budget, if it exists", tag, api.RoleOperator))

	route.Add(to, c, c.costs,
		route.Get("/v1/costs", "report-costs",
			"Report cost by owner, campaign, slice and cause", tag, api.RoleViewer))
}

func (c *routes) list(ctx context.Context, _ *struct{}) (api.BudgetList, error) {
	out := api.BudgetList{Budgets: []api.Budget{}}
	for _, b := range c.Budgets(ctx) {
		terms := api.BudgetTerms{
			Owner:    b.Owner,
			Limit:    api.Micros(b.Micros),
			Currency: b.Currency,
			Per:      api.PerMonth,
			GPUHour:  b.GPUHour,
			Resume:   b.Resume,
		}
		if b.Yearly {
			terms.Per = api.PerYear
		}

		out.Budgets = append(out.Budgets, api.Budget{
			BudgetTerms: terms,
			Period:      b.Period,
			Spent:       api.Micros(b.Spent),
			Reserved:    api.Micros(b.Reserved),
			Available:   api.Micros(b.Available()),
			Forecast:    api.Micros(b.Forecast),
			Uncounted:   b.Uncounted,
		})
	}

	return out, nil
}

func (c *routes) set(ctx context.Context, in *route.Body[api.SetBudget]) (api.BudgetList, error) {
	b := &in.Body
	return c.propose(ctx, state.SetBudget{
		Author: b.Author,
		Reason: b.Reason,
		Budget: state.Budget{
			Owner:    strings.TrimSpace(b.Owner),
			Micros:   uint64(b.Limit),
			Yearly:   b.Per == api.PerYear,
			Currency: b.Currency,
			GPUHour:  b.GPUHour,
			Resume:   b.Resume,
		},
	})
}

type removeRequest struct {
	Owner string `query:"owner" doc:"The budget's owner. Omitted for the installation's budget"`
}

func (c *routes) remove(ctx context.Context, in *removeRequest) (api.BudgetList, error) {
	return c.propose(ctx, state.SetBudget{Budget: state.Budget{Owner: in.Owner}})
}

// propose stores a budget, or removes it if its limit is 0, and returns all budgets. The command carries the version of
// the configuration, so that a delayed copy of it cannot undo a newer one (C10).
func (c *routes) propose(ctx context.Context, command state.SetBudget) (api.BudgetList, error) {
	_, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
		next := command
		next.Version = s.ConfigVersion()
		return state.Command{SetBudget: &next}, nil
	})
	if err != nil {
		return api.BudgetList{}, err
	}
	return c.list(ctx, nil)
}
