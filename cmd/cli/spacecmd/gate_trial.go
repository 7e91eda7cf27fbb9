package spacecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/gatetrial"
	"hone/cmd/cli/worker"
	"hone/coordinator/gate"
	"hone/gpuworker/program"
	"hone/internal/cleanup"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server"
)

func gateTestCommand() *cli.Command {
	return &cli.Command{
		Name:      "test",
		Usage:     "show the scores, thresholds and judgements of gates on existing samples, without a campaign",
		ArgsUsage: "DATASET|PATH",
		Description: `Runs gates on this machine, and stores nothing. The samples are a dataset version, a folder or table as
for hone import, or a few from --generator-cmd. Every gate judges every sample. Thresholds are those
that a campaign with the same gates would start with; references are datasets on the server.

--threshold and --minimum show what another threshold would change. The other checks of a calibrated
gate still apply. For a gate program, the threshold replaces the program's judgement.

Exits with 1 if a gate rejects every sample.

Examples:
   hone gate test loop@3 --gates 'format,{artifacts: {reference: real}}' --threshold artifacts.noise=2.5
   hone gate test ./renders --gate-cmd sharp="python3 sharp.py" --minimum sharp.sharpness=0.1
   hone gate test --gates format,blank --space space.yaml --generator-cmd "python3 generator.py"`,
		Flags: []cli.Flag{
			flags.OptionalString("gates", "the `GATES` to run, "+cmdutil.GatesUsage, "those of --gate-cmd"),
			cmdutil.GateCommandFlag(),
			cmdutil.FalseRejectionsFlag("0.001"),
			flags.Strings("threshold", "show the effect of rejecting scores above X: `GATE.SCORE=X`, repeatable"),
			flags.Strings("minimum", "show the effect of rejecting scores below X: `GATE.SCORE=X`, repeatable"),
			flags.String("space", "the `SPACE` of a folder's or generator's samples: a file, or a name on the server"),
			flags.String("generator-cmd", "use samples from the generator `\"CMD ...\"`"),
			&cli.Int64Flag{
				Name:  "limit",
				Value: 10_000,
				Usage: "judge a random subset of about `N` samples; 0 for all",
			},
			flags.String("scores", "write each sample's scores and reasons to the CSV `FILE`"),
			worker.StartTimeoutFlag(), worker.PassEnvFlag(),
			flags.Duration("gate-timeout", time.Minute, "the `TIME` limit for a program's response, such as 90s"),
			flags.Bool("verbose", "show what programs write to standard error"),
		},
		Action: testGates,
	}
}

// testGates opens the samples and the gates, runs every gate on every sample, and prints the report.
func testGates(ctx context.Context, cmd *cli.Command) (err error) {
	names, setups, rules, err := trialFlags(cmd)
	if err != nil {
		return err
	}

	options := program.Options{
		Name:         "test",
		Logger:       worker.Logger(cmd),
		Credentials:  worker.Credentials(cmd),
		StartTimeout: cmd.Duration("start-timeout"),
		UnitTimeout:  cmd.Duration("gate-timeout"),
	}
	options.Dir, err = os.MkdirTemp("", "hone-gate-test-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(options.Dir)) }()

	source, err := openTrialSource(ctx, cmd, options)
	if err != nil {
		return err
	}
	defer source.close()

	// Start the gate programs, and load the selected gates through a stage, as a server does for a campaign.
	gates, stop, err := server.OpenGates(ctx, cmd.StringSlice("gate-cmd"), options)
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, stop)

	stage := gate.New(gate.Options{Gates: gates, References: gate.ServerReferences{Client: cmdutil.NewClient(cmd)}})
	defer stage.Close()

	loaded, err := loadGates(ctx, cmd, stage, source, names, setups)
	if err != nil {
		return err
	}

	bar := cmdutil.NewLazyProgressBar(cmd.ErrWriter, "samples judged", source.expected)
	trial, err := gatetrial.Run(ctx, loaded.Gates, source.examples, runtime.GOMAXPROCS(0), bar.Set)
	bar.Close()
	if err != nil {
		return err
	}

	if path := cmd.String("scores"); path != "" {
		if err := writeScores(path, trial); err != nil {
			return err
		}
	}

	// The rules of --threshold and --minimum apply to the recorded scores, so they affect only the report.
	report, err := trial.Report(rules)
	if err != nil {
		return usage.Errorf("%v", err)
	}
	if report.Samples == 0 {
		return errors.New("there are no samples to judge")
	}
	if err := cmdutil.Show(cmd, report, report.Write); err != nil {
		return err
	}

	for _, g := range report.Gates {
		if g.Rejected == report.Samples {
			return fmt.Errorf("gate %s rejects every sample", g.Gate)
		}
	}
	return nil
}

// trialFlags parses the flags that need no I/O. It returns the names of the gates to run, their parameters (setups),
// and the rules of --threshold and --minimum.
func trialFlags(cmd *cli.Command) (names []string, setups loop.GateSetups, rules []gatetrial.Rule, err error) {
	names, setups, err = spec.ParseGates(cmd.String("gates"))
	if err != nil {
		return nil, nil, nil, usage.Errorf("--%v", err) // the error starts with its field, gates
	}

	// Without --gates, all gate programs run.
	for _, value := range cmd.StringSlice("gate-cmd") {
		name, _, err := usage.NamedCommand("gate-cmd", value)
		if err != nil {
			return nil, nil, nil, err
		}
		if !cmd.IsSet("gates") {
			names = append(names, name)
		}
	}

	for _, flag := range []string{"threshold", "minimum"} {
		for _, text := range cmd.StringSlice(flag) {
			rule, err := gatetrial.ParseRule(text, flag == "minimum")
			if err != nil {
				return nil, nil, nil, usage.Errorf("--%s: %v", flag, err)
			}
			rules = append(rules, rule)
		}
	}

	switch {
	case len(names) == 0:
		err = cmdutil.Misusef(cmd, "needs --gates or --gate-cmd")
	case cmd.Int64("limit") < 0 || cmd.Duration("start-timeout") <= 0 || cmd.Duration("gate-timeout") <= 0:
		err = usage.Errorf("--limit must not be negative, and --start-timeout and --gate-timeout must be more than 0s")
	}
	return names, setups, rules, err
}

// loadGates validates the parameters as the server does, and loads the references.
func loadGates(
	ctx context.Context, cmd *cli.Command,
	stage *gate.Stage, source *trialSource, names []string, setups loop.GateSetups,
) (loaded *gate.Loaded, err error) {
	if err = stage.CheckGates(names); err != nil {
		fieldErr, _ := invalid.As(err)
		return nil, usage.Errorf("--gates: %s (the built-in gates are %s; --gate-cmd adds a program)",
			fieldErr.Problem, builtInGates())
	}

	// A reference is a dataset that a gate compares samples with. Pin resolves each to an exact version.
	findReference := func(name string, version int) (loop.Reference, error) {
		reference, err := findDataset(ctx, cmd, name, version)
		if err == nil && reference == source.dataset {
			cmdutil.Notef(cmd,
				"Warning: %s is also a reference, so fewer of its samples are rejected than of new ones.", reference)
		}
		return reference, err
	}
	setups, err = stage.Pin(ctx, source.space, names, setups, findReference)
	if err != nil {
		return nil, err
	}

	gating := &loop.Gating{
		Setups:          setups,
		FalseRejections: cmp.Or(cmd.Float("false-rejections"), loop.DefaultFalseRejections),

		FastFingerprints: true, // as in a new campaign
	}
	err = cmdutil.WithElapsed(ctx, cmd, "loading the gates", func(ctx context.Context) error {
		loaded, err = stage.Load(ctx, source.space, names, gating)
		return err
	})
	return loaded, err
}

func writeScores(path string, trial *gatetrial.Trial) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(trial.WriteCSV(f), f.Close())
}
