package spacecmd

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/examples/shapes"
	"hone/gate"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/program"
	"hone/spec/usage"
)

// GateCommand returns `hone gate`, with work as its last subcommand.
func GateCommand(work *cli.Command) *cli.Command {
	return &cli.Command{
		Name:        "gate",
		Usage:       "list, test and run gates (quality checks on samples)",
		Subcommands: []*cli.Command{gateListCommand(), gateTestCommand(), gateCheckCommand(), work},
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
			flags.String("builtin", "check the built-in gate `NAME` (deprecated: use hone gate test)"),
			flags.String("generator-cmd", "use samples from the generator `\"CMD ...\"`")),
		Action: func(c *cli.Context) error {
			useShapes := !c.IsSet("generator-cmd") // the built-in generator needs its own space
			space, options, err := checkOptions(c, useShapes)
			if err != nil {
				return err
			}
			defer os.RemoveAll(options.Dir)

			isBuiltIn := c.IsSet("builtin")
			switch {
			case !isBuiltIn:
				options.Command, err = commandLine(c)
				if err != nil {
					return err
				}
			case c.NArg() > 0:
				return usage.Errorf("--builtin takes no CMD, got %q", c.Args().First())
			default:
				cmdutil.Notef(c, "--builtin is deprecated: use hone gate test --gates NAME --generator-cmd CMD")
			}

			samples, err := testSamples(c, options, space)
			if err != nil {
				return err
			}

			var findings []program.Finding
			if isBuiltIn {
				findings, err = checkBuiltInGate(c.Context, c.String("builtin"), samples)
			} else {
				findings, err = program.CheckGate(c.Context, options, samples)
			}
			if err != nil {
				return err
			}
			return showFindings(c, findings)
		},
	}
}

func builtInGates() string {
	return humanize.List(lists.Map(gate.BuiltIn(), gate.Gate.Name))
}

// checkBuiltInGate reports the files that a built-in gate requires and its verdicts on the samples.
func checkBuiltInGate(ctx context.Context, name string, samples []program.TestSample) ([]program.Finding, error) {
	g, ok := lists.First(gate.BuiltIn(), func(g gate.Gate) bool { return g.Name() == name })
	if !ok {
		return nil, usage.Errorf("there is no built-in gate %q; there are %s", name, builtInGates())
	}

	needs := "no particular file"
	if requirer, ok := g.(interface{ Members() []string }); ok {
		needs = humanize.List(requirer.Members())
	}

	// Load the gate through a stage, the component that runs a campaign's gates. That applies its default parameters.
	if len(samples) > 0 {
		stage := gate.New(gate.Options{Gates: []gate.Gate{g}})
		loaded, err := stage.Load(ctx, samples[0].Space, []string{name}, nil)
		stage.Close()
		if err != nil {
			return nil, err
		}
		g = loaded.Gates[0]
	}

	accepted := 0
	firstRejection := ""
	start := time.Now()
	for _, sample := range samples {
		ok, reason, _, err := g.Judge(ctx, &gate.Sample{
			Space:    sample.Space,
			Name:     loop.Name{Index: sample.Index},
			Scenario: sample.Scenario,
			Members:  sample.Members,
		})

		switch {
		case err != nil:
			return nil, err
		case ok:
			accepted++
		case firstRejection == "":
			firstRejection = reason
		}
	}

	acceptance := program.Finding{
		Check:    "accepts valid samples",
		OK:       accepted > 0,
		Expected: "that some samples pass",
		Got:      fmt.Sprintf("%d of %d samples accepted", accepted, len(samples)),
	}
	if !acceptance.OK {
		acceptance.Got += "; the first for: " + firstRejection
		acceptance.Remedy = fmt.Sprintf(
			"have the generator produce %s for every sample, or leave %s out of the campaign's gates", needs, name)
	}

	rate := float64(len(samples)) / time.Since(start).Seconds()
	return []program.Finding{
		{Check: "demands", OK: true, Expected: "for information", Got: needs + " in every sample"},
		acceptance,
		{Check: "speed", OK: true, Expected: "for information", Got: fmt.Sprintf("%.0f samples/s", rate)},
	}, nil
}

// testSamples generates samples for checking a gate.
func testSamples(c *cli.Context, options program.Options, space *loop.Space) (samples []program.TestSample, err error) {
	var generator program.Maker = builtInAdapter{shapes.Generator{}}
	if c.IsSet("generator-cmd") {
		options.Command = c.String("generator-cmd")
		opened, err := program.OpenGenerator(c.Context, options)
		if err != nil {
			return nil, err
		}
		defer cleanup.Join(&err, opened.Close)
		generator = opened
	}

	samples, err = program.Specimens(c.Context, generator, space)
	if err != nil && c.IsSet("space") && !c.IsSet("generator-cmd") {
		err = fmt.Errorf("%w; --generator-cmd CMD names a generator for this space", err)
	}
	return samples, err
}
