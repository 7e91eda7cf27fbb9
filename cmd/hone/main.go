package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/cli/worker"
)

// commandGroup is a section of `hone --help` and of docs/cli.md.
type commandGroup struct {
	title    string
	commands []*cli.Command
}

// commandGroups returns all top-level commands, in the order of the help.
func commandGroups() []commandGroup {
	return []commandGroup{
		{"Start", []*cli.Command{
			demoCommand(),
			initCommand(),
		}},
		{"Analyze", []*cli.Command{
			slicesCommand(),
			gapsCommand(),
			reportCommand(),
			sqlCommand(),
		}},
		{"Define", []*cli.Command{
			spaceCommand(),
			policyCommand(),
			generatorCommand(),
			gateCommand(),
			schemaCommand(),
		}},
		{"Run", []*cli.Command{
			campaignCommand(),
			roundCommand(),
			experimentCommand(),
			makeCommand(),
			watchCommand(),
		}},
		{"Data", []*cli.Command{
			outcomesCommand(),
			observeCommand(),
			modelCommand(),
			datasetCommand(),
			sampleCommand(),
			importCommand(),
			tagCommand(),
		}},
		{"Operate", []*cli.Command{
			serveCommand(),
			worker.Command(),
			workerCommand(),
			statusCommand(),
			fleetCommand(),
			clusterCommand(),
			lakeCommand(),
			operationCommand(),
			completionCommand(),
			versionCommand(),
		}},
	}
}

// groupedHelpTemplate returns the library's help template with the commands listed by group. The library's
// own categories are sorted alphabetically and indent commands further, which breaks scripts that read the help.
func groupedHelpTemplate(groups []commandGroup) string {
	var sections []string
	for _, g := range groups {
		section := "\n  " + g.title + ":"
		for _, c := range g.commands {
			section += fmt.Sprintf("\n   %-12s %s", c.Name, c.Usage)
		}
		sections = append(sections, section)
	}
	return strings.Replace(cli.AppHelpTemplate, `{{template "visibleCommandCategoryTemplate" .}}`, strings.Join(sections, "\n"), 1)
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// Let a second Ctrl-C kill the process without a graceful shutdown.
	context.AfterFunc(ctx, stop)
	code := run(ctx, os.Args, os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run executes a command line and returns the exit code.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	app := newApp(stdin, stdout, stderr)
	args, err := reorderArgs(app, args)
	if err == nil {
		err = app.RunContext(ctx, args)
	}
	return exitCode(ctx, err, stderr)
}

func newApp(stdin io.Reader, stdout, stderr io.Writer) *cli.App {
	groups := commandGroups()
	app := &cli.App{
		Name:  "hone",
		Usage: "generate the synthetic data that a model needs next (active learning)",
		Description: "Start with `hone demo`. Commands find the server through --server or HONE_SERVER.\n" +
			"For help on a command, run: hone help COMMAND\n\n" +
			"Results go to stdout, in the format set by --output; progress and notes go to stderr.\n" +
			"Exit codes: 0 success, 1 failure, 2 usage error, 3 not found, 4 conflict,\n" +
			"6 server unavailable, 130 interrupted.",
		CustomAppHelpTemplate: groupedHelpTemplate(groups),
		Flags:                 append(commonFlags(), &cli.BoolFlag{Name: "version", Usage: "print the version, like hone version", DisableDefaultText: true}),
		Reader:                stdin,
		Writer:                stdout,
		ErrWriter:             stderr,
		HideVersion:           true,
		HideHelpCommand:       true,
		// Flag values such as commands and conditions may contain commas.
		DisableSliceFlagSeparator: true,
		// exitCode handles errors, so the library must not exit.
		ExitErrHandler: func(*cli.Context, error) {},
		OnUsageError:   usageFailed,
		Action: func(c *cli.Context) error {
			if c.Bool("version") {
				return find(c.App.Commands, "version").Action(c)
			}
			return cli.ShowAppHelp(c)
		},
	}
	for _, g := range groups {
		app.Commands = append(app.Commands, g.commands...)
	}
	for _, c := range app.Commands {
		prepare(c, "")
	}
	return app
}

// offlineCommands do not contact a server. They accept --server and --stale like all commands, because those flags
// may appear anywhere, but hide them from their help.
var offlineCommands = []string{
	"init", "slices", "schema", "space init", "space check", "space preview", "fleet simulate", "generator check", "gate check",
	"tag check", "tag apply", "completion bash", "completion zsh", "completion fish", "cluster restore", "version",
}

// prepare adds the common flags and error handling to c and its subcommands. path is the path of c's parent.
func prepare(c *cli.Command, path string) {
	path = strings.TrimSpace(path + " " + c.Name)
	c.OnUsageError = usageFailed
	c.HideHelpCommand = true
	for _, sub := range c.Subcommands {
		prepare(sub, path)
	}
	if len(c.Subcommands) > 0 {
		c.Action = func(c *cli.Context) error { return cli.ShowSubcommandHelp(c) }
		return
	}
	for _, f := range commonFlags() {
		_, has := declared(c.Flags, f.Names()[0])
		serves := c.Name == "serve" || c.Name == "demo" // they are the server
		if !has && !(serves && f.Names()[0] != "output") {
			switch f := f.(type) {
			case *cli.StringFlag:
				f.Hidden = f.Name == "server" && slices.Contains(offlineCommands, path)
			case *cli.BoolFlag: // --stale
				f.Hidden = c.Name == "work" || slices.Contains(offlineCommands, path)
			}
			c.Flags = append(c.Flags, f)
		}
	}
	for _, f := range c.Flags {
		if b, ok := f.(*cli.BoolFlag); ok {
			b.DisableDefaultText = true // boolean flags are always off by default
		}
	}
	action := c.Action
	c.Action = func(c *cli.Context) error {
		switch c.String("output") {
		case outputTable, outputJSON, outputYAML:
			return action(c)
		}
		if path != "sql" {
			return usage("--output is table, json or yaml, not %q", c.String("output"))
		}
		if streamFormats[c.String("output")] == "" {
			return usage("--output is table, json, yaml, csv, ndjson, parquet or arrow, not %q", c.String("output"))
		}
		return action(c)
	}
}

// commonFlags returns the flags that every command accepts, at any position.
func commonFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "server", Usage: "the server's `URL`; for a cluster, the nodes' URLs, comma-separated", Value: api.DefaultServer, EnvVars: []string{"HONE_SERVER"}},
		&cli.BoolFlag{Name: "stale", Usage: "allow stale reads: any node may respond, even if it lags behind the leader"},
		outputFlag(),
	}
}
