package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/urfave/cli/v3"

	"hone/api/code"
	"hone/api/spec/usage"
	"hone/cmd/cli/flags"
	"hone/examples/shapes"
	"hone/gpuworker/program"
	"hone/gpuworker/program/placeholder"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/runner/generation/codefetch"
)

// WithProjectEdits adds the edits of the project in the working directory to a command, if it is that project's generator.
// The project's key warm applies to any command.
func WithProjectEdits(command string, warnings io.Writer) string {
	for _, file := range projectFiles(command) {
		isElsewhere := filepath.IsAbs(file)
		var settings struct {
			Generator string
			Edit      map[string]any
			Warm      *bool
		}
		content, _ := os.ReadFile(file)     // the folder need not be a project
		text, _ := usertext.Decode(content) // a comment in another encoding must not drop the edits
		if yaml.Unmarshal(text, &settings) != nil {
			continue
		}

		switch {
		case settings.Edit == nil:
		case isElsewhere && placeholder.Parse(command).Files["edit"] == "":
			fmt.Fprintf(warnings, "Warning: the edits of %s are not applied, so the samples may ignore their factors. "+
				"Start the worker in that folder, with the project's own command.\n", file)
		case isElsewhere:
		case strings.TrimSpace(settings.Generator) == strings.TrimSpace(command):
			command = placeholder.WithEdits(settings.Generator, file)
		case placeholder.Parse(command).Files["edit"] == "":
			fmt.Fprintf(warnings, "Warning: the edits of %s are not applied, because its generator is another command. "+
				"To apply them, add {edit=%[1]s} to this one.\n", file)
		}
		if settings.Warm != nil && !*settings.Warm && !isElsewhere {
			command = placeholder.WithColdCalls(command)
		}
	}
	return command
}

// projectFiles returns the names that the working directory's hone.yaml may have. It adds the absolute paths of those
// beside the scripts that a command names in other folders.
func projectFiles(command string) []string {
	names := []string{"hone.yaml", "hone.yml"}
	files := slices.Clone(names)
	here, _ := filepath.Abs(".")
	for _, word := range strings.Fields(command) {
		script, _ := filepath.Abs(strings.Trim(word, `"'`))
		if info, err := os.Stat(script); err != nil || info.IsDir() || filepath.Dir(script) == here {
			continue
		}
		for _, name := range names {
			files = lists.AppendUnique(files, filepath.Join(filepath.Dir(script), name))
		}
	}
	return files
}

// StartTimeoutFlag returns the flag that limits a program's load time.
func StartTimeoutFlag() cli.Flag {
	return flags.Duration("start-timeout", 5*time.Minute,
		"the `TIME` limit for a program to start and describe itself, such as 90s")
}

// openGenerators starts the programs of --generator-cmd concurrently, as each may load for minutes. A single
// program starts all its processes at once. Several programs may not fit on a GPU together, so they start
// further processes on demand, and one that runs out of memory is skipped with a warning. The returned function
// stops them.
func openGenerators(
	ctx context.Context, commands []string, common program.Options, warnings io.Writer,
) (generators []*codefetch.Local, stop func() error, err error) {
	options := make([]program.Options, len(commands))
	usedNames := map[string]bool{shapes.GeneratorName: true}
	for i, value := range commands {
		name, command, err := usage.NamedCommand("generator-cmd", value)
		if err == nil && code.IsIdentity(name) {
			err = usage.Errorf("--generator-cmd: omit the digest from %q; the worker adds it if its files match", name)
		}
		if err == nil && usedNames[name] {
			err = usage.Errorf("--generator-cmd: there is a generator %q already; give this one another name", name)
		}
		if err != nil {
			return nil, nil, err
		}

		usedNames[name] = true
		options[i] = common
		options[i].Name = name
		options[i].Command = command
		WithProjectEdits(command, warnings) // only its first reading warns
		options[i].AtOnce = len(commands) == 1 && common.Room == nil
	}

	opened := make([]*codefetch.Local, len(commands)) // nil for a program that fails to start
	errs := make([]error, len(commands))
	var opening sync.WaitGroup
	for i := range options {
		command := func() string { return WithProjectEdits(options[i].Command, io.Discard) }
		opening.Go(func() { opened[i], errs[i] = codefetch.OpenLocal(ctx, options[i], command) })
	}
	opening.Wait()

	stop = func() error {
		errs := make([]error, len(opened))
		var closing sync.WaitGroup
		for i, g := range opened {
			if g != nil {
				closing.Go(func() { errs[i] = g.Close() })
			}
		}
		closing.Wait()
		return errors.Join(errs...)
	}

	// A lack of GPU memory is only a warning, provided that some program is left to work with.
	anyStarted := slices.ContainsFunc(opened, func(g *codefetch.Local) bool { return g != nil })
	for i, err := range errs {
		if anyStarted && program.LacksMemory(err) {
			fmt.Fprintf(warnings, "%v\nThe worker continues without it.\n", err)
			errs[i] = nil
		}
	}

	if err := errors.Join(errs...); err != nil {
		return nil, nil, errors.Join(err, stop())
	}

	for _, g := range opened {
		if g == nil {
			continue
		}

		generators = append(generators, g)
		d := g.Describe()
		common.Logger.Info("generator", "name", d.Name, "version", d.Version, "deterministic", d.Deterministic)
	}
	return generators, stop, nil
}

// openHost returns nil unless --run-code-of names owners.
func openHost(cmd *cli.Command, dir string, cacheBytes int64, log *slog.Logger) (*codefetch.Host, error) {
	owners := cmd.StringSlice("run-code-of")
	if len(owners) == 0 {
		return nil, nil
	}
	if slices.ContainsFunc(owners, func(owner string) bool { return owner == "" || strings.ContainsAny(owner, "*,") }) {
		return nil, usage.Errorf("--run-code-of takes the name of one owner; repeat it for others")
	}

	client := flags.Client(cmd)
	if ProgramCredentials(client, nil).Token == "" {
		fmt.Fprintln(cmd.ErrWriter,
			"Warning: the server needs no token, so anyone who can reach it can run commands on this machine.")
	}
	return codefetch.OpenHost(filepath.Join(dir, "code"), owners, client, cacheBytes, log)
}
