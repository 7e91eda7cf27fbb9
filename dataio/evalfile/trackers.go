package evalfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/summary"
	"hone/dataio/tracker"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file reads the last scalars of a tracker's run as one evaluation. The option Sheet may choose a run and a set, as
// in "run=control-1,val".

// AreTrackerLogs reports whether each path is a tracker's log, or a folder with some.
func AreTrackerLogs(paths []string) bool {
	return !slices.ContainsFunc(paths, func(path string) bool {
		logs, err := tracker.Find(path)
		return logs == nil && err == nil // reading reports the error
	})
}

// findTrackerLogs returns the logs that the user has named by a file, a folder or a pattern, or nil.
func (r *reading) findTrackerLogs() (all []string, _ error) {
	paths := r.TrackerLogs
	if paths == nil {
		paths = []string{r.path}
	}
	if _, err := os.Stat(r.path); err != nil {
		paths, _ = filepath.Glob(r.path) // the table reader reports a malformed pattern
	}

	for _, path := range paths {
		logs, err := tracker.Find(path)
		if logs == nil || err != nil {
			return nil, err
		}
		all = append(all, logs...)
	}
	return all, nil
}

func (r *reading) readTrackerLogs(ctx context.Context, logs []string) error {
	runs, err := r.Tracker.Read(ctx, logs)
	if err != nil {
		return err
	}

	name := ""
	set := r.Table.Sheet
	if rest, namesRun := strings.CutPrefix(set, "run="); namesRun {
		name, set, _ = strings.Cut(rest, ",")
	}
	run, err := r.chooseRun(runs, name)
	if err != nil {
		return r.errorf("%w", err)
	}

	for _, file := range run.Truncated {
		r.results.Warnf("%s ends within a record, as when a training is killed or still runs. "+
			"The values before that count.", filepath.Base(file))
	}
	r.results.Origin = strings.TrimSpace(run.ID + " " + set)
	return r.writeSummary(r.readScalars(run, set))
}

// chooseRun returns the run that has a name or an ID, or the only run if name is "".
func (r *reading) chooseRun(runs []*tracker.Run, name string) (*tracker.Run, error) {
	chosen := lists.Filter(runs, func(run *tracker.Run) bool { return name == "" || name == run.Name || name == run.ID })
	names := lists.Map(runs, func(run *tracker.Run) string { return run.Name })
	switch {
	case len(runs) == 0:
		return nil, errors.New("it has no scalars: log the evaluation, and close the tracker before the script ends")
	case len(chosen) == 0:
		return nil, fmt.Errorf("it has no run %q with scalars: choose one of %s", name, listNames(names))
	case len(chosen) == 1:
		return chosen[0], nil
	case len(lists.Set(names)) < len(names):
		names = lists.Map(chosen, func(run *tracker.Run) string { return run.ID })
	}
	return nil, fmt.Errorf("it has %d runs (%s): name the file or folder of one, or %s",
		len(chosen), listNames(names), r.reader.PartRemedy("run="+humanize.Printable(names[len(names)-1])))
}

// readScalars reads the scalars of a set, or all if set is "".
func (r *reading) readScalars(run *tracker.Run, set string) (*summary.Summary, error) {
	var header, values []string
	for _, name := range lists.SortedKeys(run.Scalars) {
		if figure, isOfSet := withoutSet(name, set); isOfSet {
			header = append(header, figure)
			values = append(values, strconv.FormatFloat(run.Scalars[name].Value, 'g', -1, 64))
		}
	}
	if header == nil {
		return nil, fmt.Errorf("no scalar's name begins or ends with %q: choose a part of one of %s",
			set, listNames(lists.SortedKeys(run.Scalars)))
	}

	if err := r.findClasses(strings.Join(header, " ")); err != nil {
		return nil, err
	}
	return r.reader.ReadScalars(run.Tracker, header, values)
}

// withoutSet returns map for val/map, val_map or map/val, if the set is val.
func withoutSet(name, set string) (figure string, isOfSet bool) {
	if set == "" {
		return name, true
	}
	for _, separator := range []string{"/", "_", "."} {
		if figure, found := strings.CutPrefix(name, set+separator); found {
			return figure, true
		}
		if figure, found := strings.CutSuffix(name, separator+set); found {
			return figure, true
		}
	}
	return "", false
}

func listNames(names []string) string {
	return humanize.Printable(humanize.List(humanize.Abbreviate(names, 12)))
}
