package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"
)

// realTasks are the tasks of bench/real/tasks.py.
var realTasks = []string{"mnist", "digits", "banking77"}

func realCommand() *cli.Command {
	return &cli.Command{
		Name:  "real",
		Usage: "measure accuracy on real data, of models that were trained on generated samples",
		Description: `Each task and seed gets a server and a worker of its own; bench/real/arms.py is the training job.
bench/REAL.md describes tasks, regimes and arms. Results are appended to --store, and stored results are
skipped: delete that file after changing code. Run it in the repository's root.`,
		UsageText: "bench real --data DIR --python ./venv/bin/python\nbench real --task digits --seeds 2",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "data", Usage: "the `DIR` with mnist/ (the four IDX files, gzipped) and banking77/ (train.csv, test.csv); task digits needs none"},
			&cli.StringFlag{Name: "python", Usage: "the `FILE` of a Python that has bench/real/requirements.txt", Value: "python3"},
			&cli.StringSliceFlag{Name: "task", Usage: "a `TASK` to run, repeatable: mnist, digits, banking77 (default: all)"},
			&cli.IntFlag{Name: "first", Usage: "the first `SEED`"},
			&cli.IntFlag{Name: "seeds", Usage: "how many seeds", Value: 10},
			&cli.IntFlag{Name: "jobs", Usage: "how many servers run at once", Value: 2},
			&cli.StringFlag{Name: "store", Usage: "`FILE` of results, a JSON line each; sentence embeddings are cached beside it", Value: "bench/real.jsonl"},
			&cli.StringFlag{Name: "hone", Usage: "the `FILE` of the product's binary", DefaultText: "built from this tree"},
		},
		Action: func(c *cli.Context) error {
			b := &realBench{data: c.String("data"), python: c.String("python"), store: c.String("store"), tasks: c.StringSlice("task")}
			if len(b.tasks) == 0 {
				b.tasks = realTasks
			}
			if c.Int("seeds") < 2 || c.Int("first") < 0 || c.Int("jobs") < 1 {
				return errors.New("--seeds must be at least 2 for a confidence interval, --first at least 0, and --jobs at least 1")
			}
			for i := range c.Int("seeds") {
				b.seeds = append(b.seeds, c.Int("first")+i)
			}
			for _, task := range b.tasks {
				if !slices.Contains(realTasks, task) {
					return fmt.Errorf("--task %q: mnist, digits or banking77", task)
				}
				if _, err := os.Stat(filepath.Join(b.data, task)); err != nil && task != "digits" {
					return fmt.Errorf("task %s needs its folder in --data: %w", task, err)
				}
			}
			dir, err := os.MkdirTemp("", "hone-real-")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)
			binary := dispatchOptions{log: os.Stderr, dir: dir, hone: c.String("hone")}
			if err := binary.build(c.Context); err != nil {
				return err
			}
			results, err := b.run(c.Context, binary.hone, c.Int("jobs"))
			if err != nil {
				return err
			}
			writeReal(os.Stdout, results)
			return nil
		},
	}
}

type realBench struct {
	data, python, store string
	tasks               []string
	seeds               []int
}

// realResult is a line of arms.py: accuracies on the test split, in percent.
type realResult struct {
	Task   string  `json:"task"`
	Seed   int     `json:"seed"`
	Regime string  `json:"regime"`
	Arm    string  `json:"arm"`
	Mean   float64 `json:"mean"`
	Worst  float64 `json:"worst"`
}

// run completes the store, and returns its results for the tasks and seeds.
func (b *realBench) run(ctx context.Context, hone string, jobs int) ([]realResult, error) {
	stored, err := b.read()
	if err != nil {
		return nil, err
	}
	var lock sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(jobs)
	for _, seed := range b.seeds {
		for _, task := range b.tasks {
			if slices.ContainsFunc(stored, func(r realResult) bool { return r.Task == task && r.Seed == seed }) {
				continue
			}
			group.Go(func() error {
				lines, err := b.arms(ctx, hone, task, seed)
				if err != nil {
					return fmt.Errorf("task %s, seed %d: %w", task, seed, err)
				}
				lock.Lock()
				defer lock.Unlock()
				fmt.Fprintf(os.Stderr, "task %s, seed %d is done\n", task, seed)
				file, err := os.OpenFile(b.store, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
				if err != nil {
					return err
				}
				_, err = file.Write(lines)
				return errors.Join(err, file.Close())
			})
		}
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return b.read()
}

// arms runs all arms of a task and seed, and returns their results as JSON lines.
func (b *realBench) arms(ctx context.Context, hone, task string, seed int) ([]byte, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	c := exec.CommandContext(ctx, b.python, "bench/real/arms.py", "--hone", hone, "--task", task, "--seed", strconv.Itoa(seed),
		"--data", b.data, "--cache", b.store+".embeddings")
	c.Env = append(os.Environ(), "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1",
		"PYTHONPATH="+filepath.Join(root, "python/src")+string(os.PathListSeparator)+filepath.Join(root, "examples/handwriting"))
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so that it stops its server
	var stderr bytes.Buffer
	c.Stderr = &stderr
	lines, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, stderr.Bytes())
	}
	return lines, nil
}

func (b *realBench) read() (results []realResult, err error) {
	lines, err := os.ReadFile(b.store)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for decoder := json.NewDecoder(bytes.NewReader(lines)); ; {
		var r realResult
		if err := decoder.Decode(&r); errors.Is(err, io.EOF) {
			return results, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", b.store, err)
		}
		if slices.Contains(b.tasks, r.Task) && slices.Contains(b.seeds, r.Seed) {
			results = append(results, r)
		}
	}
}

// The arms of bench/real/arms.py: those that every regime compares with uniform sampling, and
// the ablations of one regime.
var (
	realArms      = []string{"uniform x3", "oversampling", "hard mining", "outcomes", "hone"}
	realAblations = []string{"scores", "twins", "hone, tempered weights", "hone, full weights", "outcomes, tempered weights", "outcomes, full weights"}
)

// writeReal prints Markdown tables: for each task the regimes by arm, then the ablations.
func writeReal(w io.Writer, results []realResult) {
	var b strings.Builder
	var ablations [][]string
	for _, task := range realTasks {
		var regimes []string
		for _, r := range results {
			if r.Task == task && !slices.Contains(regimes, r.Regime) {
				regimes = append(regimes, r.Regime)
			}
		}
		var rows [][]string
		for _, regime := range regimes {
			of := func(arm string) (found []realResult) {
				for _, r := range results {
					if r.Task == task && r.Regime == regime && r.Arm == arm {
						found = append(found, r)
					}
				}
				return found
			}
			mean, worst := func(r realResult) float64 { return r.Mean }, func(r realResult) float64 { return r.Worst }
			uniform := of("uniform")
			row := []string{regime, paired(uniform, nil, mean)}
			for _, arm := range realArms {
				row = append(row, paired(of(arm), uniform, mean))
			}
			rows = append(rows, append(row, paired(of("hone"), of("uniform x3"), mean), paired(of("hone"), uniform, worst)))
			for _, arm := range realAblations {
				if found := of(arm); len(found) > 0 {
					ablations = append(ablations, []string{task, regime, arm, paired(found, uniform, mean), paired(found, uniform, worst)})
				}
			}
		}
		if len(rows) > 0 {
			fmt.Fprintf(&b, "### %s\n\n", task)
			writeMarkdown(&b, slices.Concat([]string{"regime", "uniform, %"}, realArms, []string{"hone - uniform x3", "hone, worst class"}), rows)
		}
	}
	b.WriteString("### Ablations\n\n")
	writeMarkdown(&b, []string{"task", "regime", "arm", "accuracy", "worst class"}, ablations)
	fmt.Fprint(w, b.String())
}

// paired is the mean difference from a baseline's result of the same seed, with the half-width of
// its 95 % confidence interval. Without a baseline it is the mean itself.
func paired(results, baseline []realResult, value func(realResult) float64) string {
	var values []float64
	for _, r := range results {
		if at := slices.IndexFunc(baseline, func(b realResult) bool { return b.Seed == r.Seed }); at >= 0 {
			values = append(values, value(r)-value(baseline[at]))
		} else if baseline == nil {
			values = append(values, value(r))
		}
	}
	if len(values) == 0 {
		return ""
	}
	mean, _, upper := interval(values)
	if baseline == nil {
		return fmt.Sprintf("%.1f ± %.1f", mean, upper-mean)
	}
	return fmt.Sprintf("%+.1f ± %.1f", mean, upper-mean)
}
