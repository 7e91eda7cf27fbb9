package tracker

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
)

// databaseScript reads SQLite with Python's standard library, which every user of MLflow has.
//
//go:embed mlflow_database.py
var databaseScript string

func (r Reader) readMLflowDatabase(ctx context.Context, path string) (runs []*Run, _ error) {
	var stderr strings.Builder
	command := r.Command(ctx, "python3", "-I", "-S", "-c", databaseScript, path)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("python3 cannot read it as MLflow's database (%s): export the results as CSV",
			cmp.Or(strings.TrimSpace(stderr.String()), err.Error()))
	}

	var byID map[string]struct {
		Name    string
		Metrics map[string]*float64
	}
	if err := json.Unmarshal(output, &byID); err != nil {
		return nil, fmt.Errorf("decode the output of python3: %w", err)
	}

	for id, stored := range byID {
		run := newRun("MLflow", id, cmp.Or(stored.Name, id))
		for name, value := range stored.Metrics {
			run.Scalars[name] = Scalar{Value: *cmp.Or(value, new(math.NaN()))}
		}
		runs = append(runs, run)
	}
	return runs, nil
}

// isMLflowRun reports whether a file describes a run in the folder mlruns. Experiments and models have such files too.
func isMLflowRun(path string) bool {
	if filepath.Base(path) != "meta.yaml" {
		return false
	}
	meta, _ := os.ReadFile(path)
	metrics, _ := os.Stat(filepath.Join(filepath.Dir(path), "metrics"))
	return metrics != nil && bytes.Contains(meta, []byte("\nlifecycle_stage: active")) &&
		bytes.Contains(meta, []byte("\nrun_id: "))
}

// readMLflowFolder reads the run that a meta.yaml describes. Each metric is a file with lines of time, value and step.
func readMLflowFolder(_ context.Context, meta string) ([]*Run, error) {
	folder := filepath.Dir(meta)
	id := filepath.Base(folder)
	name, _ := os.ReadFile(filepath.Join(folder, "tags", "mlflow.runName")) // a run needs no name
	run := newRun("MLflow", id, cmp.Or(string(name), id))

	metrics := os.DirFS(filepath.Join(folder, "metrics"))
	err := fs.WalkDir(metrics, ".", func(metric string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			return err
		}
		text, err := fs.ReadFile(metrics, metric)
		if err != nil {
			return err
		}

		last := ""
		for line := range strings.Lines(string(text)) {
			if strings.HasSuffix(line, "\n") {
				last = line
			} else {
				run.Truncated = append(run.Truncated, filepath.Join(folder, "metrics", metric))
			}
		}
		if last == "" {
			return nil
		}

		var scalar Scalar
		if _, err := fmt.Sscan(last, &scalar.time, &scalar.Value); err != nil {
			return fmt.Errorf("the last line of the run's metrics/%s has no time and value: remove that line", metric)
		}
		run.Scalars[metric] = scalar
		return nil
	})
	return []*Run{run}, err
}
