package runcmd

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/runner"
	"hone/runner/generation/embedded"
	"hone/runner/project"
)

// This file points other commands at the server of the project that contains the working directory.

// Host is [runner.Host] for a command. While action runs, the command's clients use the project's server.
func Host(c *cli.Context, action func(*runner.Hosted) error) error {
	options := runner.Options{Stderr: c.App.ErrWriter, Terminal: cmdutil.Terminal{Command: c}}
	return runner.Host(c.Context, options, action)
}

// Reading returns an action that runs on the project's data, unless a server is named or runs at the default address.
// With keep, a server that it has to start stays up until Ctrl-C.
func Reading(action cli.ActionFunc, keep bool) cli.ActionFunc {
	return func(c *cli.Context) error {
		if cmdutil.NamesServer(c) || !project.Exists(project.InRoot(embedded.ServerDir)) {
			return action(c)
		}
		if embedded.DefaultAddressIsFree(c.Context) {
			return onProjectServer(c, action, keep)
		}

		if published := embedded.PublishedAddress(); published == "http://"+embedded.DefaultAddress {
			return onRunningServer(c, published, action)
		}
		cmdutil.Notef(c, "reading the server at %s, and not the data of the project in %s",
			embedded.DefaultAddress, projectFolder())
		return action(c)
	}
}

// Changing wraps a command that needs a running server. If it finds none in a project, it says how to start the
// project's own, because a plain hone serve would have other data.
func Changing(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		err := action(c)
		problem, isProblem := errors.AsType[*api.Problem](err)
		if !isProblem || !problem.Unreached || cmdutil.NamesServer(c) {
			return err
		}

		data := project.InRoot(embedded.ServerDir)
		if !project.Exists(data) {
			return err
		}

		problem.Unreached = false // or cmdutil.ExitCode would add its general hint
		return fmt.Errorf("%w (to change this project's data, first start its server: hone serve --data %s)",
			err, humanize.ShellQuote(data))
	}
}

// WithServer is like [Reading], but in a project's own folder it prefers that project to a server at the default
// address.
func WithServer(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if cmdutil.NamesServer(c) || !project.Exists(embedded.ServerDir) {
			return Reading(action, false /* keep */)(c)
		}
		return onProjectServer(c, action, false /* keep */)
	}
}

func onProjectServer(c *cli.Context, action cli.ActionFunc, keep bool) error {
	return runner.Read(c.Context, c.App.ErrWriter, keep, func(serverURL string) error {
		return onRunningServer(c, serverURL, action)
	})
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
