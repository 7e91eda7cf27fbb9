package runcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"

	"hone/cli/runcmd/project"
	"hone/dataio/evalfile"
	"hone/dataio/export"
	"hone/dataio/groundtruth"
	"hone/dataio/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
)

// This file shows what the project's real data were read as, before anything is generated.

// readRealSets reads the data of the keys validation, ground_truth, like and labels. It follows the setup, which may write
// them. Unusable evaluation data stop only a new experiment, because an earlier release may have begun one with them.
func (r *run) readRealSets(ctx context.Context) error {
	_, isBegun, err := r.campaigns.Find(ctx, r.CampaignsOf(arms.SeedName(r.entry.Name, 0))[0])
	if err != nil {
		return err
	}

	err = r.showEvaluationSets()
	if err != nil && !isBegun {
		return fmt.Errorf("%s: %w", r.Path(r.SettingsFile.Name), err)
	}
	if err != nil {
		r.WarnNow(fmt.Sprintf("The verdict may be wrong: %v.", err))
	}
	if images := r.photographs.Folder; images != nil {
		r.noteRealSet("like: read %s as %s.", r.Path(r.Like), images.Summary())
	}
	return r.readLabels(ctx)
}

func (r *run) showEvaluationSets() error {
	if name := r.Script.Validation; project.Exists(name) {
		if err := r.showValidation(name); err != nil {
			return fmt.Errorf("validation: %s: %w", name, err)
		}
	}

	for _, evalSet := range lists.SortedKeys(r.Script.GroundTruth) {
		name := r.Script.GroundTruth[evalSet]
		if !project.Exists(name) { // the training may write it
			continue
		}
		set, err := groundtruth.Read(name, r.Script.Format)
		if err != nil {
			return fmt.Errorf("ground_truth: %s: %w", name, err)
		}
		r.showSet("ground_truth of "+evalSet, name, set)
	}
	return nil
}

func (r *run) showValidation(name string) error {
	set, err := export.ReadValidation(name, r.Script.Format)
	if err != nil {
		return err
	}

	// A command that names the data may read them in any format. Otherwise the trainer finds them through data.yaml.
	namesData := regexp.MustCompile(`\{data\}["']?/val\b|[=/\s"']` + regexp.QuoteMeta(filepath.Clean(name)) + `/`)
	if err := export.CheckValidation(set, r.Script.Format, namesData.MatchString(r.Train)); err != nil {
		return err
	}
	r.showSet("validation", name, set)
	if set.DeclaredPath == "" { // every release has followed data.yaml
		r.warnOfEarlierSplits(set)
	}
	if r.Script.Format == "imagefolder" && set.Examples != nil && set.Format != realdata.FormatClassFolders {
		r.Notef("{data}/val_converted has these images in a folder for each class.")
	}
	return nil
}

// showSet prints a set's size and classes, and what was left out.
func (r *run) showSet(key, name string, set *realdata.Set) {
	if len(set.Examples) == 0 {
		r.noteRealSet("%s: %s has %s%s, whose labels only the trainer reads.",
			key, r.Path(name), humanize.Count(set.Size(), "file"), humanize.Optional(" in the split %s", set.Split))
		return
	}

	r.noteRealSet("%s: read %s as %s.", key, r.Path(name), set.Summary())
	notes, warnings := set.Remarks()
	for _, note := range notes {
		r.Notef("%s", note)
	}
	for _, warning := range warnings {
		r.WarnNow(warning)
	}
}

// noteRealSet prints a set's line, and keeps it for the result of --check.
func (r *run) noteRealSet(format string, args ...any) {
	r.realSets = append(r.realSets, fmt.Sprintf(format, args...))
	r.Notef(format, args...)
}

// warnOfEarlierSplits warns if a release up to 0.4, which read all splits of a folder, has begun the experiment.
func (r *run) warnOfEarlierSplits(set *realdata.Set) {
	version := r.entry.Terms.Reader
	if set.Split != "" && (version == evalfile.RowsAndLogs || version == evalfile.Summaries) {
		r.WarnNow(fmt.Sprintf("An earlier release began this experiment, and may have used all splits of %s, "+
			"rather than %s alone. For a valid verdict, run again with --fresh.", set.Dir, set.Split))
	}
}
