package accept

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// Command returns the command `accept`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "accept",
		Usage: "run the whole demo on fresh seeds, and check the acceptance criteria",
		Description: "Each seed is one run of `hone demo`, and one line in --to. Seeds that are already in the file are\n" +
			"skipped, so an interrupted run resumes.",
		UsageText: "bench accept --first 10 --seeds 10",
		Flags: []cli.Flag{
			&cli.Uint64Flag{Name: "first", Usage: "the first seed", Value: 10},
			&cli.IntFlag{Name: "seeds", Usage: "number of seeds per world", Value: 10},
			&cli.StringFlag{Name: "to", Usage: "`FILE` of results, a JSON line each", Value: "bench/accept.jsonl"},
			&cli.StringFlag{
				Name:        "hone",
				Usage:       "the `FILE` of the product's binary",
				DefaultText: "built from this tree",
			},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.Int("seeds") < measure.OrQuick(2, 1) {
				return errors.New("--seeds must be at least 2 for a confidence interval")
			}
			if measure.Quick && !cmd.IsSet("to") {
				return errors.New("--quick needs a file of its own in --to: a full run would resume from its results")
			}

			a := &acceptance{
				first:       cmd.Uint64("first"),
				seeds:       cmd.Int("seeds"),
				resultsPath: cmd.String("to"),
				hone:        cmd.String("hone"),
			}
			return a.run(ctx)
		},
	}
}

// acceptance runs the demo over a range of seeds.
type acceptance struct {
	first       uint64
	seeds       int
	resultsPath string
	hone        string
}

// demoResult is one line of the results file: the demo's output, with its world and seed.
type demoResult struct {
	World string `json:"world"`
	Seed  uint64 `json:"seed"`
	// PeakMiB is the peak resident memory of the demo's process.
	PeakMiB float64 `json:"peak_mib"`
	Samples struct {
		QuotaExact bool `json:"quota_exact"`
	} `json:"samples"`
	Loop    demoArm `json:"loop"`
	Uniform demoArm `json:"uniform"`
	Elapsed float64 `json:"elapsed_seconds"`
}

// demoArm is the result of one of the demo's two campaigns: Hone's loop, or uniform sampling. Noise is the share of the
// samples that were spent on the unlearnable slice. ToWorst35 counts the samples until the worst slice reached 35 %.
type demoArm struct {
	Worst     float64 `json:"worst_slice_accuracy"`
	Mean      float64 `json:"mean_accuracy"`
	Noise     float64 `json:"noise_slice_share"`
	ToWorst35 *int    `json:"samples_to_worst_035"`
}

// The worlds that are run: one with planted slices, in which the model is bound to fail, and one without any.
const (
	planted = "planted"
	null    = "null"
)

func (a *acceptance) run(ctx context.Context) error {
	results, err := a.read()
	if err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "hone-accept-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	binary, err := testbed.Build(ctx, a.hone, dir)
	if err != nil {
		return err
	}

	for seed := a.first; seed < a.first+uint64(a.seeds); seed++ {
		for _, world := range []string{planted, null} {
			if findResult(results, world, seed) != nil {
				continue
			}

			result, err := runDemo(ctx, binary, filepath.Join(dir, "data"), world, seed)
			if err != nil {
				return fmt.Errorf("seed %d, world %s: %w", seed, world, err)
			}
			if err := a.append(result); err != nil {
				return err
			}

			fmt.Fprintf(os.Stderr,
				"seed %d, world %s: worst %.3f against %.3f, mean %.3f against %.3f, %.0f s, %.0f MiB\n",
				seed, world, result.Loop.Worst, result.Uniform.Worst, result.Loop.Mean,
				result.Uniform.Mean, result.Elapsed, result.PeakMiB)
			results = append(results, result)
		}
	}

	return a.checkCriteria(os.Stdout, results)
}

// runDemo runs one demo and reads the last line that it prints.
func runDemo(ctx context.Context, binary, data, world string, seed uint64) (demoResult, error) {
	result := demoResult{World: world, Seed: seed}
	defer os.RemoveAll(data)

	command := exec.CommandContext(ctx, binary, "demo", "--output", "json", "--world", world,
		"--seed", fmt.Sprint(seed), "--data", data, fmt.Sprint("--quick=", measure.Quick))
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) }
	out, err := command.Output()
	if err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			return result, fmt.Errorf("hone demo: %w\n%s", err, exit.Stderr)
		}
		return result, fmt.Errorf("hone demo: %w", err)
	}

	if err := json.Unmarshal(out, &result); err != nil {
		return result, fmt.Errorf("hone demo printed no result: %w", err)
	}
	result.PeakMiB = measure.PeakMiB(command.ProcessState)
	return result, nil
}

func findResult(results []demoResult, world string, seed uint64) *demoResult {
	for i := range results {
		if results[i].World == world && results[i].Seed == seed {
			return &results[i]
		}
	}
	return nil
}

func (a *acceptance) read() ([]demoResult, error) {
	file, err := os.Open(a.resultsPath)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()

	var results []demoResult
	for scanner := bufio.NewScanner(file); scanner.Scan(); {
		var result demoResult
		if err := json.Unmarshal(scanner.Bytes(), &result); err != nil {
			return nil, fmt.Errorf("%s: line %d is not a result: %w", a.resultsPath, len(results)+1, err)
		}
		results = append(results, result)
	}
	return results, nil
}

func (a *acceptance) append(result demoResult) error {
	file, err := os.OpenFile(a.resultsPath, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(result), file.Close())
}

// checkCriteria prints each acceptance criterion with its figure, and returns an error if any fails.
func (a *acceptance) checkCriteria(w io.Writer, results []demoResult) error {
	// Compare the two campaigns seed by seed. Losses are in percentage points of mean accuracy.
	var worstSliceRatios, losses, nullLosses []float64
	maxNoiseShare := 0.0
	quotasExact := true
	maxSeconds := 0.0
	maxMiB := 0.0
	for seed := a.first; seed < a.first+uint64(a.seeds); seed++ {
		plantedRun := findResult(results, planted, seed)
		nullRun := findResult(results, null, seed)
		// The floor of 1e-3 keeps the ratio finite if uniform's accuracy is 0.
		worstSliceRatios = append(worstSliceRatios, plantedRun.Loop.Worst/math.Max(plantedRun.Uniform.Worst, 1e-3))
		losses = append(losses, 100*(plantedRun.Uniform.Mean-plantedRun.Loop.Mean))
		nullLosses = append(nullLosses, 100*(nullRun.Uniform.Mean-nullRun.Loop.Mean))
		maxNoiseShare = math.Max(maxNoiseShare, plantedRun.Loop.Noise)
		quotasExact = quotasExact && plantedRun.Samples.QuotaExact && nullRun.Samples.QuotaExact
		maxSeconds = max(maxSeconds, plantedRun.Elapsed, nullRun.Elapsed)
		maxMiB = max(maxMiB, plantedRun.PeakMiB, nullRun.PeakMiB)
	}

	mean, lower, upper := measure.Interval(worstSliceRatios)
	loss, _, _ := measure.Interval(losses)
	nullLoss, _, _ := measure.Interval(nullLosses)

	allPassed := true
	report := func(ok bool, format string, args ...any) {
		verdict := "ok  "
		if !ok {
			verdict = "MISS"
			allPassed = false
		}
		fmt.Fprintf(w, "%s  %s\n", verdict, fmt.Sprintf(format, args...))
	}

	report(mean >= 2 && lower >= 1.5,
		"worst slice, loop over uniform, paired over %d seeds: %.2f [%.2f, %.2f] (mean >= 2, lower >= 1.5)",
		a.seeds, mean, lower, upper)
	report(loss <= 2, "mean accuracy lost: %.2f points (<= 2)", loss)
	report(maxNoiseShare <= 4*noiseTarget, "most spent on the unlearnable slice: %.1f %% (<= 4 x %.2f %%)",
		100*maxNoiseShare, 100*noiseTarget)
	report(nullLoss <= 1, "mean accuracy lost where nothing is planted: %.2f points (<= 1)", nullLoss)
	report(quotasExact, "every quota exact in every run")
	report(maxSeconds <= 180, "longest run: %.0f s (<= 180)", maxSeconds)
	report(maxMiB <= 1536, "most memory: %.0f MiB (<= 1536)", maxMiB)

	if !allPassed && !measure.Quick { // the criteria are those of the full demo
		return errors.New("an acceptance criterion failed")
	}
	return nil
}

// noiseTarget is the unlearnable slice's mass in deployment.
const noiseTarget = .0255
