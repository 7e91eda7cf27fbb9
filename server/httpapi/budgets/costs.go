package budgets

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/budget"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// period is a range of months, including both ends.
type period struct{ first, last state.Month }

func parsePeriod(text string) (period, error) {
	if text == "all" {
		// A month's number is 12 times its year plus the months since January, so these are the years 1 to 9998.
		return period{12, 12*9999 - 1}, nil
	}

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

// contains returns a SQL condition on a timestamp column.
func (p period) contains(column string) string {
	return fmt.Sprintf("%[1]s >= TIMESTAMPTZ '%[2]s' AND %[1]s < TIMESTAMPTZ '%[3]s'",
		column, p.first.Start().Format(time.RFC3339), (p.last + 1).Start().Format(time.RFC3339))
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
				campaigns[a.space] = append(campaigns[a.space], api.SQLText(key.Campaign))
			}
		}

		for _, space := range lists.SortedKeys(campaigns) {
			if err := c.readWork(ctx, work, space, campaigns[space], months, sequence); err != nil {
				return out, fmt.Errorf("cost of the campaigns of space %s: %w", space, err)
			}
		}
	}

	// Divide each campaign's cost among its attempts. A deleted campaign has none.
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
		if (q.Owner != "" && key.Owner != q.Owner) || (q.Campaign != "" && key.Campaign != q.Campaign) {
			continue
		}

		// Clear the month, so that the months add up. Money without a currency counts in the budgets' currency.
		key.Month = 0
		if (key.Currency == "" && charge.Spent.Micros > 0) || strings.EqualFold(key.Currency, currency) {
			key.Currency = currency
		}

		a, seen := accounts[key]
		if !seen {
			if campaign, ok := s.Campaign(key.Campaign); ok && campaign.At == key.Created {
				a.space = campaign.Campaign.Space
			}
		}
		a.spent = a.spent.Plus(charge.Spent)
		accounts[key] = a
	}

	return accounts
}

// readWork adds the attempts of some campaigns of a space, given as SQL literals, to work. If the result has too many
// rows, it asks for each half of the campaigns.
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

	table, err := c.Queries.Query(ctx,
		fmt.Sprintf(`SELECT campaign, coalesce(slice, ''), cause, sum(n)::BIGINT::VARCHAR, (sum(micros) // 1000)::BIGINT::VARCHAR FROM (
	SELECT campaign, round, split, component, cause, count(*) AS n, coalesce(sum(round(millis * 1000)::HUGEINT), 0) AS micros FROM (
		SELECT campaign, round, split, component, if(split = 'train', 'training', 'evaluation') AS cause, millis FROM %[1]s.samples WHERE %[2]s
		UNION ALL SELECT campaign, round, split, component, 'rejected', millis FROM %[1]s.verdicts WHERE %[3]s
	) WHERE campaign IN (%[4]s) GROUP BY ALL
) LEFT JOIN main.components USING (campaign, round, split, component) GROUP BY ALL ORDER BY ALL`,
			api.SQLName(schema), months.contains("committed_at"),
			months.contains("judged_at"), humanize.List(campaigns)),
		sequence)

	switch half := len(campaigns) / 2; {
	case err != nil:
		return err
	case table.Truncated && half == 0:
		return invalid.Errorf("period", "campaign %s has too many slices for one report", campaigns[0]).
			WithRemedy("choose a shorter period")
	case table.Truncated:
		if err := c.readWork(ctx, work, space, campaigns[:half], months, sequence); err != nil {
			return err
		}
		return c.readWork(ctx, work, space, campaigns[half:], months, sequence)
	}

	for _, row := range table.Rows {
		campaign := fmt.Sprint(row[0])
		w := budget.Work{Slice: fmt.Sprint(row[1]), Cause: fmt.Sprint(row[2])}
		for i, to := range []*uint64{&w.Attempts, &w.Millis} {
			*to, err = strconv.ParseUint(fmt.Sprint(row[3+i]), 10, 64)
			if err != nil {
				return err
			}
		}
		work[campaign] = append(work[campaign], w)
	}
	return nil
}
