package fleetcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/period"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report/describe"
)

// shownExamples is the number of failing examples that hone alert show prints.
const shownExamples = 10

// AlertCommand returns `hone alert`.
func AlertCommand() *cli.Command {
	return &cli.Command{
		Name:  "alert",
		Usage: "list, inspect, acknowledge and silence alerts",
		Commands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "list the alerts that have not ended, newest first (the default)",
				Flags:       []cli.Flag{flags.Bool("all", "include the alerts that have ended")},
				Description: "Example:\n   hone alert list --all",
				Action:      cmdutil.NoArgs(listAlerts),
			},
			{
				Name:        "show",
				Usage:       "show an alert and its failing examples",
				ArgsUsage:   "ID",
				Description: "Example:\n   hone alert show 3fa91c07",
				Action:      cmdutil.OneArg("ID", showAlert),
			},
			{
				Name:      "acknowledge",
				Usage:     "accept what an alert has found, so that it no longer needs attention",
				ArgsUsage: "ID",
				Flags:     cmdutil.AuditFlags(),
				Description: `Needs --reason. A further loss raises a new alert.

Example:
   hone alert acknowledge 3fa91c07 --reason "the new site is harder"`,
				Action: setAlertStatus(api.AlertAcknowledged, "reason"),
			},
			{
				Name:      "silence",
				Usage:     "hide an alert for some time",
				ArgsUsage: "ID",
				Flags:     cmdutil.WithAuditFlags(flags.String("for", "the `PERIOD`, such as 7d or 12h")),
				Description: `Needs --for and --reason.

Example:
   hone alert silence 3fa91c07 --for 7d --reason "a new lamp is ordered"`,
				Action: setAlertStatus(api.AlertSilenced, "for", "reason"),
			},
			{
				Name:        "reopen",
				Usage:       "undo an acknowledgement or a silence",
				ArgsUsage:   "ID",
				Flags:       cmdutil.AuditFlags(),
				Description: "Example:\n   hone alert reopen 3fa91c07",
				Action:      setAlertStatus(api.AlertOpen),
			},
		},
	}
}

func listAlerts(ctx context.Context, cmd *cli.Command) error {
	list, err := cmdutil.RetryingClient(cmd).Alerts(ctx, api.AlertOptions{All: cmd.Bool("all")})
	return cmdutil.ShowResult(cmd, list, err, func(w io.Writer, list *api.AlertList) {
		if len(list.Alerts) == 0 {
			fmt.Fprintln(w, "no alerts")
			return
		}
		cmdutil.WriteList(w, []string{"ID", "STATUS", "RULE", "SINCE", "SUMMARY"}, list.Alerts,
			func(a api.Alert) []string {
				return cmdutil.Row(a.ID, a.Status, a.Rule, humanize.UTC(a.Since), describe.FirstSentence(a.Summary))
			})
	})
}

// shownAlert is the result of hone alert show.
type shownAlert struct {
	api.Alert
	FailingExamples *api.Table `json:"failing_examples,omitempty"`
}

func showAlert(ctx context.Context, cmd *cli.Command, id string) error {
	if id == "" {
		return cmdutil.Misusef(cmd, "the ID is empty")
	}
	client := cmdutil.RetryingClient(cmd)
	list, err := client.Alerts(ctx, api.AlertOptions{ID: id})
	if err != nil {
		return err
	}

	shown := shownAlert{Alert: list.Alerts[0]}
	if shown.Examples != "" {
		examples, err := client.SQL(ctx, shown.Examples, 0)
		if err != nil {
			cmdutil.Notef(cmd, "cannot list the failing examples: %v", err)
		} else {
			shown.FailingExamples = &examples
		}
	}
	return cmdutil.ShowResult(cmd, shown, nil, writeAlert)
}

func writeAlert(w io.Writer, a *shownAlert) {
	since := humanize.UTC(a.Since) + humanize.Optional(", until %s", humanize.UTC(a.Until))
	cmdutil.WriteFields(w, "alert", a.ID, "status", a.Status, "rule", a.Rule, "space", a.Space, "since", since)
	cmdutil.NewParagraph(w, a.Summary)
	cmdutil.WriteOptional(w, "\n%s\n", describe.AlertChange(&a.Alert))
	fmt.Fprintln(w, "\nStart with:", humanize.Printable(a.Command))

	if table := a.FailingExamples; table != nil {
		fmt.Fprintln(w, "\nFailing examples:")
		cmdutil.WriteList(w, table.Columns, lists.Head(table.Rows, shownExamples), func(row []any) []string {
			return lists.Map(row, func(cell any) string { return humanize.Printable(humanize.Optional("%v", cell)) })
		}, slices.Clone(table.Columns[1:])...) // empty columns are deleted from the header
	}
	if a.Examples != "" {
		fmt.Fprintln(w, "\nTo list more, pass this query to hone sql:")
		for line := range strings.Lines(a.Examples) {
			fmt.Fprintln(w, "   "+humanize.Printable(strings.TrimSpace(line)))
		}
	}
}

// setAlertStatus returns the action that gives an alert a status.
func setAlertStatus(status string, requiredFlags ...string) cli.ActionFunc {
	return cmdutil.OneArg("ID", func(ctx context.Context, cmd *cli.Command, id string) error {
		if err := cmdutil.RequireFlags(cmd, requiredFlags...); err != nil {
			return err
		}

		change := api.SetAlertStatus{Status: status, Steer: cmdutil.AuditInfo(cmd)}
		if status == api.AlertSilenced {
			span, err := period.Parse("--for", cmd.String("for"))
			if err != nil {
				return cmdutil.Misusef(cmd, "%v", err)
			}
			change.SilencedUntil = time.Now().Add(span).Format(time.RFC3339Nano)
		}

		alert, err := cmdutil.RetryingClient(cmd).SetAlertStatus(ctx, id, change)
		return cmdutil.ShowResult(cmd, alert, err, func(w io.Writer, a *api.Alert) {
			fmt.Fprintln(w, describe.FirstSentence(a.Summary))
			fmt.Fprintln(w, describe.AlertChange(a))
			if status != api.AlertOpen {
				fmt.Fprintln(w, "To undo that: hone alert reopen", a.ID)
			}
		})
	})
}
