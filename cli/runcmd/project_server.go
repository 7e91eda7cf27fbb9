package runcmd

import (
	"errors"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/workspace"
)

// This file points other commands at the server of the project that contains the working directory.

// Host is [runner.Host] for a command. While action runs, the command's clients use the project's server.
func Host(c *cli.Context, action func(*runner.Hosted) error) error {
	options := workspace.Options{Stderr: c.App.ErrWriter, Terminal: cmdutil.Terminal{Command: c}}
	options.PassEnv = c.StringSlice("pass-env")
	return runner.Host(c.Context, options, action)
}

// usesProject reports whether a command is about the data of the project that contains the working directory. A server
// at the default address may be that of another project.
func usesProject(c *cli.Context) bool {
	return !cmdutil.NamesServer(c) && project.Exists(project.InRoot(embedded.ServerDir))
}

// Reading returns an action that runs on the project's data, unless a server is named. With keep, a server that it has
// to start stays up until Ctrl-C.
func Reading(action cli.ActionFunc, keep bool) cli.ActionFunc {
	return func(c *cli.Context) error {
		if !usesProject(c) {
			return action(c)
		}
		return runner.Read(c.Context, c.App.ErrWriter, keep, func(serverURL string) error {
			return onRunningServer(c, serverURL, action)
		})
	}
}

// Changing is like [Reading] for a command that needs a lasting server, and so starts none.
func Changing(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if !usesProject(c) {
			return action(c)
		}
		if serverURL := runner.RunningServer(); serverURL != "" {
			return onRunningServer(c, serverURL, action)
		}
		return loop.Conflict("", "to change this project's data, first start its server: hone serve --data %s. "+
			"To use another server, pass --server", humanize.ShellQuote(project.InRoot(embedded.ServerDir)))
	}
}

// onRunningServer points a command at the project's server. A campaign that it omits is that of the latest run.
func onRunningServer(c *cli.Context, serverURL string, action cli.ActionFunc) error {
	if err := errors.Join(c.Set("server", serverURL), embedded.UseProjectToken()); err != nil {
		return err
	}
	cmdutil.Notef(c, "reading the data of the project in %s (%s)", projectFolder(), embedded.ServerDir)

	if latest, found := runner.LatestExperiment(c.Context, cmdutil.NewClient(c)); found {
		cmdutil.SetLatestRun(c, latest)
	}
	return action(c)
}

// projectFolder names the project's folder in a message.
func projectFolder() string {
	if root := project.Root(); root != "." {
		return root
	}
	return "this folder"
}
