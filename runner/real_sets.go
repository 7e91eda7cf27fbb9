package runner

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"hone/dataio/behaviours"
	"hone/dataio/export"
	"hone/dataio/groundtruth"
	"hone/dataio/realdata"
	"hone/dataio/recordfile"
	"hone/dataio/records"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/baseline"
	"hone/runner/userdata/erased"
	"hone/runner/userdata/photos"
	"hone/runner/userdata/realimages"
)

// This file shows what the project's real data were read as, before anything is generated.

// realData is a session with the user's own data: those that steer, that are trained on, and that measure the result.
type realData struct {
	*session

	descriptions []string         // a line for each set
	realImages   []realimages.Set // those of the keys validation and ground_truth, for the page
	photographs  photos.Images    // those of the key like
	objects      photos.Objects   // those of the key like or labels
	before       *baseline.Data   // nil without that key
	tests        *checks.Tests
	known        *checks.Checker
}

// readRealSets reads the data of the keys validation, ground_truth, like, labels and before. It follows the setup, which
// may write them. Unusable evaluation data stop only a new experiment, because an earlier release may have
// begun one with them.
func (d *realData) readRealSets(ctx context.Context) error {
	_, isBegun, err := d.campaigns.Find(ctx, d.CampaignsOf(arms.SeedName(d.entry.Name, 0))[0])
	if err == nil && !isBegun {
		err = d.sources.CheckCheckpointChoice()
	}
	if err != nil {
		return err
	}

	if err := d.readSetsOfAllArms(ctx); err != nil {
		return err
	}
	return d.openBefore(ctx)
}

// readSetsOfAllArms is readRealSets without the key before.
func (d *realData) readSetsOfAllArms(ctx context.Context) error {
	_, isBegun, err := d.campaigns.Find(ctx, d.CampaignsOf(arms.SeedName(d.entry.Name, 0))[0])
	if err != nil {
		return err
	}

	err = d.showEvaluationSets()
	if err != nil && !isBegun {
		return d.KeyErrorf("%w", err)
	}
	if err != nil {
		d.WarnNow(fmt.Sprintf("The verdict may be wrong: %v.", err))
	}
	if err := d.refuseErasedTests(ctx); err != nil {
		return err
	}
	if err := d.readLabels(ctx); err != nil {
		return err
	}
	if err := d.chooseObjects(ctx); err != nil {
		return err
	}
	// The import of the photographs would notice an erased one only after the first samples.
	if images := d.photographs.Folder; images != nil && !isBegun {
		return erased.Refuse(ctx, d.client, "like", images.Files)
	}
	return nil
}

// refuseErasedTests returns an error if the evaluation data have an erased example.
func (d *realData) refuseErasedTests(ctx context.Context) error {
	for _, name := range lists.SortedKeys(lists.Set(d.Script.EvaluationData())) {
		key := "ground_truth"
		if name == d.Script.Validation {
			key = "validation"
		}
		list := func() []string { return checks.EvaluationFiles(d.Project, filepath.Clean(name)) }
		if err := erased.Refuse(ctx, d.client, key, list); err != nil {
			return err
		}
	}
	return nil
}

func (d *realData) showEvaluationSets() error {
	defer activity.Begin("Reading the evaluation data")()

	d.realImages = nil
	d.trainer.TestMasks = map[string][]string{}
	if name := d.Script.Validation; project.Exists(name) {
		if err := d.showValidation(name); err != nil {
			return fmt.Errorf("validation: %s: %w", name, err)
		}
	}

	for _, evalSet := range lists.SortedKeys(d.Script.GroundTruth) {
		name := d.Script.GroundTruth[evalSet]
		if !project.Exists(name) { // the training may write it
			continue
		}
		read := func(options realdata.Options) (*realdata.Set, error) { return groundtruth.Read(name, options) }
		set, err := read(d.Reading(evalSet))
		if err != nil {
			return fmt.Errorf("ground_truth: %s: %w", name, err)
		}
		d.showSet("ground_truth of "+evalSet, name, set)
		d.checkTestMasks(name, set)
		d.noteTestFiles(set)
		d.realImages = append(d.realImages, realimages.OfEvaluation("ground truth of "+evalSet, set))
		d.warnOfEarlierRules(set, evalSet, read)
	}
	return nil
}

func (d *realData) showValidation(name string) error {
	read := func(options realdata.Options) (*realdata.Set, error) { return export.ReadValidation(name, options) }
	set, err := read(d.Reading(""))
	if err != nil {
		return err
	}

	// A command that names the data may read them in any format. Otherwise the trainer finds them through data.yaml.
	namesData := regexp.MustCompile(`\{data\}["']?/val\b|[=/\s"']` + regexp.QuoteMeta(filepath.Clean(name)) + `/`)
	if err := export.CheckValidation(set, d.Script.Format, namesData.MatchString(d.Train)); err != nil {
		return err
	}
	if d.Script.Format == "files" {
		if err := set.ReadMasks(); err != nil { // the trainer may pair them by itself
			d.Notef("Hone cannot check the masks of %s: %v.", name, err)
		}
	}
	d.showSet("validation", name, set)
	d.checkTestMasks(name, set)
	d.noteTestFiles(set)
	d.realImages = append(d.realImages, realimages.OfEvaluation("validation", set))
	d.warnOfEarlierRules(set, "", read)
	if d.Script.Format == "coco" && set.Split != "" && set.Examples != nil {
		d.Notef("The trainer finds this split's labels in {data}/%s.", export.COCOFileOf(name, set))
	}
	if d.Script.Format == "imagefolder" && set.Examples != nil && set.Format != realdata.FormatClassFolders {
		d.Notef("{data}/val_converted has these images in a folder for each class.")
	}
	return nil
}

// checkTestMasks warns of masks that a trainer could not use, and keeps the paths of all for a comparison of their values.
func (d *realData) checkTestMasks(name string, set *realdata.Set) {
	if set.Format != realdata.FormatMasks {
		return
	}
	d.trainer.TestMasks[name] = lists.Map(set.Examples, func(e realdata.Example) string { return set.Path(e.Masks[0]) })
	if problems := set.CheckMasks(); len(problems) > 0 {
		d.WarnNow(humanize.Printable(fmt.Sprintf("%s of %s cannot be used: %v.",
			humanize.Count(len(problems), "mask"), name, problems[0])))
	}
}

// noteTestFiles keeps a set's files from a fleet. A table or a data.yaml may name images outside the key's path.
func (d *realData) noteTestFiles(set *realdata.Set) {
	images := lists.Map(set.Examples, func(example realdata.Example) string { return example.Image })
	files := lists.Filter(slices.Concat(images, set.LabelFiles), func(file string) bool { return file != "" })
	d.sources.TestFiles = append(d.sources.TestFiles, lists.Map(files, set.Path)...)
}

// saveRealImages records the labelled real images that the experiment's page shows.
func (r *experimentRun) saveRealImages() error {
	sets := slices.Clone(r.realImages)
	if labels := r.trainer.Labelled; labels != nil {
		set := realimages.OfLabels(labels)
		steering := r.objects.Files()
		if r.Like == "" || (len(steering) > 0 && slices.Contains(labels.Paths(), steering[0])) {
			set.Dataset = r.entry.Terms.Objects.Dataset
		}
		sets = append(sets, set)
	}
	return realimages.Save(r.entry.Name, r.entry.Suffix, sets)
}

// showSet prints a set's size and classes, and what was left out.
func (d *realData) showSet(key, name string, set *realdata.Set) {
	if len(set.Examples) == 0 && d.Script.Format == "jsonl" {
		if rows, _ := recordfile.Read(name); len(rows) > 0 { // the trainer may know other formats
			d.noteRealSet("%s: read %s as a table of %s, with the columns %s.", key, d.Path(name),
				humanize.Count(len(rows), "row"), humanize.Printable(humanize.List(lists.SortedKeys(rows[0]))))
			return
		}
	}
	if len(set.Examples) == 0 {
		d.noteRealSet("%s: %s has %s%s, whose labels only the trainer reads.",
			key, d.Path(name), humanize.Count(set.Size(), "file"), humanize.Optional(" in the split %s", set.Split))
		if suspicion, _ := set.SuspectMasks(); suspicion != "" {
			d.Notef("%s", suspicion)
		}
		return
	}

	d.noteRealSet("%s: read %s as %s.", key, d.Path(name), set.Summary())
	if d.Script.Format == "jsonl" && records.IsTable(name) { // the files beside it are unrelated
		return
	}
	notes, warnings := set.Remarks()
	for _, note := range notes {
		d.Notef("%s", note)
	}
	for _, warning := range warnings {
		d.WarnNow(warning)
	}
}

// noteRealSet prints a set's line, and keeps it for the result of --check.
func (d *realData) noteRealSet(format string, args ...any) {
	d.descriptions = append(d.descriptions, fmt.Sprintf(format, args...))
	d.Notef(format, args...)
}

// warnOfEarlierRules warns if the experiment keeps a reading of a set that a new one would not have.
func (d *realData) warnOfEarlierRules(
	set *realdata.Set, evalSet string, read func(realdata.Options) (*realdata.Set, error),
) {
	options := d.Reading(evalSet)
	if options.Behaviours == (behaviours.Data{}) {
		return
	}
	options.Behaviours = behaviours.Data{}
	present, err := read(options)

	var difference string
	switch {
	case err != nil:
		difference = "stop, because " + err.Error()
	case present.Summary() == set.Summary():
		return
	case present.Examples == nil:
		difference = "use only the split " + present.Split
	default:
		difference = "read it as " + present.Summary()
	}
	d.WarnNow(fmt.Sprintf("An earlier release began this experiment, which keeps its reading of %s. "+
		"A new one would %s. For a valid verdict, run again with --fresh.", set.Dir, difference))
}
