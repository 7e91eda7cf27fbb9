package budgets

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/budget"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
)

// period is a range of months, including both ends.
type period struct{ first, last state.Month }

func parsePeriod(text string) (period, error) {
	if text == "all" {
		// A month's number is 12 times its year plus the months since January, so these are the years 1 to 9998.
		return period{12, 12*9999 - 1}, nil
	}

	// A period is one month, or a year of twelve. No text matches both layouts.
	for layout, months := range map[string]state.Month{"2006-01": 1, "2006": 12} {
		start, err := time.Parse(layout, text)
		if err == nil && start.Year() > 0 && start.Year() < 9999 {
			first := state.MonthOf(start.UnixMicro())
			return period{first, first + months - 1}, nil
		}
	}
	return period{}, invalid.Errorf("period", "%.40q is not a period", text).
		WithRemedy("a month such as 2027-03, a year such as 2027, or all")
}

// account is what one campaign spent in the period. space is empty if the campaign was deleted.
type account struct {
	spent state.Spent
	space string
}

// costs reports the cost of a period. Each campaign's total comes from the ledger, and is divided among slices and
// causes in proportion to the generation times of its samples and rejected attempts.
func (c *routes) costs(ctx context.Context, in *api.CostQuery) (api.CostReport, error) {
	out := api.CostReport{
		Period: cmp.Or(in.Period, time.Now().UTC().Format("2006-01")),
		By:     strings.Split(cmp.Or(in.By, "owner,campaign"), ","),
	}
	months, err := parsePeriod(out.Period)
	if err != nil {
		return out, err
	}

	for _, dimension := range out.By {
		if !slices.Contains([]string{api.ByOwner, api.ByCampaign, api.BySlice, api.ByCause}, dimension) {
			return out, invalid.Errorf("by", "%.40q is not a dimension", dimension).
				WithRemedy("owner, campaign, slice or cause, separated by commas")
		}
	}

	var accounts map[state.ChargeKey]account
	var sequence uint64
	c.View(ctx, func(s *state.State) {
		accounts = accountsOf(s, months, in)
		sequence = s.Sequence()
	})

	// Only a report by slice or cause needs the attempts, which are queried for one space at a time.
	work := map[string][]budget.Work{}
	if slices.Contains(out.By, api.BySlice) || slices.Contains(out.By, api.ByCause) {
		campaigns := map[string][]string{} // by space
		for key, a := range accounts {
			if a.space != "" {
				campaigns[a.space] = append(campaigns[a.space], key.Campaign)
			}
		}

		for _, space := range lists.SortedKeys(campaigns) {
			if err := c.readWork(ctx, work, space, campaigns[space], months, sequence); err != nil {
				return out, fmt.Errorf("cost of the campaigns of space %s: %w", space, err)
			}
		}
	}

	// Divide each campaign's cost among its attempts. The last argument of Apportion is the cause of the time that no
	// attempt explains. A deleted campaign has no attempts.
	var rows []api.CostRow
	for key, a := range accounts {
		divided := budget.Apportion(a.spent, nil, api.CauseDeleted)
		if a.space != "" {
			divided = budget.Apportion(a.spent, work[key.Campaign], api.CauseLost)
		}
		for _, r := range divided {
			r.Owner = key.Owner
			r.Campaign = key.Campaign
			r.Currency = key.Currency
			r.Deleted = a.space == ""
			rows = append(rows, r)
		}
	}

	out.Rows = budget.Group(rows, out.By...)
	out.Totals = budget.Group(rows)
	return out, nil
}

// accountsOf sums the ledger over a period, by campaign. Currencies are matched as budgets match them.
func accountsOf(s *state.State, months period, q *api.CostQuery) map[state.ChargeKey]account {
	currency := ""
	if budgets := s.Budgets(); len(budgets) > 0 {
		currency = budgets[0].Currency
	}

	accounts := map[state.ChargeKey]account{}
	for _, charge := range s.Charges(months.first, months.last) {
		key := charge.ChargeKey
		otherOwner := q.Owner != "" && key.Owner != q.Owner
		otherCampaign := q.Campaign != "" && key.Campaign != q.Campaign
		if otherOwner || otherCampaign {
			continue
		}

		// Clear the month, so that the months add up. Money without a currency counts in the budgets' currency.
		key.Month = 0
		lacksCurrency := key.Currency == "" && charge.Spent.Micros > 0 // Micros is money, in millionths
		if lacksCurrency || strings.EqualFold(key.Currency, currency) {
			key.Currency = currency
		}

		a, seen := accounts[key]
		if !seen {
			// A campaign of that name with another creation time is a later one: the charged campaign was deleted.
			if campaign, ok := s.Campaign(key.Campaign); ok && campaign.At == key.Created {
				a.space = campaign.Campaign.Space
			}
		}
		a.spent = a.spent.Plus(charge.Spent)
		accounts[key] = a
	}

	return accounts
}

// workRow is a row of the query work.
type workRow struct {
	Campaign string
	budget.Work
}

// readWork adds the attempts of some campaigns of a space to work. If the result has too many rows, it asks for each
// half of the campaigns.
func (c *routes) readWork(
	ctx context.Context,
	work map[string][]budget.Work,
	space string,
	campaigns []string,
	months period,
	sequence uint64,
) error {
	schema, err := api.Schema(ctx, c.Queries.Query, space, sequence)
	if err != nil {
		return err
	}

	start := months.first.Start().Format(time.RFC3339)
	stop := (months.last + 1).Start().Format(time.RFC3339)
	table, err := c.Queries.Query(ctx, queries.Text("work", schema, campaigns, start, stop), sequence)
	switch half := len(campaigns) / 2; {
	case err != nil:
		return err
	case table.Truncated && half == 0:
		return invalid.Errorf("period", "campaign '%s' has too many slices for one report", campaigns[0]).
			WithRemedy("choose a shorter period")
	case table.Truncated:
		if err := c.readWork(ctx, work, space, campaigns[:half], months, sequence); err != nil {
			return err
		}
		return c.readWork(ctx, work, space, campaigns[half:], months, sequence)
	}

	rows, err := sqlfile.Decode[workRow](table.Columns, table.Rows)
	for _, row := range rows {
		work[row.Campaign] = append(work[row.Campaign], row.Work)
	}
	return err
}
