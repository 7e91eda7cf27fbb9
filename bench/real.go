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

	"hone/bench/measure"
)

// realTask is a task of bench/real/arms.py.
type realTask struct {
	name, title string
	// folder holds its data, within --data. It is empty if a Python package ships them.
	folder string
}

var realTasks = []realTask{
	{"mnist", "MNIST, perceptron", "mnist"},
	{"mnist-cnn", "MNIST, small CNN", "mnist"},
	{"digits", "scikit-learn's digits", ""},
	{"banking77", "Banking77 (text)", "banking77"},
	{"bccd", "BCCD (detection, mAP)", "bccd"},
}

func realCommand() *cli.Command {
	return &cli.Command{
		Name:  "real",
		Usage: "measure accuracy on real data against the number of real labels",
		Description: `Each task and seed gets a server and a worker of its own; bench/real/arms.py is the training job.
bench/REAL.md describes tasks and arms. Results are appended to --store, and stored results are
skipped: delete that file after changing code. Run it in the repository's root.`,
		UsageText: "bench real --data DIR --python ./venv/bin/python\nbench real --task digits --seeds 2",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "data", Usage: "the `DIR` with mnist/ (the four IDX files, gzipped), banking77/ (train.csv, test.csv) and bccd/ (VOC); task digits needs none"},
			&cli.StringFlag{Name: "python", Usage: "the `FILE` of a Python that has bench/real/requirements.txt", Value: "python3"},
			&cli.StringSliceFlag{Name: "task", Usage: "a `TASK` to run, repeatable: mnist, mnist-cnn, digits, banking77, bccd (default: all)"},
			&cli.IntSliceFlag{Name: "labels", Usage: "measure only this `NUMBER` of labels, repeatable; use a --store of its own"},
			&cli.BoolFlag{Name: "like", Usage: "measure only hone make --like and its baseline; use a --store of its own"},
			&cli.StringFlag{Name: "plot", Usage: "draw the curves into this SVG `FILE`"},
			&cli.IntFlag{Name: "first", Usage: "the first `SEED`"},
			&cli.IntFlag{Name: "seeds", Usage: "how many seeds", Value: 10},
			&cli.IntFlag{Name: "jobs", Usage: "how many servers run at once", Value: 2},
			&cli.StringFlag{Name: "store", Usage: "`FILE` of results, a JSON line each; sentence embeddings are cached beside it", Value: "bench/real.jsonl"},
			&cli.StringFlag{Name: "hone", Usage: "the `FILE` of the product's binary", DefaultText: "built from this tree"},
		},
		Action: func(c *cli.Context) error {
			b := &realBench{data: c.String("data"), python: c.String("python"), store: c.String("store"), tasks: c.StringSlice("task"), labels: c.IntSlice("labels"), like: c.Bool("like")}
			if len(b.tasks) == 0 {
				for _, task := range realTasks {
					b.tasks = append(b.tasks, task.name)
				}
			}
			if c.Int("seeds") < 2 || c.Int("first") < 0 || c.Int("jobs") < 1 {
				return errors.New("--seeds must be at least 2 for a confidence interval, --first at least 0, and --jobs at least 1")
			}
			for i := range c.Int("seeds") {
				b.seeds = append(b.seeds, c.Int("first")+i)
			}
			for _, task := range b.tasks {
				at := slices.IndexFunc(realTasks, func(t realTask) bool { return t.name == task })
				if at < 0 {
					return fmt.Errorf("--task %q: mnist, mnist-cnn, digits, banking77 or bccd", task)
				}
				if _, err := os.Stat(filepath.Join(b.data, realTasks[at].folder)); err != nil && realTasks[at].folder != "" {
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
			if to := c.String("plot"); to != "" {
				return os.WriteFile(to, []byte(plotReal(results)), 0o644)
			}
			return nil
		},
	}
}

type realBench struct {
	data, python, store string
	tasks               []string
	seeds, labels       []int
	like                bool
}

// realResult is a line of arms.py: accuracy or mAP on the test split, in percent.
type realResult struct {
	Task     string  `json:"task"`
	Seed     int     `json:"seed"`
	Labels   int     `json:"labels"`
	Arm      string  `json:"arm"`
	Accuracy float64 `json:"accuracy"`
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
	for _, labels := range b.labels {
		c.Args = append(c.Args, "--labels", strconv.Itoa(labels))
	}
	if b.like {
		c.Args = append(c.Args, "--like")
	}
	if measure.Quick {
		c.Args = append(c.Args, "--quick")
	}
	path := []string{filepath.Join(root, "python/src"), filepath.Join(root, "examples/handwriting"), filepath.Join(root, "examples/detection")}
	c.Env = append(os.Environ(), "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1", "PYTHONPATH="+strings.Join(path, string(os.PathListSeparator)))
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
	decoder := json.NewDecoder(bytes.NewReader(lines))
	decoder.DisallowUnknownFields()
	for {
		var r realResult
		if err := decoder.Decode(&r); errors.Is(err, io.EOF) {
			return results, nil
		} else if err != nil {
			return nil, fmt.Errorf("%s has results of another version, or is damaged; delete it: %w", b.store, err)
		}
		if slices.Contains(b.tasks, r.Task) && slices.Contains(b.seeds, r.Seed) {
			results = append(results, r)
		}
	}
}
