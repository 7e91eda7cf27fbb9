package spacecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/worker"
	"hone/examples/shapes"
	"hone/gpuworker"
	"hone/gpuworker/program"
	"hone/gpuworker/program/placeholder"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/generation/embedded"
)

// GeneratorCommand returns `hone generator`.
func GeneratorCommand() *cli.Command {
	return &cli.Command{
		Name:  "generator",
		Usage: "test generators (programs that produce samples)",
		Commands: []*cli.Command{{
			Name:      "check",
			Usage:     "test that a generator follows the protocol",
			ArgsUsage: "[CMD ...]",
			Description: `Runs the program, requests a few units, and reports whether it follows the protocol (see
docs/generators.md; hone schema generator prints the message schema). Each failed check shows the
expected result, the actual result and a fix. Also reports the program's startup time and memory
use. Stores nothing and needs no server. Exits with 1 if a check fails.

A script with the placeholder {dir} or {scenarios} needs no protocol, and is checked the same way.
Flags after CMD are parsed by hone, unless CMD is a single quoted argument or follows --.
In a project, omit CMD to check the generator of hone.yaml, with its edits and its space.

With --against, both programs then make the same scenarios and seeds, and the check compares their labels,
pixels, rejections and cost by slice. It fails if labels have changed, or a level no longer shows.

Examples:
   hone generator check --space space.yaml --against "python3 old.py" --to pairs.html "python3 new.py"
   hone generator check --space space.yaml "python3 generator.py --size 64"
   hone generator check --builtin shapes`,
			Flags: append(checkFlags(),
				flags.String("against", "compare the samples with those of an earlier version, which the command `CMD` runs"),
				flags.String("to", "with --against, write a page with the pairs that differ most to `FILE`"),
				flags.String("builtin", "check the built-in generator `NAME`: "+shapes.GeneratorName)),
			Action: func(ctx context.Context, cmd *cli.Command) error {
				if cmd.IsSet("against") && cmd.IsSet("builtin") {
					return usage.Errorf("--against compares two commands, and --builtin is none")
				}
				if cmd.IsSet("to") && !cmd.IsSet("against") {
					return usage.Errorf("--to needs --against")
				}
				command, err := commandToCheck(cmd)
				if err != nil {
					return err
				}
				space, options, err := checkOptions(ctx, cmd, cmd.IsSet("builtin"))
				if err != nil {
					return err
				}
				defer os.RemoveAll(options.Dir)

				var findings []program.Finding
				if cmd.IsSet("builtin") {
					findings, err = checkBuiltIn(ctx, cmd, space)
				} else {
					options.Command = worker.WithProjectEdits(command, cmd.ErrWriter)

					// A Room loads programs into GPU memory and measures them, so the check can report their use of it.
					options.Room, err = worker.TrialRoom(ctx)
					if err != nil {
						cmdutil.Notef(cmd, "Not all memory can be measured: %v", err)
					}
					findings, err = program.CheckGenerator(ctx, options, space)
				}
				if err != nil {
					return err
				}

				if cmd.IsSet("against") && program.Complete(findings) {
					differences, err := compareVersions(ctx, cmd, options, space)
					if err != nil {
						return err
					}
					findings = append(findings, differences...)
				}
				return showFindings(cmd, findings)
			},
		}},
	}
}

// commandToCheck returns the arguments, or else the project's generator, whose space then is the default.
func commandToCheck(cmd *cli.Command) (string, error) {
	if cmd.IsSet("builtin") {
		return "", nil
	}
	if cmd.NArg() > 0 {
		return commandLine(cmd)
	}

	p, err := openProjectWithGenerator(cmd, "CMD, a command to run")
	if err != nil {
		return "", err
	}
	for flag, limit := range map[string]time.Duration{"unit-timeout": p.UnitTimeout, "start-timeout": p.StartTimeout} {
		if limit > 0 && !cmd.IsSet(flag) {
			if err := cmd.Set(flag, limit.String()); err != nil {
				return "", err
			}
		}
	}
	return p.Generator, cmd.Set("space", cmp.Or(cmd.String("space"), p.SpaceFile.Name))
}

func checkFlags() []cli.Flag {
	return []cli.Flag{
		flags.OptionalString("space", "draw scenarios from the space in `FILE`", "a small built-in space"),
		worker.StartTimeoutFlag(), worker.PassEnvFlag(),
		flags.Duration("unit-timeout", time.Minute,
			"the `TIME` limit for one sample or one judgement, such as 90s"),
		flags.Bool("verbose", "show what the program writes to standard error"),
	}
}

// checkOptions returns the space for a check and the options for running the program. Without --space it uses the
// built-in generator's space if useShapes is set, and a small test space otherwise. The caller must remove the
// options' Dir.
func checkOptions(ctx context.Context, cmd *cli.Command, useShapes bool) (*loop.Space, program.Options, error) {
	options := program.Options{
		Name:         "check",
		Logger:       worker.Logger(cmd),
		Credentials:  worker.Credentials(cmd),
		StartTimeout: cmd.Duration("start-timeout"),
		UnitTimeout:  cmd.Duration("unit-timeout"),
	}
	if options.StartTimeout <= 0 || options.UnitTimeout <= 0 {
		return nil, options, usage.Errorf("--start-timeout and --unit-timeout must be more than 0s")
	}

	space := program.CheckSpace()
	var text []byte
	var err error
	path := cmd.String("space")
	if path != "" {
		text, err = cmdutil.ReadDocument(cmd, path)
		if err != nil {
			return nil, options, err
		}
	} else if useShapes {
		text = shapes.SpaceDocument
		path = shapes.GeneratorName
	}

	options.Dir, err = os.MkdirTemp("", "hone-check-")
	if err != nil {
		return nil, options, err
	}
	err = embedded.ProvidePython(filepath.Join(options.Dir, "python"))
	if err == nil && text != nil {
		space, options.Assets, err = spaceWithAssets(ctx, cmd, path, text, options.Dir)
	}
	if err != nil {
		_ = os.RemoveAll(options.Dir)
	}
	return space, options, err
}

// commandLine turns the arguments into a shell command. A single argument is used verbatim; several are quoted and
// joined.
func commandLine(cmd *cli.Command) (string, error) {
	words := cmd.Args().Slice()
	if len(words) == 0 {
		return "", cmdutil.Misusef(cmd, "needs CMD, a command to run")
	}
	if len(words) == 1 {
		return words[0], cmdutil.RejectNamePrefix("what "+cmd.FullName()+" takes", words[0])
	}
	return strings.Join(lists.Map(words, placeholder.Quote), " "), nil
}

// checkBuiltIn runs the checks on the generator that --builtin names, in this process.
func checkBuiltIn(ctx context.Context, cmd *cli.Command, space *loop.Space) ([]program.Finding, error) {
	if cmd.NArg() > 0 {
		return nil, usage.Errorf("--builtin takes no CMD, got %q", cmd.Args().First())
	}
	if name := cmd.String("builtin"); name != shapes.GeneratorName {
		return nil, usage.Errorf("there is no built-in generator %q; there is %s", name, shapes.GeneratorName)
	}
	return program.CheckMaker(ctx, builtInAdapter{shapes.Generator{}}, space)
}

// builtInAdapter adapts a Go generator to [program.Maker], the interface through which the checks drive a program.
type builtInAdapter struct{ gpuworker.Generator }

// Make converts a unit from the form of the generator protocol to that of package gpuworker, and generates it.
func (b builtInAdapter) Make(
	ctx context.Context, request program.Unit, emit func(index uint64, members []loop.Member) error,
) error {
	unit, err := sample.ParseUnit(request.ID)
	if err != nil {
		return err
	}
	work := gpuworker.Work{Unit: unit, Space: request.Space, Seed: request.CampaignSeed}
	for _, sample := range request.Samples {
		name := unit.Name(int(sample.Index - unit.First)) // Name takes the position within the unit
		work.Samples = append(work.Samples, gpuworker.Sample{Name: name, Scenario: sample.Scenario, Seed: sample.Seed})
	}
	return b.Generator.Make(ctx, work, emit)
}

// showFindings prints the findings and returns an error if any check failed.
func showFindings(cmd *cli.Command, findings []program.Finding) error {
	err := cmdutil.Show(cmd, findings, func(w io.Writer) { writeFindings(w, findings) })
	if err != nil {
		return err
	}
	if failed := lists.Count(findings, func(f program.Finding) bool { return !f.OK }); failed > 0 {
		return fmt.Errorf("%d of %d checks failed", failed, len(findings))
	}
	return nil
}

// writeFindings prints one line per check, with details and a remedy below failures and warnings.
func writeFindings(w io.Writer, findings []program.Finding) {
	width := 0
	for _, f := range findings {
		width = max(width, len(f.Check))
	}

	writeDetail := func(label, text string) { fmt.Fprintf(w, "      %-9s %s\n", label, humanize.Printable(text)) }
	for _, f := range findings {
		mark := "ok   "
		switch {
		case !f.OK:
			mark = "FAIL "
		case f.Warning:
			mark = "warn "
		}

		got := strings.Split(f.Got, "\n")
		if f.OK && !f.Warning {
			fmt.Fprintf(w, "%s %-*s  %s\n", mark, width, f.Check, humanize.Printable(got[0]))
			continue
		}

		fmt.Fprintf(w, "%s %s\n", mark, f.Check)
		writeDetail("expected", f.Expected)
		writeDetail("got", got[0])
		for _, line := range got[1:] {
			writeDetail("", line)
		}
		if f.Remedy != "" {
			writeDetail("fix", f.Remedy)
		}
	}

	if !program.Complete(findings) {
		fmt.Fprintln(w, "\nThe remaining checks cannot run until this is fixed.")
	}
}
