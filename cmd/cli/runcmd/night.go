package runcmd

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/worker"
	"hone/internal/humanize"
	"hone/runner/generation/embedded"
	"hone/runner/night"
	"hone/runner/night/plan"
	"hone/runner/workspace"
)

// NightCommand returns `hone night`.
func NightCommand() *cli.Command {
	return &cli.Command{
		Name:      "night",
		Usage:     "generate samples, train tonight's model, and promote or refuse it",
		ArgsUsage: "[DIR]",
		Description: `Runs one night of the project in DIR, which needs the key nightly. It imports the new photographs,
generates samples like them, and trains a model on the samples, the labels and a teacher's guesses. It
tests the model's file with the command predict, and promotes the model unless it is worse. It then asks
for a few labels, and exits. DIR/hone-results/production has the promoted model. See docs/nightly.md.

A refused model is no error. After a failure, production keeps its model, and the same command continues
the night. A finished night is repeated only with --again.

Examples:
   hone night --check
   hone night
   hone night --date 2026-12-01`,
		Flags: []cli.Flag{
			flags.OptionalString("date", "run the night of `DAY`, with the photographs up to that day", "today"),
			flags.Bool("again", "after a repair, train the last night's model again, unless it has been in production"),
			flags.Bool("take-over", "go on although the server's history is not that of hone-results"),
			flags.Bool("check", "try a night on a few samples and a temporary server, and keep nothing"),
			flags.OptionalString("listen", "serve HTTP on `HOST:PORT`", embedded.DefaultAddress+", or a free port"),
			projectServerFlag(),
			worker.PassEnvFlag(),
		},
		Action: playNight,
	}
}

// projectOptions returns the options that all commands on a nightly loop have.
func projectOptions(ctx context.Context, cmd *cli.Command) workspace.Options {
	options := workspace.Options{
		ServerURL: cmd.String("server"),
		PassEnv:   cmd.StringSlice("pass-env"),
		Stderr:    cmd.ErrWriter,
		Terminal:  cmdutil.NewTerminal(ctx, cmd),
	}
	if options.ServerURL != "" {
		options.Client = cmdutil.NewClient(cmd)
	}
	return options
}

func playNight(ctx context.Context, cmd *cli.Command) error {
	today := time.Now().Format(time.DateOnly)
	options := night.Options{Options: projectOptions(ctx, cmd), Check: cmd.Bool("check")}
	options.Turn = plan.Turn{Day: today, Again: cmd.Bool("again"), TakeOver: cmd.Bool("take-over")}
	options.Dir = cmd.Args().First()
	options.Listen = cmd.String("listen")
	if cmd.IsSet("date") {
		options.Day = cmd.String("date")
	}

	_, dateErr := time.Parse(time.DateOnly, options.Day)
	switch {
	case cmd.NArg() > 1:
		return usage.Errorf("night takes one folder, got %d arguments; quote a path that has spaces", cmd.NArg())
	case dateErr != nil || options.Day > today:
		return usage.Errorf("--date %q: write a day up to today, such as %s", options.Day, today)
	case options.ServerURL != "" && !options.Check && options.Listen != "":
		return usage.Errorf("--listen is for the server that hone night starts, but --server or HONE_SERVER names another")
	}

	return night.Run(ctx, options, func(result *night.Result) error {
		return cmdutil.Show(cmd, result, func(w io.Writer) { writeNight(w, result, options.Check) })
	})
}

func writeNight(w io.Writer, result *night.Result, isCheck bool) {
	n := &result.Night
	heading := fmt.Sprintf("Night %d of %s, %s", n.Number, result.Loop.Name, n.Day)
	switch {
	case isCheck:
		heading = "The check has run a night, and has kept nothing"
	case result.IsRepeated:
		heading += ", was run earlier"
	}
	fmt.Fprintln(w, heading)

	model := "is " + n.State
	if n.State == api.NightWaiting {
		model = "waits"
	}
	if isCheck {
		model = strings.NewReplacer("is ", "would be ", "waits", "would wait").Replace(model)
	}
	fields := []string{
		"edited", n.Edit,
		"photographs", describePhotographs(n.Photographs),
		"new model", describeNewModel(n),
		"decision", fmt.Sprintf("It %s, because %s.", model, n.Reason),
	}
	if p := n.Photographs; p != nil && p.AskedLabels > 0 {
		fields = append(fields, "labels", fmt.Sprintf("Asked for %d%s.", p.AskedLabels,
			humanize.Optional("; to answer, sort the files in %s", result.Sorting)))
	}
	summary := result.Loop
	summary.Decision = "" // the fields have it
	if isCheck {
		summary = api.LoopSummary{Training: summary.Training, Teacher: summary.Teacher, Cost: summary.Cost}
	}
	cmdutil.WriteLoop(w, &summary, fields...)

	for _, note := range result.Notes {
		fmt.Fprintln(w, humanize.Printable(note))
	}
	for _, warning := range result.Warnings {
		fmt.Fprintln(w, "Warning: "+humanize.Printable(warning))
	}
}

func describePhotographs(p *api.NightPhotographs) string {
	if p == nil {
		return ""
	}
	text := humanize.Count(p.Imported, "new photograph") + "."
	if p.Changed {
		text += " They are unlike the earlier ones."
	}
	if p.FitsCamera {
		text += " The camera was fitted to them."
	}
	return text
}

func describeNewModel(n *api.Night) string {
	figure := promotion.FixedFigure(n)
	if figure == nil {
		return ""
	}
	return promotion.DescribeFigure(figure) + "."
}

// ProductionCommands returns the subcommands of `hone model` with which a person changes or audits the model in production.
func ProductionCommands() []*cli.Command {
	command := func(action, arguments, summary, description, example string) *cli.Command {
		return &cli.Command{
			Name:      action,
			Usage:     summary,
			ArgsUsage: arguments,
			Description: fmt.Sprintf("%s\nRun it in the project's folder. See docs/nightly.md.\n\nExample:\n   hone model %s",
				description, example),
			Flags:  cmdutil.WithAuditFlags(projectServerFlag(), worker.PassEnvFlag()),
			Action: func(ctx context.Context, cmd *cli.Command) error { return actOnLoop(ctx, cmd, action) },
		}
	}
	return []*cli.Command{
		command(api.LoopPromote, "DAY", "put a night's model into production",
			"Approves a waiting model, or accepts the loss of a refused one. Later models are compared with this one.",
			`promote 2026-12-03 --reason "the test set has changed"`),
		command(api.LoopRollback, "", "put the previous promoted model back into production",
			"Production is then held until hone model release, because the next model may have the same fault.",
			`rollback --reason "too slow on the device"`),
		command(api.LoopHold, "", "keep the model in production until it is released",
			"The nights go on, but promote no model.", `hold --reason "audit week"`),
		command(api.LoopRelease, "", "let the nights promote models again", "Ends a hold, also that of a rollback.", "release"),
		{
			Name:  "deploy",
			Usage: "bring hone-results/production in line with the loop's history",
			Description: `Completes a promotion or a rollback from the web UI, or one whose on_promotion has failed. Otherwise it
changes nothing, so a scheduler may run it often.
Run it in the project's folder. See docs/nightly.md.

Example:
   hone model deploy`,
			Flags:  []cli.Flag{projectServerFlag(), worker.PassEnvFlag()},
			Action: cmdutil.NoArgs(deployModel),
		},
		{
			Name:      "audit",
			Usage:     "ask for N random labels that measure production",
			ArgsUsage: "N",
			Description: `Asks for N labels besides the nightly budget, at random among the recent photographs. The next night
counts the answers in production's figure, and then trains on them.
Run it in the project's folder. See docs/nightly.md.

Example:
   hone model audit 100`,
			Flags:  []cli.Flag{projectServerFlag()},
			Action: cmdutil.OneArg("N", auditLoop),
		},
	}
}

func auditLoop(ctx context.Context, cmd *cli.Command, argument string) error {
	count, err := strconv.Atoi(argument)
	if err != nil || count < 1 {
		return usage.Errorf("N is %q: write a number of labels, such as 100", argument)
	}
	return night.Audit(ctx, projectOptions(ctx, cmd), count, func(result *night.Audited) error {
		return cmdutil.Show(cmd, result, func(w io.Writer) {
			if result.Asked < count {
				fmt.Fprintf(w, "Only %s can be audited.\n", humanize.Count(result.Asked, "recent photograph"))
			}
			fmt.Fprintf(w, "Asked for %s%s. The next night counts the answers.\n",
				humanize.Count(result.Asked, "label"), humanize.Optional("; to answer, sort the files in %s", result.Sorting))
		})
	})
}

func actOnLoop(ctx context.Context, cmd *cli.Command, action string) error {
	var names []string
	if action == api.LoopPromote {
		names = []string{"DAY"}
	}
	if _, err := cmdutil.Arguments(cmd, names...); err != nil {
		return err
	}
	if action != api.LoopRelease {
		if err := cmdutil.RequireFlags(cmd, "reason"); err != nil {
			return err
		}
	}

	return night.Act(ctx, projectOptions(ctx, cmd), action, cmd.Args().First(), cmdutil.AuditInfo(cmd), showLoop(cmd))
}

func deployModel(ctx context.Context, cmd *cli.Command) error {
	return night.Deploy(ctx, projectOptions(ctx, cmd), showLoop(cmd))
}

func showLoop(cmd *cli.Command) func(*api.LoopSummary) error {
	return func(summary *api.LoopSummary) error {
		return cmdutil.Show(cmd, summary, func(w io.Writer) { cmdutil.WriteLoop(w, summary) })
	}
}
