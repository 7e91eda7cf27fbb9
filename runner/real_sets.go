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
	"hone/runner/userdata/erased"
	"hone/runner/userdata/realimages"
)

// This file shows what the project's real data were read as, before anything is generated.

// readRealSets reads the data of the keys validation, ground_truth, like, labels and before. It follows the setup, which
// may write them. Unusable evaluation data stop only a new experiment, because an earlier release may have
// begun one with them.
func (r *run) readRealSets(ctx context.Context) error {
	_, isBegun, err := r.campaigns.Find(ctx, r.CampaignsOf(arms.SeedName(r.entry.Name, 0))[0])
	if err != nil {
		return err
	}

	err = r.showEvaluationSets()
	if err != nil && !isBegun {
		return r.KeyErrorf("%w", err)
	}
	if err != nil {
		r.WarnNow(fmt.Sprintf("The verdict may be wrong: %v.", err))
	}
	if err := r.refuseErasedTests(ctx); err != nil {
		return err
	}
	if err := r.readLabels(ctx); err != nil {
		return err
	}
	if err := r.chooseObjects(ctx); err != nil {
		return err
	}
	if images := r.photographs.Folder; images != nil && !isBegun { // their import would notice only after the first samples
		if err := erased.Refuse(ctx, r.client, "like", images.Files); err != nil {
			return err
		}
	}
	return r.openBefore(ctx)
}

// refuseErasedTests returns an error if the evaluation data have an erased example.
func (r *run) refuseErasedTests(ctx context.Context) error {
	for _, name := range lists.SortedKeys(lists.Set(r.Script.EvaluationData())) {
		key := "ground_truth"
		if name == r.Script.Validation {
			key = "validation"
		}
		list := func() []string { return checks.EvaluationFiles(r.Project, filepath.Clean(name)) }
		if err := erased.Refuse(ctx, r.client, key, list); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) showEvaluationSets() error {
	defer activity.Begin("Reading the evaluation data")()

	r.realImages = nil
	r.trainer.TestMasks = map[string][]string{}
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
		read := func(options realdata.Options) (*realdata.Set, error) { return groundtruth.Read(name, options) }
		set, err := read(r.Reading(evalSet))
		if err != nil {
			return fmt.Errorf("ground_truth: %s: %w", name, err)
		}
		r.showSet("ground_truth of "+evalSet, name, set)
		r.checkTestMasks(name, set)
		r.noteTestFiles(set)
		r.realImages = append(r.realImages, realimages.OfEvaluation("ground truth of "+evalSet, set))
		r.warnOfEarlierRules(set, evalSet, read)
	}
	return nil
}

func (r *run) showValidation(name string) error {
	read := func(options realdata.Options) (*realdata.Set, error) { return export.ReadValidation(name, options) }
	set, err := read(r.Reading(""))
	if err != nil {
		return err
	}

	// A command that names the data may read them in any format. Otherwise the trainer finds them through data.yaml.
	namesData := regexp.MustCompile(`\{data\}["']?/val\b|[=/\s"']` + regexp.QuoteMeta(filepath.Clean(name)) + `/`)
	if err := export.CheckValidation(set, r.Script.Format, namesData.MatchString(r.Train)); err != nil {
		return err
	}
	if r.Script.Format == "files" {
		if err := set.ReadMasks(); err != nil { // the trainer may pair them by itself
			r.Notef("Hone cannot check the masks of %s: %v.", name, err)
		}
	}
	r.showSet("validation", name, set)
	r.checkTestMasks(name, set)
	r.noteTestFiles(set)
	r.realImages = append(r.realImages, realimages.OfEvaluation("validation", set))
	r.warnOfEarlierRules(set, "", read)
	if r.Script.Format == "coco" && set.Split != "" && set.Examples != nil {
		r.Notef("The trainer finds this split's labels in {data}/%s.", export.COCOFileOf(name, set))
	}
	if r.Script.Format == "imagefolder" && set.Examples != nil && set.Format != realdata.FormatClassFolders {
		r.Notef("{data}/val_converted has these images in a folder for each class.")
	}
	return nil
}

// checkTestMasks warns of masks that a trainer could not use, and keeps the paths of all for a comparison of their values.
func (r *run) checkTestMasks(name string, set *realdata.Set) {
	if set.Format != realdata.FormatMasks {
		return
	}
	r.trainer.TestMasks[name] = lists.Map(set.Examples, func(e realdata.Example) string { return set.Path(e.Masks[0]) })
	if problems := set.CheckMasks(); len(problems) > 0 {
		r.WarnNow(humanize.Printable(fmt.Sprintf("%s of %s cannot be used: %v.",
			humanize.Count(len(problems), "mask"), name, problems[0])))
	}
}

// noteTestFiles keeps a set's files from a fleet. A table or a data.yaml may name images outside the key's path.
func (r *run) noteTestFiles(set *realdata.Set) {
	images := lists.Map(set.Examples, func(example realdata.Example) string { return example.Image })
	files := lists.Filter(slices.Concat(images, set.LabelFiles), func(file string) bool { return file != "" })
	r.sources.TestFiles = append(r.sources.TestFiles, lists.Map(files, set.Path)...)
}

// saveRealImages records the labelled real images that the experiment's page shows.
func (r *run) saveRealImages() error {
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
func (r *run) showSet(key, name string, set *realdata.Set) {
	if len(set.Examples) == 0 && r.Script.Format == "jsonl" {
		if rows, _ := recordfile.Read(name); len(rows) > 0 { // the trainer may know other formats
			r.noteRealSet("%s: read %s as a table of %s, with the columns %s.", key, r.Path(name),
				humanize.Count(len(rows), "row"), humanize.Printable(humanize.List(lists.SortedKeys(rows[0]))))
			return
		}
	}
	if len(set.Examples) == 0 {
		r.noteRealSet("%s: %s has %s%s, whose labels only the trainer reads.",
			key, r.Path(name), humanize.Count(set.Size(), "file"), humanize.Optional(" in the split %s", set.Split))
		if suspicion, _ := set.SuspectMasks(); suspicion != "" {
			r.Notef("%s", suspicion)
		}
		return
	}

	r.noteRealSet("%s: read %s as %s.", key, r.Path(name), set.Summary())
	if r.Script.Format == "jsonl" && records.IsTable(name) { // the files beside it are unrelated
		return
	}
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

// warnOfEarlierRules warns if the experiment keeps a reading of a set that a new one would not have.
func (r *run) warnOfEarlierRules(set *realdata.Set, evalSet string, read func(realdata.Options) (*realdata.Set, error)) {
	options := r.Reading(evalSet)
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
	r.WarnNow(fmt.Sprintf("An earlier release began this experiment, which keeps its reading of %s. A new one would %s. "+
		"For a valid verdict, run again with --fresh.", set.Dir, difference))
}
