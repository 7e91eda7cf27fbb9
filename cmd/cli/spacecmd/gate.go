package spacecmd

import (
	"context"
	"fmt"
	"os"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/flags"
	"hone/coordinator/gate"
	"hone/examples/shapes"
	"hone/gpuworker/program"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// GateCommand returns `hone gate`, with work as its last subcommand.
func GateCommand(work *cli.Command) *cli.Command {
	return &cli.Command{
		Name:     "gate",
		Usage:    "list, test and run gates (quality checks on samples)",
		Commands: []*cli.Command{gateListCommand(), gateTestCommand(), gateCheckCommand(), work},
	}
}

func gateCheckCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "check that a gate program follows the protocol",
		ArgsUsage: "CMD ...",
		Description: `Runs the program on a few samples and reports whether it follows the protocol (see
docs/generators.md; hone schema gate prints the message schema). The samples are images from the
built-in generator, or come from --generator-cmd. Exits with 1 if a check fails. hone gate test
shows what a gate does to your samples.

Flags after CMD are parsed by hone, unless CMD is a single quoted argument or follows --.

Examples:
   hone gate check "python3 gate.py"
   hone gate check --space space.yaml --generator-cmd "python3 generator.py" "python3 gate.py"`,
		Flags: append(checkFlags(),
			flags.String("generator-cmd", "use samples from the generator `\"CMD ...\"`")),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			useShapes := !cmd.IsSet("generator-cmd") // the built-in generator needs its own space
			space, options, err := checkOptions(ctx, cmd, useShapes)
			if err != nil {
				return err
			}
			defer os.RemoveAll(options.Dir)

			options.Command, err = commandLine(cmd)
			if err != nil {
				return err
			}
			samples, err := testSamples(ctx, cmd, options, space)
			if err != nil {
				return err
			}

			findings, err := program.CheckGate(ctx, options, samples)
			if err != nil {
				return err
			}
			return showFindings(cmd, findings)
		},
	}
}

func builtInGates() string {
	return humanize.List(lists.Map(gate.BuiltIn(), gate.Gate.Name))
}

// testSamples generates samples for checking a gate.
func testSamples(
	ctx context.Context, cmd *cli.Command, options program.Options, space *loop.Space,
) (samples []program.TestSample, err error) {
	var generator program.Maker = builtInAdapter{shapes.Generator{}}
	if cmd.IsSet("generator-cmd") {
		options.Command = cmd.String("generator-cmd")
		opened, err := program.OpenGenerator(ctx, options)
		if err != nil {
			return nil, err
		}
		defer cleanup.Join(&err, opened.Close)
		generator = opened
	}

	samples, err = program.Specimens(ctx, generator, space)
	if err != nil && cmd.IsSet("space") && !cmd.IsSet("generator-cmd") {
		err = fmt.Errorf("%w; --generator-cmd CMD names a generator for this space", err)
	}
	return samples, err
}
