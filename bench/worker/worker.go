package worker

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
	"hone/bench/testbed"
)

//go:embed painter.py
var painter []byte

// painterBatch is the batch size, in images, of the painter: the generator in painter.py.
const painterBatch = 32

// Command returns the command `worker`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "worker",
		Usage: "measure generators under a worker against themselves without Hone",
		Description: `A server, a worker and the generator run on this machine as they ship. The same function
is then called without Hone, in a process of its own; the two take turns. A rate is that of the
function's calls, from the start of the first to the end of the last, so it shows only the
time lost between calls. All generated samples must reach the dataset.

The part pictures runs a batched PyTorch generator, on an NVIDIA GPU if there is one. Otherwise
each call takes --step, as a GPU might, and leaves the CPUs idle.

The part api runs an async generator, and then also an async gate, each with a concurrency of 64.
They use the package openai against a mock on this machine, which answers after 0.5 to 2 s, and
3 % of the requests with 429.`,
		UsageText: "bench worker --python ./venv/bin/python --turns 10 --output json",
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:  "python",
				Usage: "the `FILE` of a Python that has PyTorch and openai",
				Value: "python3",
			},
			&cli.StringSliceFlag{
				Name:  "part",
				Usage: "pictures or api; repeatable",
				Value: []string{"pictures", "api"},
			},
			&cli.IntFlag{Name: "samples", Usage: "samples per run of the part api", Value: 2000},
			&cli.IntFlag{Name: "turns", Usage: "number of alternating runs", Value: 5},
			&cli.IntFlag{Name: "batches", Usage: "batches of 32 images per run", Value: 20},
			&cli.DurationFlag{
				Name:  "step",
				Usage: "the `TIME` per batch without a GPU, such as 500ms",
				Value: 500 * time.Millisecond,
			},
			&cli.StringFlag{
				Name:        "hone",
				Usage:       "the `FILE` of the product's binary",
				DefaultText: "built from this tree",
			},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "table or json", Value: "table"},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if out := cmd.String("output"); out != "table" && out != "json" {
				return fmt.Errorf("--output %q: table or json", out)
			}
			if cmd.Int("turns") < measure.OrQuick(2, 1) || cmd.Int("batches") < 2 {
				return errors.New(
					"--turns and --batches must be at least 2, for a confidence interval and a gap between calls")
			}

			dir, err := os.MkdirTemp("", "hone-worker-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)

			binary, err := testbed.Build(ctx, cmd.String("hone"), dir)
			if err != nil {
				return err
			}

			var measures []measure.Measure
			for i, part := range cmd.StringSlice("part") {
				s := &workerBench{
					dir:     filepath.Join(dir, fmt.Sprint(i)),
					python:  cmd.String("python"),
					hone:    binary,
					batches: cmd.Int("batches"),
					step:    cmd.Duration("step"),
					samples: cmd.Int("samples"),
				}

				var run func(context.Context, int) ([]measure.Measure, error)
				var packages string
				switch part {
				case "pictures":
					run = s.measureImages
					packages = measure.OrQuick("torch, numpy", "numpy")
				case "api":
					run = s.measureAPI
					packages = "openai"
				default:
					return fmt.Errorf("--part %q: pictures or api", part)
				}

				if err := s.prepare(ctx, packages); err != nil {
					return err
				}
				rows, err := run(ctx, cmd.Int("turns"))
				if err != nil {
					return err
				}
				measures = append(measures, rows...)
			}

			if cmd.String("output") == "json" {
				return measure.WriteLines(os.Stdout, measures)
			}
			measure.WriteTable(os.Stdout, measures)
			return nil
		},
	}
}

// workerBench runs a generator with and without Hone: painter.py, which makes images, or caller.py, which calls an API.
type workerBench struct {
	dir, python, hone string
	// source is the directory of the Python package.
	source  string
	batches int
	step    time.Duration
	samples int
	// environment has further variables for the programs.
	environment []string
}

// prepare checks the Python dependencies and writes the programs and their space.
func (s *workerBench) prepare(ctx context.Context, packages string) (err error) {
	s.source, err = filepath.Abs("python/src")
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, s.python, "-c", "import "+packages).CombinedOutput(); err != nil {
		return fmt.Errorf("bench worker needs %s; name a Python that has them by --python: %w\n%s", packages, err, out)
	}

	space := "name: noise\nfactors:\n  - name: light\n    levels: {low: 0.5, day: 0.5}\ntasks:\n  - name: detect\n"
	return errors.Join(os.Mkdir(s.dir, 0o700), os.WriteFile(filepath.Join(s.dir, "painter.py"), painter, 0o600),
		os.WriteFile(filepath.Join(s.dir, "caller.py"), caller, 0o600),
		os.WriteFile(filepath.Join(s.dir, "space.yaml"), []byte(space), 0o600))
}

// runHone runs a command of the CLI against the benchmark's server.
type runHone func(args ...string) error

// withServerAndWorker calls body while a server with these flags, and a worker with this --generator-cmd, are running.
func (s *workerBench) withServerAndWorker(
	ctx context.Context, generator string, flags []string, body func(context.Context, runHone) error,
) (err error) {
	address, _, err := testbed.FreePorts()
	if err != nil {
		return err
	}

	log, err := os.Create(filepath.Join(s.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()

	// Add the end of the log to an error, because the log is deleted with the directory.
	defer func() {
		if err != nil {
			text, _ := os.ReadFile(log.Name())
			err = fmt.Errorf("%w\n%s", err, text[max(0, len(text)-2000):])
		}
	}()

	server := &testbed.Node{
		Name: "the server",
		URL:  "http://" + address,
		Log:  log,
		Command: slices.Concat([]string{"env", "PYTHONPATH=" + s.source}, s.environment, []string{
			s.hone, "serve", "--data", filepath.Join(s.dir, "data"), "--listen", address,
		}, flags),
	}
	defer (&testbed.Cluster{Nodes: []*testbed.Node{server}}).Stop()

	if err := server.Start(ctx); err != nil {
		return err
	}

	run := func(args ...string) error {
		out, err := s.command(ctx, "hone", s.hone, append(args, "--server", server.URL)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("hone %s: %w\n%s", strings.Join(args, " "), errors.Join(err, context.Cause(ctx)), out)
		}
		return nil
	}
	if err := run("space", "put", filepath.Join(s.dir, "space.yaml")); err != nil {
		return err
	}

	worker := s.command(ctx, "hone", s.hone, "work", "--server", server.URL,
		"--name", "studio", "--data", filepath.Join(s.dir, "shelf"),
		"--generator-cmd", generator)
	worker.Stdout = log
	worker.Stderr = log
	if err := worker.Start(); err != nil {
		return err
	}

	ctx, fail := context.WithCancelCause(ctx) // stop waiting for samples if the worker exits
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		fail(fmt.Errorf("the worker has ended: %w", worker.Wait()))
	}()
	defer func() {
		_ = worker.Process.Signal(os.Interrupt) // it may have exited already
		<-exited
	}()
	return body(ctx, run)
}

// measureImages alternates between the painter under Hone and the bare function.
func (s *workerBench) measureImages(ctx context.Context, turns int) (all []measure.Measure, err error) {
	err = s.withServerAndWorker(ctx, "painter="+s.python+" "+filepath.Join(s.dir, "painter.py"),
		nil, func(ctx context.Context, run runHone) (err error) {
			all, err = s.alternatePainters(ctx, run, turns)
			return err
		})
	return all, err
}

// alternatePainters keeps a painter running without Hone, and has it and the worker's painter take turns at the same
// number of batches.
func (s *workerBench) alternatePainters(ctx context.Context, run runHone, turns int) ([]measure.Measure, error) {
	// The baseline painter reads a number of batches from stdin, and prints a line when it has made them.
	alone := s.command(ctx, "alone", s.python, filepath.Join(s.dir, "painter.py"), "alone")
	alone.Stderr = os.Stderr
	stdin, err := alone.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := alone.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := alone.Start(); err != nil {
		return nil, err
	}
	defer func() {
		stdin.Close()
		_ = alone.Wait()
	}()
	output := bufio.NewReader(stdout)

	var ratios, honeRates, baselineRates, gaps []float64
	for turn := range turns + 1 {
		if err := run("make", "--space", "noise", "--generator", "painter",
			"--yes", "--to", filepath.Join(s.dir, fmt.Sprint("made", turn)),
			"--seed", fmt.Sprint(turn), "-n", fmt.Sprint(s.batches*painterBatch)); err != nil {
			return nil, err
		}

		if _, err := fmt.Fprintln(stdin, s.batches); err != nil {
			return nil, err
		}
		if _, err := output.ReadString('\n'); err != nil {
			return nil, fmt.Errorf("the painter has ended: %w", err)
		}

		honeRate, gap, err := s.calls("hone")
		if err != nil {
			return nil, err
		}
		baselineRate, _, err := s.calls("alone")
		if err != nil {
			return nil, err
		}
		if turn == 0 {
			continue // warm-up
		}

		ratios = append(ratios, honeRate/baselineRate)
		honeRates = append(honeRates, honeRate)
		baselineRates = append(baselineRates, baselineRate)
		gaps = append(gaps, gap.Seconds()*1000)
	}

	ratio, lower, upper := measure.Interval(ratios)
	images := measure.Measure{
		Name:  "worker/pictures",
		Value: stat.Mean(honeRates, nil),
		Unit:  "a second",
		Note:  "the baseline is the same function, called without Hone in turn",
	}.Against(stat.Mean(baselineRates, nil)).Within(lower, upper)

	// Report the mean of the turns' ratios, which the interval belongs to, instead of the ratio of the means.
	images.Ratio = &ratio
	return []measure.Measure{
		images.WithGoal(ratio >= .98, "at least 98 %%"),
		{
			Name:  "worker/between",
			Value: stat.Mean(gaps, nil),
			Unit:  "ms",
			Note:  "mean time between two calls of the function, in which the GPU is idle",
		},
	}, nil
}

// command returns a command whose painter logs its calls to the file logName.calls.
func (s *workerBench) command(ctx context.Context, logName, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, program, args...)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.Env = append(os.Environ(), "PAINTER_CALLS="+filepath.Join(s.dir, logName+".calls"),
		fmt.Sprintf("PAINTER_STEP=%g", s.step.Seconds()), "PYTHONPATH="+s.source)
	c.Env = append(c.Env, s.environment...)
	return c
}

// calls reads and deletes a call log. It returns the images per second and the mean idle time between calls.
func (s *workerBench) calls(logName string) (rate float64, between time.Duration, err error) {
	name := filepath.Join(s.dir, logName+".calls")
	file, err := os.Open(name)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()

	// Each line has the start and the end of a call, in seconds, and its number of images.
	var first, last, busy float64
	images := 0
	calls := 0
	for {
		var began, ended float64
		var count int
		if _, err := fmt.Fscan(file, &began, &ended, &count); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return 0, 0, fmt.Errorf("%s: %w", name, err)
		}

		if calls == 0 {
			first = began
		}
		last = ended
		busy = busy + ended - began
		images += count
		calls++
	}

	if want := s.batches * painterBatch; images != want || calls < 2 {
		return 0, 0, fmt.Errorf("%s: %d images were generated in %d calls, not %d", logName, images, calls, want)
	}
	idle := (last - first - busy) / float64(calls-1)
	return float64(images) / (last - first), time.Duration(idle * float64(time.Second)), os.Remove(name)
}
