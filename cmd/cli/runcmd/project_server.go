package runcmd

import (
	"context"
	"errors"
	"sync"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/workspace"
)

// This file points other commands at the server of the project that contains the working directory.

// Host is [runner.Host] for a command. While action runs, the command's clients use the project's server. The action's
// context ends if that server or its worker fails.
func Host(ctx context.Context, cmd *cli.Command, action func(context.Context, *runner.Hosted) error) error {
	terminal := cmdutil.NewTerminal(ctx, cmd)
	options := workspace.Options{Stderr: cmd.ErrWriter, Terminal: terminal, PassEnv: cmd.StringSlice("pass-env")}
	return runner.Host(ctx, options, func(hosted *runner.Hosted) error { return action(terminal.Context(), hosted) })
}

// usesProject reports whether a command is about the data of the project that contains the working directory. A server
// at the default address may be that of another project.
func usesProject(cmd *cli.Command) bool {
	return !cmdutil.NamesServer(cmd) && project.Exists(project.InRoot(embedded.ServerDir))
}

// Reading returns an action that runs on the project's data, unless a server is named. With keep, a server that it has
// to start stays up at --listen until Ctrl-C, and meanwhile the promotions and rollbacks of its web UI take effect.
func Reading(action cli.ActionFunc, keep bool) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		if !usesProject(cmd) {
			return action(ctx, cmd)
		}

		var listen string
		if keep {
			address, err := cmdutil.LoopbackAddress(cmd)
			if err != nil {
				return err
			}
			listen = address
		}

		var deployer sync.WaitGroup
		defer deployer.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return runner.Read(ctx, cmd.ErrWriter, listen, func(serverURL string) error {
			if keep {
				deployer.Go(func() { deployRemoteActions(ctx, api.New(serverURL), cmd.ErrWriter) })
			}
			return onRunningServer(ctx, cmd, serverURL, action)
		})
	}
}

// Changing is like [Reading] for a command that needs a lasting server, and so starts none.
func Changing(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		if !usesProject(cmd) {
			return action(ctx, cmd)
		}
		if serverURL := runner.RunningServer(); serverURL != "" {
			return onRunningServer(ctx, cmd, serverURL, action)
		}
		return loop.Conflict("", "to change this project's data, first start its server: hone serve --data %s. "+
			"To use another server, pass --server", humanize.ShellQuote(project.InRoot(embedded.ServerDir)))
	}
}

// onRunningServer points a command at the project's server. A campaign that it omits is that of the latest run.
func onRunningServer(ctx context.Context, cmd *cli.Command, serverURL string, action cli.ActionFunc) error {
	if err := errors.Join(cmd.Set("server", serverURL), embedded.UseProjectToken()); err != nil {
		return err
	}
	cmdutil.Notef(cmd, "reading the data of the project in %s (%s)", projectFolder(), embedded.ServerDir)

	if latest, found := runner.LatestExperiment(ctx, cmdutil.NewClient(cmd)); found {
		ctx = cmdutil.WithLatestRun(ctx, latest)
	}
	return action(ctx, cmd)
}

// projectFolder names the project's folder in a message.
func projectFolder() string {
	if root := project.Root(); root != "." {
		return root
	}
	return "this folder"
}
