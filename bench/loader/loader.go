package loader

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/urfave/cli/v3"
	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// loader is the script that reads. It is called in three ways:
//
//	loader.py DATASET FOLDER TURNS WORKERS            reads from the server, and the tars in FOLDER
//	loader.py bucket[-...] FOLDER URL SEED            reads from a bucket, once
//	loader.py generate                                serves the generator of the bucket's samples
//
//go:embed loader.py
var loader []byte

// bucketCases are the ways in which loader.py reads from a bucket.
var bucketCases = []string{"bucket", "bucket-batches", "bucket-small-batches", "bucket-random-batches"}

// Command returns the command `loader`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "loader",
		Usage: "measure data loader throughput, compared with webdataset on tar files",
		Description: `A server and a worker make samples of 16 x 16 pixels, which are exported as well: so small that
nothing but reading takes time. Then both are read in turn, whole epochs in a random order. samples
are bytes, in one process; batches are images as tensors, by a DataLoader's processes. Hone's come
over HTTP and are hashed; webdataset's come from the page cache and are not.

With --bucket, the samples have 400 KB, and both the lake and the tars are in a local S3 bucket that
delays each download by 30 ms. One process reads the bytes: by iterating (bucket), and as a
DataLoader's worker does: in batches of 64 and of 8 from a shuffled dataset (-batches, -small-batches),
and of 64 random places, as with shuffle=True (-random-batches). The server's cache is emptied before
each epoch. Hone's CPU time includes the server's.

With --export, nothing is loaded. Samples of 400 KB are exported as tars, in turn with one core and
with two, which the client and the server share.`,
		UsageText: "bench loader --python ./venv/bin/python --turns 10 --output json",
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:  "python",
				Usage: "the `FILE` of a Python that has PyTorch, webdataset and Pillow",
				Value: "python3",
			},
			&cli.BoolFlag{Name: "bucket", Usage: "read large samples from a bucket; needs curl"},
			&cli.BoolFlag{Name: "export", Usage: "compare an export's time with two cores and with one; needs taskset"},
			&cli.IntFlag{Name: "turns", Usage: "number of alternating runs", Value: 5},
			&cli.IntFlag{
				Name:        "samples",
				Usage:       "number of samples",
				Value:       20_000,
				DefaultText: "20000, or 2000 with --bucket or --export",
			},
			&cli.IntFlag{Name: "workers", Usage: "processes of a DataLoader", Value: 2},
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
			if cmd.Int("turns") < measure.OrQuick(2, 1) || cmd.Int("samples") < 1 || cmd.Int("workers") < 0 {
				return errors.New(
					"--turns must be at least 2 for a confidence interval, --samples at least 1 and --workers at least 0")
			}

			packages := "webdataset, PIL"
			hasLargeSamples := cmd.Bool("bucket") || cmd.Bool("export")
			if !hasLargeSamples {
				packages = measure.OrQuick("torch, "+packages, packages)
			}

			checkImports := exec.CommandContext(ctx, cmd.String("python"), "-c", "import "+packages)
			if out, err := checkImports.CombinedOutput(); err != nil {
				return fmt.Errorf("bench loader needs %s; name a Python that has them by --python: %w\n%s",
					packages, err, out)
			}

			dir, err := os.MkdirTemp("", "hone-loader-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)

			binary, err := testbed.Build(ctx, cmd.String("hone"), dir)
			if err != nil {
				return err
			}

			l := &loaderBench{
				dir:    dir,
				python: cmd.String("python"),
				hone:   binary,
				bucket: cmd.Bool("bucket"),
				export: cmd.Bool("export"),
			}
			samples := cmd.Int("samples")
			if hasLargeSamples && !cmd.IsSet("samples") {
				samples = 2000
			}

			measures, err := l.run(ctx, samples, cmd.Int("turns"), cmd.Int("workers"))
			if err != nil {
				return err
			}

			if cmd.String("output") == "json" {
				return measure.WriteLines(os.Stdout, measures)
			}
			measure.WriteTable(os.Stdout, measures)
			return nil
		},
	}
}

// loaderBench generates a dataset and reads it with both loaders.
type loaderBench struct {
	dir, python, hone string
	bucket, export    bool

	// run sets these.
	server     *testbed.Node
	script     string // the path of loader.py
	shards     string // the folder of the exported tars
	pythonPath string // PYTHONPATH=...
}

// loaderRun is one output line of loader.py, such as ["samples", 1200, 900].
type loaderRun struct {
	name                   string
	honeRate, baselineRate float64 // samples a second
	honeCPU, baselineCPU   float64 // seconds; only for a bucket
}

func (t *loaderRun) UnmarshalJSON(line []byte) error {
	return json.Unmarshal(line, &[]any{&t.name, &t.honeRate, &t.baselineRate, &t.honeCPU, &t.baselineCPU})
}

// run starts a server, has a worker generate a dataset, exports it as tar files (shards), and measures. workers is the
// number of a DataLoader's processes.
func (l *loaderBench) run(ctx context.Context, samples, turns, workers int) (_ []measure.Measure, err error) {
	address, _, err := testbed.FreePorts()
	if err != nil {
		return nil, err
	}
	log, err := os.Create(filepath.Join(l.dir, "log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()

	l.server = &testbed.Node{
		Name:    "the server",
		URL:     "http://" + address,
		Log:     log,
		Command: []string{l.hone, "serve", "--data", filepath.Join(l.dir, "data"), "--listen", address},
	}
	l.script = filepath.Join(l.dir, "loader.py")
	if err := os.WriteFile(l.script, loader, 0o600); err != nil {
		return nil, err
	}

	// With --bucket, the lake is in S3. Then, and with --export, loader.py generates the samples, which are large.
	var bucketURL string
	generator := "shapes"
	l.shards = filepath.Join(l.dir, "s3", "hone", "shards")
	work := []string{"work", "--server", l.server.URL, "--data", filepath.Join(l.dir, "shelf")}
	if l.bucket {
		var stop func()
		bucketURL, stop, err = startBucket(ctx, filepath.Join(l.dir, "s3"), log)
		if err != nil {
			return nil, err
		}
		defer stop()
		l.server.Command = append(l.server.Command, "--lake", "s3://hone/lake", "--no-direct-uploads")
	}
	if l.bucket || l.export {
		generator = "noise"
		work = append(work, "--generator-cmd", fmt.Sprintf("noise=%s %s generate", l.python, l.script))
	}

	defer (&testbed.Cluster{Nodes: []*testbed.Node{l.server}}).Stop()
	if err := l.server.Start(ctx); err != nil {
		return nil, err
	}

	source, err := filepath.Abs("python/src")
	if err != nil {
		return nil, err
	}
	l.pythonPath = "PYTHONPATH=" + source
	if err := l.generateAndExport(ctx, log, work, generator, samples); err != nil {
		return nil, err
	}

	if l.export {
		return l.compareExports(ctx, turns)
	}
	runs, err := l.read(ctx, bucketURL, turns, workers)
	return compareLoaders(runs), err
}

// read runs loader.py on both forms of the dataset. In each turn both loaders read once.
func (l *loaderBench) read(ctx context.Context, bucketURL string, turns, workers int) ([]loaderRun, error) {
	if l.bucket {
		return l.readFromBucket(ctx, bucketURL, turns)
	}
	out, err := l.runClient(ctx, l.python, l.script, "made@1", l.shards, strconv.Itoa(turns), strconv.Itoa(workers))
	if err != nil {
		return nil, err
	}
	return parseLoaderRuns(out)
}

// runClient runs a client of the server, and returns its standard output.
func (l *loaderBench) runClient(ctx context.Context, program string, args ...string) ([]byte, error) {
	c := exec.CommandContext(ctx, program, args...)
	c.Env = append(os.Environ(), "HONE_SERVER="+l.server.URL, l.pythonPath)
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", filepath.Base(program), args[0], err, stderr.Bytes())
	}
	return out, err
}

// generateAndExport has a worker generate the dataset made@1, and exports it to l.shards.
func (l *loaderBench) generateAndExport(
	ctx context.Context, log *os.File, workerArgs []string, generator string, samples int,
) error {
	if _, err := l.runClient(ctx, l.hone, "space", "put", "examples/shapes/space.yaml"); err != nil {
		return err
	}
	worker := exec.CommandContext(ctx, l.hone, workerArgs...)
	worker.Env = append(os.Environ(), l.pythonPath)
	worker.Stdout = log
	worker.Stderr = log
	if err := worker.Start(); err != nil {
		return err
	}
	_, err := l.runClient(ctx, l.hone, "make", "--space", "shapes", "--generator", generator,
		"--name", "made", "-n", strconv.Itoa(samples), "--yes", "--to", l.shards)
	_ = worker.Process.Signal(os.Interrupt) // free the CPUs for the readers
	_ = worker.Wait()
	return err
}

// readFromBucket calls loader.py for each case of each turn, because each needs a cold server.
func (l *loaderBench) readFromBucket(ctx context.Context, bucketURL string, turns int) (runs []loaderRun, err error) {
	for seed, name := range slices.Repeat(bucketCases, turns) {
		if err := restartCold(ctx, l.server, filepath.Join(l.dir, "data")); err != nil {
			return nil, err
		}
		before, err := l.server.Usage()
		if err != nil {
			return nil, err
		}

		line, err := l.runClient(ctx, l.python, l.script, name, l.shards, bucketURL+"/shards", strconv.Itoa(seed))
		if err != nil {
			return nil, err
		}
		var run loaderRun
		if err := json.Unmarshal(line, &run); err != nil {
			return nil, fmt.Errorf("loader.py printed %q: %w", line, err)
		}

		after, err := l.server.Usage()
		if err != nil {
			return nil, err
		}
		run.honeCPU += (after.CPU - before.CPU).Seconds()
		runs = append(runs, run)
	}
	return runs, nil
}

func parseLoaderRuns(out []byte) ([]loaderRun, error) {
	var results []loaderRun
	for lines := bufio.NewScanner(bytes.NewReader(out)); lines.Scan(); {
		var t loaderRun
		if err := json.Unmarshal(lines.Bytes(), &t); err != nil {
			return nil, fmt.Errorf("loader.py printed %q: %w", lines.Bytes(), err)
		}
		results = append(results, t)
	}
	return results, nil
}

// compareLoaders returns a measure for each case that ran, paired by run.
func compareLoaders(runs []loaderRun) (out []measure.Measure) {
	for _, name := range append([]string{"samples", "batches"}, bucketCases...) {
		var honeRates, baselineRates, ratios, honeCPU, baselineCPU []float64
		for _, run := range runs {
			if run.name == name {
				honeRates = append(honeRates, run.honeRate)
				baselineRates = append(baselineRates, run.baselineRate)
				ratios = append(ratios, run.honeRate/run.baselineRate)
				honeCPU = append(honeCPU, run.honeCPU)
				baselineCPU = append(baselineCPU, run.baselineCPU)
			}
		}

		if ratios == nil { // batches need PyTorch, which --quick does not require
			continue
		}

		ratio, lower, upper := measure.Interval(ratios)
		// The interval is that of the ratio to the baseline, not of the value.
		m := measure.Measure{
			Name:  "loader/" + name,
			Value: stat.Mean(honeRates, nil),
			Unit:  "samples a second",
			Note:  "the baseline is webdataset, which reads the same samples from tars",
		}.Against(stat.Mean(baselineRates, nil)).Within(lower, upper)
		m.Ratio = &ratio

		out = append(out, m.WithGoal(ratio >= 1, "at least as fast"))

		if slices.Contains(bucketCases, name) {
			cpu := measure.Measure{Name: m.Name + "/cpu", Value: stat.Mean(honeCPU, nil), Unit: "CPU seconds an epoch"}
			out = append(out, cpu.Against(stat.Mean(baselineCPU, nil)))
		}
	}

	return out
}
