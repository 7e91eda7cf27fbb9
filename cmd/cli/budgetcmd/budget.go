package budgetcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
)

// BudgetCommand returns `hone budget`.
func BudgetCommand() *cli.Command {
	owner := func() cli.Flag {
		return flags.OptionalString("owner", "the `OWNER` of the campaigns that the budget limits",
			"the whole installation")
	}
	return &cli.Command{
		Name:  "budget",
		Usage: "limit and report spending by owner",
		Commands: []*cli.Command{
			{
				Name:      "set",
				Usage:     "create or change the budget of an owner or of the installation",
				ArgsUsage: "AMOUNT",
				Flags: cmdutil.WithAuditFlags(owner(),
					flags.OptionalString("per", "the `PERIOD` of the amount: month or year", "unchanged"),
					flags.OptionalString("currency", "the `CURRENCY`, such as USD", "that of the existing budgets"),
					flags.OptionalFloat("gpu-hour",
						"the minimum `PRICE` of new campaigns; with 0, those without a price are refused", "unchanged"),
					flags.Bool("resume", "resume the campaigns that a budget has paused once they fit again, as in the "+
						"next period; --resume=false ends that"),
				),
				Description: `Periods are calendar months or years in UTC, and what was spent earlier in the period counts. A
campaign that would exceed a budget is refused or paused.

Examples:
   hone budget set 2000000 --per year --currency USD --gpu-hour 2.50
   hone budget set 40000 --per month --owner perception`,
				Action: cmdutil.OneArg("AMOUNT", setBudget),
			},
			{
				Name:        "list",
				Usage:       "list the budgets, with what is spent, reserved and forecast",
				Description: "Example:\n   hone budget list",
				Action:      cmdutil.Query((*api.Client).Budgets, writeBudgets),
			},
			{
				Name:        "delete",
				Usage:       "remove a budget; the record of what was spent stays",
				Flags:       []cli.Flag{owner()},
				Description: "Example:\n   hone budget delete --owner perception",
				Action:      cmdutil.NoArgs(deleteBudget),
			},
			reportCommand(),
		},
	}
}

// amountPattern matches an amount with up to six decimals, and optional separators of thousands.
var amountPattern = regexp.MustCompile(`^(\d{1,13}|[1-9]\d{0,2}(?:[,_]\d{3}){1,4})(?:\.(\d{1,6}))?$`)

// parseAmount converts an amount to millionths of a currency unit. It works on the digits, because a float would round.
func parseAmount(text string) (api.Micros, error) {
	if parts := amountPattern.FindStringSubmatch(text); parts != nil {
		whole := strings.NewReplacer(",", "", "_", "").Replace(parts[1])
		millionths := (parts[2] + "000000")[:6]
		micros, err := strconv.ParseUint(whole+millionths, 10, 64)
		if err == nil && micros > 0 && micros <= 1e18 { // 10^12 units
			return api.Micros(micros), nil
		}
	}
	return 0, usage.Errorf("%q is not an amount above 0 and up to 10^12, such as 40000 or 12.50", text)
}

func setBudget(ctx context.Context, cmd *cli.Command, amount string) (err error) {
	terms := api.BudgetTerms{
		Owner:    strings.TrimSpace(cmd.String("owner")),
		Per:      cmd.String("per"),
		Currency: cmd.String("currency"),
		GPUHour:  cmd.Float("gpu-hour"),
		Resume:   cmd.Bool("resume"),
	}
	terms.Limit, err = parseAmount(amount)
	if err != nil {
		return err
	}

	client := cmdutil.NewClient(cmd)
	list, err := client.Budgets(ctx)
	if err != nil {
		return err
	}

	// Fill in what the flags omit: the currency from any budget, and the other terms from this owner's.
	for _, old := range list.Budgets {
		terms.Currency = cmp.Or(terms.Currency, old.Currency)
		if old.Owner != terms.Owner {
			continue
		}
		terms.Per = cmp.Or(terms.Per, old.Per)
		if !cmd.IsSet("gpu-hour") {
			terms.GPUHour = old.GPUHour
		}
		if !cmd.IsSet("resume") {
			terms.Resume = old.Resume
		}
	}

	switch {
	case terms.Per != api.PerMonth && terms.Per != api.PerYear:
		return usage.Errorf("the budget needs --per month or --per year")
	case terms.Currency == "":
		return usage.Errorf("the first budget needs --currency, such as USD")
	}
	list, err = client.SetBudget(ctx, api.SetBudget{BudgetTerms: terms, Steer: cmdutil.AuditInfo(cmd)})
	return cmdutil.ShowResult(cmd, list, err, writeBudgets)
}

func deleteBudget(ctx context.Context, cmd *cli.Command) error {
	client := cmdutil.NewClient(cmd)
	owner := cmd.String("owner")
	list, err := client.Budgets(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(list.Budgets, func(b api.Budget) bool { return b.Owner == owner }) {
		return fmt.Errorf("%s has no budget (hone budget list)", humanize.Printable(cmp.Or(owner, "the installation")))
	}

	list, err = client.DeleteBudget(ctx, owner)
	return cmdutil.ShowResult(cmd, list, err, writeBudgets)
}

// formatAmount formats an amount without a currency or separators, so that a table aligns it as a number.
func formatAmount(m api.Micros) string { return strings.ReplaceAll(m.In(""), ",", "") }

func writeBudgets(w io.Writer, list *api.BudgetList) {
	if len(list.Budgets) == 0 {
		fmt.Fprintln(w, "no budget is set")
		return
	}

	var rows [][]string
	var uncounted, resuming []string
	for _, b := range list.Budgets {
		rows = append(rows, []string{
			cmp.Or(b.Owner, "(installation)"),
			b.Period,
			formatAmount(b.Limit),
			formatAmount(b.Spent),
			formatAmount(b.Reserved),
			formatAmount(b.Available),
			formatAmount(b.Forecast),
			b.Currency,
		})
		uncounted = append(uncounted, b.Uncounted...)
		if b.Resume {
			resuming = append(resuming, cmp.Or(b.Owner, "the installation"))
		}
	}

	cmdutil.WriteTable(w, []string{
		"OWNER", "PERIOD", "LIMIT", "SPENT", "RESERVED", "AVAILABLE", "FORECAST", "CURRENCY",
	}, rows)
	if len(resuming) > 0 {
		cmdutil.Paragraphf(w, "", "Paused campaigns resume by themselves under the budgets of: %s.", humanize.List(resuming))
	}
	slices.Sort(uncounted)
	if len(uncounted) > 0 {
		fmt.Fprintf(w, "\nRunning but not counted, for lack of a price in %s: %s\n",
			list.Budgets[0].Currency, humanize.List(slices.Compact(uncounted)))
	}
}
