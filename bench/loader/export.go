package loader

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
)

// exportGoal is the most that two cores may take of one core's wall time.
const exportGoal = 0.65

// compareExports times the export of made@1 with one core and with two, in alternating turns.
func (l *loaderBench) compareExports(ctx context.Context, turns int) ([]measure.Measure, error) {
	var oneCore, twoCores, ratios []float64
	for range turns {
		one, err := l.timeExport(ctx, "0")
		if err != nil {
			return nil, err
		}
		two, err := l.timeExport(ctx, "0,1")
		if err != nil {
			return nil, err
		}

		oneCore = append(oneCore, one)
		twoCores = append(twoCores, two)
		ratios = append(ratios, two/one)
	}

	ratio, lower, upper := measure.Interval(ratios)
	m := measure.Measure{
		Name:  "loader/export",
		Value: stat.Mean(twoCores, nil),
		Unit:  "seconds with two cores",
		Note:  "the baseline is the same export with one core; the client and the server share the cores",
	}.Against(stat.Mean(oneCore, nil)).Within(lower, upper)
	m.Ratio = &ratio
	return []measure.Measure{m.WithGoal(ratio <= exportGoal, "at most %g of the time", exportGoal)}, nil
}

// timeExport returns the seconds of one export, with the server and the client restricted to a list of cores.
func (l *loaderBench) timeExport(ctx context.Context, cores string) (float64, error) {
	pid := strconv.Itoa(l.server.Process.Process.Pid)
	if _, err := l.runClient(ctx, "taskset", "--all-tasks", "--pid", "--cpu-list", cores, pid); err != nil {
		return 0, fmt.Errorf("restrict the server's cores: %w", err)
	}
	dir, err := os.MkdirTemp(l.dir, "export-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)

	start := time.Now()
	_, err = l.runClient(ctx, "taskset", "--cpu-list", cores,
		l.hone, "dataset", "export", "made@1", "--to", filepath.Join(dir, "made"))
	return time.Since(start).Seconds(), err
}
