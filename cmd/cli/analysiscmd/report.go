package analysiscmd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/server/report"
)

// ReportCommand returns `hone report`.
func ReportCommand() *cli.Command {
	return &cli.Command{
		Name:      "report",
		Usage:     "write an HTML report on a campaign",
		ArgsUsage: "[CAMPAIGN]",
		Description: `Writes one self-contained file for sharing or printing. It covers accuracy by round and slice, how
the budget was spent and why, damped and seemingly unlearnable slices, coverage, gates, alignment
with real data, cost, the forecast for more samples, and the newest samples of boosted slices.

With --output json or yaml, prints the report's data instead, and writes a file only if --to is
given. If report.html is a project's own, the default is hone-results/report-CAMPAIGN.html.

Examples:
   hone report loop --to report.html --control uniform --eval-set test
   hone report loop --price-per-hour 2.50
   hone report loop --output json`,
		Flags: []cli.Flag{
			flags.StringWithDefault("to", "report.html", "write `FILE`; - is stdout"),
			flags.OptionalString("control", "compare with `CAMPAIGN`", "the control of its experiment, if any"),
			flags.OptionalString("eval-set", "measure accuracy on the evaluation set `NAME`[@VERSION]",
				"real examples, if there are any"),
			flags.OptionalFloat("price-per-hour", "the price `X` of one hour of generation, for reporting costs",
				"the campaign's price, if any"),
		},
		Action: cmdutil.OnCampaign(runReport),
	}
}

// runReport gathers a campaign's figures, and writes them as an HTML file, prints them as data, or both.
func runReport(ctx context.Context, cmd *cli.Command, campaign string) error {
	options := report.Options{
		Campaign: campaign,
		Control:  cmd.String("control"),
		Exam:     cmd.String("eval-set"),
		Price:    cmd.Float("price-per-hour"),
		Renders:  reuse.Renders,
		Now:      time.Now(),
	}
	if !(options.Price >= 0 && options.Price <= 1e9) { // also rejects NaN
		return usage.Errorf("--price-per-hour %v: 0 or more", options.Price)
	}

	tableOutput := cmd.String("output") == cmdutil.OutputTable
	client := cmdutil.NewClient(cmd)
	if !cmd.IsSet("control") {
		shown, _ := client.Campaign(ctx, campaign) // Gather reports any error
		options.Control = verdicts.ControlOf(shown.Membership)

		// The data and the results of before are in the comparison, and not in its campaign.
		if verdicts.IsBaseline(shown.Membership) && tableOutput {
			options.Campaign = shown.Membership.Counterpart
			options.Control = campaign
			cmdutil.Notef(cmd, "%s has no report of its own, so this report compares %s with it",
				campaign, options.Campaign)
		}
	}

	numbers, err := report.Gather(ctx, client, options)
	if mismatch, ok := errors.AsType[*report.Mismatch](err); ok {
		return usage.Errorf("--control %v", mismatch)
	}
	if err != nil {
		return err
	}

	// The default format writes the HTML file. JSON and YAML print the data, and write the file only if --to is set.
	if tableOutput || cmd.IsSet("to") {
		if err := writeReport(ctx, cmd, campaign, numbers); err != nil {
			return err
		}
	}
	if tableOutput {
		return nil
	}
	return cmdutil.Show(cmd, numbers, nil)
}

// writeReport writes the report to the destination given by --to.
func writeReport(ctx context.Context, cmd *cli.Command, campaign string, n *report.Numbers) error {
	path := cmd.String("to")
	if path == "-" {
		return n.WriteHTML(cmd.Writer)
	}

	if !cmd.IsSet("to") && isReportOfRun(ctx, cmd, path) {
		dir := project.InRoot(project.ResultsDir(""))
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		path = filepath.Join(dir, "report-"+campaign+".html")
	}
	if err := report.Save(path, n); err != nil {
		return err
	}
	cmdutil.Notef(cmd, "wrote %s", path)
	return nil
}

// isReportOfRun reports whether a file of the working directory is a run's report, which the command must not replace.
// It may renew the project's copy with the report on the latest run.
func isReportOfRun(ctx context.Context, cmd *cli.Command, name string) bool {
	if !project.Exists(name) {
		return false
	}
	if project.Exists(project.StateDir) {
		isSameComparison := cmd.NArg() == 0 && !cmd.IsSet("control") && !cmd.IsSet("eval-set")
		return !isSameComparison || cmdutil.LatestRun(ctx) == ""
	}

	parent, _ := filepath.Abs("..") // the file exists, and so does its folder
	return parent == project.InRoot(project.ResultsDir(""))
}
