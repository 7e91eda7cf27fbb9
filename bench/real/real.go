package real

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

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// Command returns the command `real`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "real",
		Usage: "measure what steering and the choice of labels gain on real data, beside competitors",
		Description: `Each task and seed gets a server and a worker of its own; bench/real/arms.py is the training job.
bench/REAL.md describes tasks and arms. Each result is appended to --store, and stored results are
skipped: delete the lines that a change of code outdates. Run it in the repository's root.`,
		UsageText: "bench real --data DIR --python ./venv/bin/python\nbench real --task digits --seeds 2",
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:  "data",
				Usage: "the `DIR` with gtsrb/, mnist/, banking77/, bccd/ and chars74k-digits.npz; digits needs none",
			},
			&cli.StringFlag{
				Name:  "python",
				Usage: "the `FILE` of a Python with bench/real/requirements.txt",
				Value: "python3",
			},
			&cli.StringSliceFlag{Name: "task", Usage: "a `TASK`, repeatable: " + strings.Join(realTaskNames(), ", ")},
			&cli.StringSliceFlag{Name: "arm", Usage: "run only this `ARM`, repeatable; also tilted, untilted or none"},
			&cli.IntSliceFlag{Name: "labels", Usage: "run only the cells with this `NUMBER` of labels, repeatable"},
			&cli.StringFlag{Name: "to", Usage: "replace the measured tables in this Markdown `FILE`"},
			&cli.StringFlag{Name: "plot", Usage: "draw accuracy against labels into this SVG `FILE`"},
			&cli.StringFlag{Name: "steering-plot", Usage: "draw the gains from steering into this SVG `FILE`"},
			&cli.IntFlag{Name: "first", Usage: "the first `SEED`; from 100, a development split measures", Value: 10},
			&cli.IntFlag{Name: "seeds", Usage: "how many seeds", Value: 5},
			&cli.IntFlag{Name: "jobs", Usage: "how many servers run at once", Value: 2},
			&cli.StringFlag{
				Name:  "store",
				Usage: "`FILE` of results; encodings are cached beside it",
				Value: "bench/real.jsonl",
			},
			&cli.StringFlag{
				Name:        "hone",
				Usage:       "the `FILE` of the product's binary",
				DefaultText: "built from this tree",
			},
		},
		Action: runReal,
	}
}

// runReal computes the selected results that the store lacks, and then reports on all of the tasks and seeds.
func runReal(ctx context.Context, cmd *cli.Command) error {
	if cmd.Int("seeds") < 1 || cmd.Int("first") < 0 || cmd.Int("jobs") < 1 {
		return errors.New("--seeds and --jobs must be at least 1, and --first at least 0")
	}
	arms, err := selectRealArms(cmd.StringSlice("arm"))
	if err != nil {
		return err
	}

	b := &realBench{
		data:   cmd.String("data"),
		python: cmd.String("python"),
		store:  cmd.String("store"),
		tasks:  cmd.StringSlice("task"),
		arms:   arms,
		labels: cmd.IntSlice("labels"),
	}
	if len(b.tasks) == 0 {
		b.tasks = realTaskNames()
	}
	for i := range cmd.Int("seeds") {
		b.seeds = append(b.seeds, cmd.Int("first")+i)
	}

	if err := b.run(ctx, cmd.String("hone"), cmd.Int("jobs")); err != nil {
		return err
	}
	results, err := b.read()
	if err != nil {
		return err
	}
	if len(results) == 0 {
		return fmt.Errorf("%s has no results for these tasks and seeds, and --arm and --labels select no cell", b.store)
	}
	return reportReal(cmd, results)
}

// reportReal prints the tables, and writes the files that the flags ask for.
func reportReal(cmd *cli.Command, results []realResult) error {
	if cmd.Int("seeds") == 1 {
		fmt.Printf("The results are in %s. Tables and figures need at least two seeds.\n", cmd.String("store"))
		return nil
	}
	tables := realTables(results)
	fmt.Print(tables)

	var errs []error
	if to := cmd.String("to"); to != "" {
		errs = append(errs, updateRealPage(to, tables))
	}
	// A figure without results keeps its file.
	if to := cmd.String("plot"); to != "" && len(measuredTasks(results, labelChoice)) > 0 {
		errs = append(errs, os.WriteFile(to, []byte(plotLabels(results)), 0o644))
	}
	if to := cmd.String("steering-plot"); to != "" && len(measuredTasks(results, cleanGenerator, wideRanges)) > 0 {
		errs = append(errs, os.WriteFile(to, []byte(plotSteering(results)), 0o644))
	}
	return errors.Join(errs...)
}

// realBench runs bench/real/arms.py for the selected tasks, arms (ways to train; see realArm), seeds and numbers of
// labels. store is the file of results, a JSON line each.
type realBench struct {
	data, python, store string
	tasks, arms         []string
	seeds, labels       []int
}

// realResult is a line of arms.py: accuracy or mAP on the test split, in percent.
type realResult struct {
	Task     string  `json:"task"`
	Seed     int     `json:"seed"`
	Labels   int     `json:"labels"`
	Arm      string  `json:"arm"`
	Accuracy float64 `json:"accuracy"`
	// Unadapted is the accuracy before AdaBN and self-training, if the learner has them.
	Unadapted float64 `json:"unadapted"`
	// Commit is the checkout that measured.
	Commit string `json:"commit"`
}

// repeats reports whether two results are of the same task, seed and cell.
func (r realResult) repeats(other realResult) bool {
	return r.Task == other.Task && r.Seed == other.Seed && r.Labels == other.Labels && r.Arm == other.Arm
}

// realJob is one run of arms.py. A cell is an arm and a number of labels, as in "hone:30".
type realJob struct {
	task  string
	seed  int
	cells []string
}

// plan returns the jobs for the selected cells that the store lacks.
func (b *realBench) plan() (jobs []realJob, err error) {
	stored, err := b.read()
	if err != nil {
		return nil, err
	}

	for _, seed := range b.seeds {
		for _, name := range b.tasks {
			at := slices.Index(realTaskNames(), name)
			if at < 0 {
				return nil, fmt.Errorf("--task %q: choose from %s", name, strings.Join(realTaskNames(), ", "))
			}
			task := realTasks[at]
			cells := b.missingCells(stored, task, seed)
			if len(cells) == 0 {
				continue
			}

			if _, err := os.Stat(filepath.Join(b.data, task.data)); err != nil && task.data != "" {
				return nil, fmt.Errorf("task %s needs its data in --data: %w", name, err)
			}
			jobs = append(jobs, realJob{task: name, seed: seed, cells: cells})
		}
	}
	return jobs, nil
}

// missingCells returns the selected cells of a task and seed that have no stored result, as ARM:LABELS.
func (b *realBench) missingCells(stored []realResult, task realTask, seed int) (cells []string) {
	for _, arm := range b.arms {
		for _, labels := range task.labels[arm] {
			wanted := realResult{Task: task.name, Seed: seed, Labels: labels, Arm: arm}
			isSelected := len(b.labels) == 0 || slices.Contains(b.labels, labels)
			if isSelected && !slices.ContainsFunc(stored, wanted.repeats) {
				cells = append(cells, fmt.Sprintf("%s:%d", arm, labels))
			}
		}
	}
	return cells
}

// run completes the store. A job that fails does not stop the others.
func (b *realBench) run(ctx context.Context, hone string, parallel int) error {
	jobs, err := b.plan()
	if err != nil || len(jobs) == 0 {
		return err
	}

	dir, err := os.MkdirTemp("", "hone-real-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := testbed.Build(ctx, hone, dir)
	if err != nil {
		return err
	}

	var group errgroup.Group
	group.SetLimit(parallel)
	for _, job := range jobs {
		group.Go(func() error {
			if err := b.runJob(ctx, binary, job); err != nil {
				return fmt.Errorf("task %s, seed %d: %w", job.task, job.seed, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// runJob runs arms.py, whose output is appended to the store, so that an interruption loses no finished cell.
func (b *realBench) runJob(ctx context.Context, hone string, job realJob) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	var path []string
	for _, folder := range []string{"python/src", "examples/handwriting", "examples/detection"} {
		path = append(path, filepath.Join(root, folder))
	}

	store, err := os.OpenFile(b.store, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer store.Close()

	c := exec.CommandContext(ctx, b.python, "bench/real/arms.py", "--hone", hone, "--task", job.task,
		"--seed", strconv.Itoa(job.seed), "--data", b.data, "--cache", b.store+".cache")
	if measure.Quick {
		c.Args = append(c.Args, "--quick")
	}
	c.Args = append(c.Args, job.cells...)
	c.Env = append(os.Environ(), "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1", "HONE_PYTHON="+b.python,
		"PYTHONPATH="+strings.Join(path, string(os.PathListSeparator)))
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so that it stops its server
	c.Stdout = store
	c.Stderr = os.Stderr
	if err := c.Run(); err != nil {
		return err
	}

	cpu := c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	fmt.Fprintf(os.Stderr, "task %s, seed %d: %d cells in %.0f CPU seconds\n",
		job.task, job.seed, len(job.cells), cpu.Seconds())
	return nil
}

// read returns the stored results of the tasks and seeds. Duplicates are skipped, or they would count as more seeds.
func (b *realBench) read() (results []realResult, err error) {
	lines, err := os.ReadFile(b.store)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	decoder := json.NewDecoder(bytes.NewReader(lines))
	decoder.DisallowUnknownFields()
	for {
		var r realResult
		if err := decoder.Decode(&r); errors.Is(err, io.EOF) {
			return results, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s has results of another version, or is damaged; delete it: %w", b.store, err)
		}
		if !slices.ContainsFunc(realArms, func(arm realArm) bool { return arm.name == r.Arm }) {
			return nil, fmt.Errorf("%s has results of another version, with the arm %q; delete it", b.store, r.Arm)
		}

		isSelected := slices.Contains(b.tasks, r.Task) && slices.Contains(b.seeds, r.Seed)
		if isSelected && !slices.ContainsFunc(results, r.repeats) {
			results = append(results, r)
		}
	}
}
