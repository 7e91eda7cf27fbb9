package budgetcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/lists"
)

func reportCommand() *cli.Command {
	return &cli.Command{
		Name:  "report",
		Usage: "report cost by owner, campaign, slice and cause",
		Flags: []cli.Flag{
			flags.OptionalString("period", "the `PERIOD`: a month (2027-03), a year (2027) or all", "this month"),
			flags.StringWithDefault("by", "owner,campaign",
				"group by these `DIMENSIONS`: owner, campaign, slice, cause"),
			flags.String("owner", "report only on the campaigns of this `OWNER`"),
			flags.String("campaign", "report only on this `CAMPAIGN`"),
		},
		Description: `The rows sum to the total exactly. The report needs no budget; campaigns without a price show only
their generator time.

Example:
   hone budget report --period 2027 --by owner,cause`,
		Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
			r, err := cmdutil.NewClient(cmd).Costs(ctx, api.CostQuery{
				Period:   cmd.String("period"),
				By:       strings.Join(cmdutil.SplitList(cmd.String("by")), ","),
				Owner:    cmd.String("owner"),
				Campaign: cmd.String("campaign"),
			})
			return cmdutil.ShowResult(cmd, r, err, writeReport)
		}),
	}
}

// writeReport prints all digits of times and amounts, so that the printed rows also sum to the total.
func writeReport(w io.Writer, r *api.CostReport) {
	if len(r.Rows) == 0 {
		fmt.Fprintf(w, "nothing was spent in the period %s by the campaigns that you may see\n", r.Period)
		return
	}

	var rows [][]string
	add := func(labels []string, row *api.CostRow) {
		cost := fmt.Sprintf("%d.%06d", row.Cost/1e6, row.Cost%1e6)
		if row.Cost == 0 && row.Currency == "" {
			cost = "" // it has no price
		}
		rows = append(rows,
			append(labels, fmt.Sprintf("%d.%03d", row.Millis/1000, row.Millis%1000), cost, row.Currency))
	}

	for _, row := range r.Rows {
		values := map[string]string{
			api.ByOwner:    row.Owner,
			api.ByCampaign: row.Campaign,
			api.BySlice:    row.Slice,
			api.ByCause:    row.Cause,
		}
		labels := lists.Map(r.By, func(dimension string) string { return cmp.Or(values[dimension], "(none)") })
		add(labels, &row)
	}

	for _, total := range r.Totals {
		labels := make([]string, len(r.By))
		labels[0] = "total, " + r.Period
		add(labels, &total)
	}

	header := append(lists.Map(r.By, strings.ToUpper), "SECONDS", "COST", "CURRENCY")
	cmdutil.WriteTable(w, header, rows)
}
