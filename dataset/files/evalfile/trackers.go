package evalfile

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/summary"
	"hone/dataset/files/tracker"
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
	run, err := r.chooseRun(runs, name, set)
	if err != nil {
		return r.errorf("%w", err)
	}

	for _, file := range run.Truncated {
		r.results.Warnf("%s ends within a record, as when a training is killed or still runs. "+
			"The values before that count.", filepath.Base(file))
	}
	if len(runs) > 1 && name == "" {
		r.results.Notef("Of its runs, only those with these results count.")
	}
	r.results.Origin = strings.TrimSpace(run.ID + " " + set)
	return r.writeSummary(r.readScalars(run, set))
}

// chooseRun returns the run that has a name or an ID. If name is "", it returns the only one with a set's results.
func (r *reading) chooseRun(all []*tracker.Run, name, set string) (*tracker.Run, error) {
	isNamed := func(run *tracker.Run) bool { return name == "" || name == run.Name || name == run.ID }
	hasResults := func(run *tracker.Run) bool { return r.reader.HasMetric(scalarsOf(run, set)) }

	chosen := lists.Filter(all, isNamed)
	isPlain := len(chosen) == 1 && (len(all) == 1 || hasResults(chosen[0]))
	if joined := lists.Filter(tracker.JoinCurves(all), isNamed); !isPlain && joined != nil {
		chosen = joined
	}

	// Without a set, the only run with the metric may be that of the training data.
	if tested := lists.Filter(chosen, hasResults); tested != nil && (set != "" || containsOthers(tested[0], chosen)) {
		chosen = tested
	}
	chosen = withoutCopies(chosen, set)

	switch {
	case len(all) == 0:
		return nil, errors.New("it has no scalars: log the evaluation, and close the tracker before the script ends")
	case len(chosen) == 0:
		return nil, fmt.Errorf("it has no run %q with scalars: choose one of %s", name, listNames(namesOf(all)))
	case len(chosen) == 1:
		return chosen[0], nil
	}

	names := namesOf(chosen)
	part := "run=" + names[len(names)-1] + humanize.Optional(",%s", set)
	return nil, fmt.Errorf("it has %d runs (%s): name the file or folder of one, or %s",
		len(chosen), listNames(names), r.reader.PartRemedy(humanize.Printable(part)))
}

// namesOf returns the names of runs, or their IDs if those do not tell them apart.
func namesOf(runs []*tracker.Run) []string {
	names := lists.Map(runs, func(run *tracker.Run) string { return run.Name })
	if len(lists.Set(names)) < len(names) {
		return lists.Map(runs, func(run *tracker.Run) string { return run.ID })
	}
	return names
}

// containsOthers reports whether all other runs are subfolders of one.
func containsOthers(outer *tracker.Run, runs []*tracker.Run) bool {
	isOutside := func(run *tracker.Run) bool { return run != outer && filepath.Dir(run.ID) != outer.ID }
	return !slices.ContainsFunc(runs, isOutside)
}

// withoutCopies leaves out the summaries of add_hparams, and the runs whose scalars of a set another tracker has too,
// as with W&B's sync_tensorboard.
func withoutCopies(runs []*tracker.Run, set string) []*tracker.Run {
	for _, run := range runs {
		isOriginal := func(other *tracker.Run) bool {
			isSummary := run.HasHyperparameters && filepath.Dir(run.ID) == other.ID
			return other != run && (isSummary || repeats(run, other, set))
		}
		if slices.ContainsFunc(runs, isOriginal) {
			runs = lists.Filter(runs, func(other *tracker.Run) bool { return other != run })
		}
	}
	return runs
}

// repeats reports whether another run has all scalars of a set with the same values, as far as a float32 holds them.
func repeats(run, other *tracker.Run, set string) bool {
	for name, scalar := range run.Scalars {
		_, isOfSet := withoutSet(name, set)
		copied, hasCopy := other.Scalars[name]
		isEqual := hasCopy && math.Abs(scalar.Value-copied.Value) <= 1e-6*math.Abs(scalar.Value)
		if (isOfSet || run.Name == set) && !isEqual {
			return false
		}
	}
	return true
}

// scalarsOf returns the scalars of a set, or all if set is "". A run may be named after its set, as those of Keras are.
func scalarsOf(run *tracker.Run, set string) (header, values []string) {
	for _, name := range lists.SortedKeys(run.Scalars) {
		if figure, isOfSet := withoutSet(name, set); isOfSet {
			header = append(header, figure)
			values = append(values, strconv.FormatFloat(run.Scalars[name].Value, 'g', -1, 64))
		}
	}
	if header == nil && set != "" && run.Name == set {
		return scalarsOf(run, "")
	}
	return header, values
}

// readScalars reads the scalars of a set, or all if set is "".
func (r *reading) readScalars(run *tracker.Run, set string) (*summary.Summary, error) {
	header, values := scalarsOf(run, set)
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
