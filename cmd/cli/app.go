package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/accesscmd"
	"hone/cmd/cli/analysiscmd"
	"hone/cmd/cli/assetcmd"
	"hone/cmd/cli/budgetcmd"
	"hone/cmd/cli/campaigncmd"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/cmd/cli/demo"
	"hone/cmd/cli/fleetcmd"
	"hone/cmd/cli/labelcmd"
	"hone/cmd/cli/reviewcmd"
	"hone/cmd/cli/runcmd"
	"hone/cmd/cli/servercmd"
	"hone/cmd/cli/spacecmd"
	"hone/cmd/cli/sqlcmd"
	"hone/cmd/cli/worker"
)

// CommandGroup is a section of `hone help all` and of docs/cli.md.
type CommandGroup struct {
	Title    string
	Commands []*cli.Command
}

// newcomerGroups is the number of leading groups that `hone --help` shows.
const newcomerGroups = 3

// CommandGroups returns all top-level commands, in the order of the help. The first groups have the commands that a
// newcomer needs, in the order of use.
func CommandGroups() []CommandGroup {
	return []CommandGroup{
		{"Start", []*cli.Command{
			demo.Command(),
			spacecmd.InitCommand(),
			fleetcmd.StatusCommand(),
			accesscmd.OpenCommand(),
		}},
		{"Run the service", []*cli.Command{
			servercmd.ServeCommand(),
			worker.Command(),
			campaigncmd.CampaignCommand(),
			campaigncmd.PolicyCommand(),
			sqlcmd.Command(),
			datacmd.DatasetCommand(),
		}},
		{"Use your own scripts", []*cli.Command{
			runcmd.Command(),
			runcmd.NightCommand(),
			labelcmd.Command(),
			datacmd.ModelCommand(),
			datacmd.MakeCommand(),
		}},
		{"Analyze", []*cli.Command{
			analysiscmd.SlicesCommand(),
			campaigncmd.ExperimentCommand(),
			analysiscmd.ReportCommand(),
		}},
		{"Define", []*cli.Command{
			spacecmd.SpaceCommand(),
			assetcmd.Command(),
			spacecmd.GeneratorCommand(),
			spacecmd.GateCommand(servercmd.GateWorkCommand()),
			spacecmd.SchemaCommand(),
		}},
		{"Steer", []*cli.Command{
			campaigncmd.RoundCommand(),
			analysiscmd.GapsCommand(),
			fleetcmd.WatchCommand(),
			fleetcmd.AlertCommand(),
		}},
		{"Data", []*cli.Command{
			datacmd.OutcomesCommand(),
			datacmd.ObservationsCommand(),
			datacmd.SampleCommand(),
			reviewcmd.Command(),
			datacmd.ImportCommand(),
			datacmd.TagCommand(),
		}},
		{"Access", []*cli.Command{
			accesscmd.LoginCommand(),
			accesscmd.LogoutCommand(),
			accesscmd.TokenCommand(),
			accesscmd.OwnerCommand(),
		}},
		{"Operate", []*cli.Command{
			fleetcmd.WorkerCommand(),
			budgetcmd.BudgetCommand(),
			budgetcmd.WebhookCommand(),
			fleetcmd.FleetCommand(),
			servercmd.ClusterCommand(),
			servercmd.LakeCommand(),
			servercmd.OperationCommand(),
			completionCommand(),
			versionCommand(),
		}},
	}
}

// groupedHelpTemplate returns the library's help template with the commands listed by group, followed by the notes.
// The library's own categories are sorted alphabetically.
func groupedHelpTemplate(groups []CommandGroup, notes ...string) string {
	var sections []string
	for _, g := range groups {
		section := "\n  " + g.Title + ":"
		for _, c := range g.Commands {
			section += fmt.Sprintf("\n   %-12s %s", c.Name, c.Usage)
		}
		sections = append(sections, section)
	}

	commands := strings.Join(append(sections, notes...), "\n")
	return strings.Replace(cli.RootCommandHelpTemplate, `{{template "visibleCommandCategoryTemplate" .}}`, commands, 1)
}

// Run executes a command line and returns the exit code.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	app := NewApp(stdin, stdout, stderr)
	args, err := reorderArgs(app, args)
	if err == nil {
		err = app.Run(ctx, args)
	}
	return cmdutil.ExitCode(ctx, err, app.ErrWriter)
}

// NewApp returns the root command with all subcommands.
func NewApp(stdin io.Reader, stdout, stderr io.Writer) *cli.Command {
	groups := CommandGroups()
	app := &cli.Command{
		Name:  "hone",
		Usage: "an active learning feedback loop for synthetic data",
		Description: "See it with `hone demo`. A team's service needs `hone serve`, `hone work` and a campaign.\n" +
			"For your own scripts, create a project with `hone init DIR`, get a verdict with `hone run DIR`,\n" +
			"and keep its model up to date with `hone night DIR`.\n" +
			"Commands find the server through --server or HONE_SERVER.\n" +
			"In a project's folder, those that only read need no server.\n" +
			"[CAMPAIGN] may be omitted if the server has only one. For help on a command, run: hone help COMMAND\n\n" +
			"Results go to stdout, in the format set by --output; progress and notes go to stderr.\n" +
			"Exit codes: 0 success, 1 failure, 2 usage error, 3 not found, 4 conflict,\n" +
			"6 server unavailable, 7 a compared model is worse, 130 interrupted.",
		CustomRootCommandHelpTemplate: groupedHelpTemplate(groups[:newcomerGroups],
			"\n  To list all commands, run: hone help all"),
		Flags: append(CommonFlags(),
			&cli.BoolFlag{Name: "version", Usage: "print the version, like hone version", Local: true}),
		Reader:          stdin,
		Writer:          stdout,
		ErrWriter:       stderr,
		HideHelpCommand: true,
		// ExitCode handles errors, so the library must not exit.
		ExitErrHandler: func(context.Context, *cli.Command, error) {},
		OnUsageError:   cmdutil.OnUsageError,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.Bool("version") {
				return cmd.Command("version").Action(ctx, cmd)
			}
			return cli.ShowRootCommandHelp(cmd)
		},
	}

	for _, g := range groups {
		app.Commands = append(app.Commands, g.Commands...)
	}
	for _, c := range app.Commands {
		prepare(c, "")
	}
	return app
}

// offlineCommands do not contact a server. They accept --server and --stale like all commands, because those flags
// may appear anywhere, but hide them from their help.
var offlineCommands = []string{
	"init", "schema", "space init", "space check", "space preview",
	"fleet simulate", "generator check", "gate check",
	"tag check", "tag apply", "completion bash", "completion zsh", "completion fish", "cluster restore", "version",
}

// projectCommands start the project's server, unless another is named.
var projectCommands = []string{
	"run", "night", "model promote", "model rollback", "model audit", "model hold", "model release", "model deploy",
}

// independentCommands choose their server by themselves, also in a project's folder.
var independentCommands = []string{
	"serve", "demo", "work", "worker run", "gate work", "make", "login", "logout", "token recover", "cluster ca",
}

// readingCommands can use the data of a project without a running server. Only people's answers change anything.
var readingCommands = []string{
	"sql", "open", "report", "gaps", "status", "experiment list", "experiment show",
	"campaign list", "campaign show", "campaign forecast", "space list", "space show", "space diff", "space drift",
	"round list", "round show", "round explain", "round preview", "round proposals", "round replay", "round suspects",
	"policy list", "policy show", "policy history", "policy check", "policy diff", "policy simulate",
	"policy explain", "policy canary", "gate list", "worker list", "operation list",
	"dataset list", "dataset show", "dataset diff", "dataset impact", "dataset export", "dataset verify",
	"model list", "model show", "model compare", "model history", "outcomes show",
	"sample why", "asset list", "asset rank", "alert list", "alert show",
	"budget list", "budget report", "lake deletions",
	"label list", "label export", "label import", "alert acknowledge", "alert silence", "alert reopen",
}

// prepare adds the common flags and the choice of a server to cmd and its subcommands. path has the names of cmd's
// ancestors, such as "space" for hone space init.
func prepare(cmd *cli.Command, path string) {
	path = strings.TrimSpace(path + " " + cmd.Name)
	for _, sub := range cmd.Commands {
		prepare(sub, path)
	}
	if len(cmd.Commands) > 0 {
		return
	}

	cmd.DisableSliceFlagSeparator = true // values such as commands and conditions may contain commas
	addCommonFlags(cmd, path)
	if slices.Contains(readingCommands, path) {
		cmd.Action = runcmd.Reading(cmd.Action, path == "open")
	} else if !slices.Contains(slices.Concat(offlineCommands, projectCommands, independentCommands), path) {
		cmd.Action = runcmd.Changing(cmd.Action)
	}
	cmd.Action = withOutputCheck(cmd.Action, path)
}

// addCommonFlags gives the command at path the common flags that it does not declare itself. A command that runs its
// own server gets only --output. Flags that mean nothing to a command are accepted, but hidden from its help.
func addCommonFlags(cmd *cli.Command, path string) {
	isServer := cmd.Name == "serve" || cmd.Name == "demo" || slices.Contains(projectCommands, path)
	isWorker := path == "work" || path == "gate work" || path == "worker run"
	isOffline := slices.Contains(offlineCommands, path)
	for _, f := range CommonFlags() {
		name := f.Names()[0]
		_, declared := LookupFlag(cmd.Flags, name)
		if declared || (isServer && name != "output") {
			continue
		}

		switch f := f.(type) {
		case *cli.StringFlag: // --server or --output
			f.Hidden = name == "server" && isOffline
		case *cli.BoolFlag: // --stale
			f.Hidden = isWorker || isOffline
		}
		cmd.Flags = append(cmd.Flags, f)
	}
}

// withOutputCheck returns an action that validates --output before it calls action. Only hone sql has further formats.
func withOutputCheck(action cli.ActionFunc, path string) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		format := cmd.String("output")
		switch format {
		case cmdutil.OutputTable, cmdutil.OutputJSON, cmdutil.OutputYAML:
			return action(ctx, cmd)
		}

		if path != "sql" {
			return usage.Errorf("--output is table, json or yaml, not %q", format)
		}
		if sqlcmd.StreamFormats[format] == "" {
			return usage.Errorf("--output is table, json, yaml, csv, ndjson, parquet or arrow, not %q", format)
		}
		return action(ctx, cmd)
	}
}

// CommonFlags returns the flags that every command accepts, at any position. They are local: commands do not
// inherit them from the root, because addCommonFlags hides or omits them for some.
func CommonFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name:    "server",
			Usage:   "the server's `URL`; for a cluster, the nodes' URLs, comma-separated",
			Value:   api.DefaultServer,
			Sources: cli.EnvVars("HONE_SERVER"),
			Local:   true,
		},
		&cli.BoolFlag{
			Name:  "stale",
			Usage: "allow stale reads: any node may respond, even if it lags behind the leader",
			Local: true,
		},
		cmdutil.OutputFlag(),
	}
}
