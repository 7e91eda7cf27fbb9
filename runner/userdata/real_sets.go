package userdata

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"hone/dataset/files/export"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/realdata"
	"hone/dataset/files/recordfile"
	"hone/dataset/files/records"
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

// Read reads the data of the keys validation, ground_truth, like, labels and before. It follows the setup, which
// may write them. Unusable evaluation data stop only a new experiment, because an earlier release may have
// begun one with them.
func (d *Data) Read(ctx context.Context) error {
	_, isBegun, err := d.ws.Campaigns.Find(ctx, d.ws.CampaignsOf(arms.SeedName(d.ws.Entry.Name, 0))[0])
	if err == nil && !isBegun {
		err = d.ws.Sources.CheckCheckpointChoice()
	}
	if err != nil {
		return err
	}

	if err := d.ReadWithoutBefore(ctx); err != nil {
		return err
	}
	return d.openBefore(ctx)
}

// ReadWithoutBefore is Read without the key before.
func (d *Data) ReadWithoutBefore(ctx context.Context) error {
	_, isBegun, err := d.ws.Campaigns.Find(ctx, d.ws.CampaignsOf(arms.SeedName(d.ws.Entry.Name, 0))[0])
	if err != nil {
		return err
	}

	err = d.showEvaluationSets()
	if err != nil && !isBegun {
		return d.ws.KeyErrorf("%w", err)
	}
	if err != nil {
		d.ws.WarnNow(fmt.Sprintf("The verdict may be wrong: %v.", err))
	}
	if err := d.RefuseErasedTests(ctx); err != nil {
		return err
	}
	if err := d.ReadLabels(ctx); err != nil {
		return err
	}
	if err := d.chooseObjects(ctx); err != nil {
		return err
	}
	// The import of the photographs would notice an erased one only after the first samples.
	if images := d.Photographs.Folder; images != nil && !isBegun {
		return erased.Refuse(ctx, d.ws.Client, "like", images.Files)
	}
	return nil
}

// RefuseErasedTests returns an error if the evaluation data have an erased example.
func (d *Data) RefuseErasedTests(ctx context.Context) error {
	for _, name := range lists.SortedKeys(lists.Set(d.ws.Script.EvaluationData())) {
		key := "ground_truth"
		if name == d.ws.Script.Validation {
			key = "validation"
		}
		list := func() []string { return checks.EvaluationFiles(d.ws.Project, filepath.Clean(name)) }
		if err := erased.Refuse(ctx, d.ws.Client, key, list); err != nil {
			return err
		}
	}
	return nil
}

func (d *Data) showEvaluationSets() error {
	defer activity.Begin("Reading the evaluation data")()

	d.RealImages = nil
	d.ws.Trainer.TestMasks = map[string][]string{}
	if name := d.ws.Script.Validation; project.Exists(name) {
		if err := d.showValidation(name); err != nil {
			return fmt.Errorf("validation: %s: %w", name, err)
		}
	}

	for _, evalSet := range lists.SortedKeys(d.ws.Script.GroundTruth) {
		name := d.ws.Script.GroundTruth[evalSet]
		if !project.Exists(name) { // the training may write the set
			continue
		}
		set, err := groundtruth.Read(name, d.ws.Reading(evalSet))
		if err != nil {
			return fmt.Errorf("ground_truth: %s: %w", name, err)
		}
		d.showSet("ground_truth of "+evalSet, name, set)
		d.checkTestMasks(name, set)
		d.noteTestFiles(set)
		d.RealImages = append(d.RealImages, realimages.OfEvaluation("ground truth of "+evalSet, set))
	}
	return nil
}

func (d *Data) showValidation(name string) error {
	set, err := export.ReadValidation(name, d.ws.Reading(""))
	if err != nil {
		return err
	}

	// A command that names the data may read them in any format. Otherwise the trainer finds them through data.yaml.
	namesData := regexp.MustCompile(`\{data\}["']?/val\b|[=/\s"']` + regexp.QuoteMeta(filepath.Clean(name)) + `/`)
	if err := export.CheckValidation(set, d.ws.Script.Format, namesData.MatchString(d.ws.Train)); err != nil {
		return err
	}
	if d.ws.Script.Format == "files" {
		if err := set.ReadMasks(); err != nil { // the trainer may pair images and masks by itself
			d.ws.Notef("Hone cannot check the masks of %s: %v.", name, err)
		}
	}
	d.showSet("validation", name, set)
	d.checkTestMasks(name, set)
	d.noteTestFiles(set)
	d.RealImages = append(d.RealImages, realimages.OfEvaluation("validation", set))
	if d.ws.Script.Format == "coco" && set.Split != "" && set.Examples != nil {
		d.ws.Notef("The trainer finds this split's labels in {data}/%s.", export.COCOFileOf(name, set))
	}
	if d.ws.Script.Format == "imagefolder" && set.Examples != nil && set.Format != realdata.FormatClassFolders {
		d.ws.Notef("{data}/val_converted has these images in a folder for each class.")
	}
	return nil
}

// checkTestMasks warns of masks that a trainer could not use, and keeps the paths of all for a comparison of their values.
func (d *Data) checkTestMasks(name string, set *realdata.Set) {
	if set.Format != realdata.FormatMasks {
		return
	}
	d.ws.Trainer.TestMasks[name] = lists.Map(set.Examples, func(e realdata.Example) string { return set.Path(e.Masks[0]) })
	if problems := set.CheckMasks(); len(problems) > 0 {
		d.ws.WarnNow(humanize.Printable(fmt.Sprintf("%s of %s cannot be used: %v.",
			humanize.Count(len(problems), "mask"), name, problems[0])))
	}
}

// noteTestFiles keeps a set's files from a fleet. A table or a data.yaml may name images outside the key's path.
func (d *Data) noteTestFiles(set *realdata.Set) {
	images := lists.Map(set.Examples, func(example realdata.Example) string { return example.Image })
	files := lists.Filter(slices.Concat(images, set.LabelFiles), func(file string) bool { return file != "" })
	d.ws.Sources.TestFiles = append(d.ws.Sources.TestFiles, lists.Map(files, set.Path)...)
}

// showSet prints a set's size and classes, and what was left out.
func (d *Data) showSet(key, name string, set *realdata.Set) {
	if len(set.Examples) == 0 && d.ws.Script.Format == "jsonl" {
		if rows, _ := recordfile.Read(name); len(rows) > 0 { // the trainer may know other formats
			d.noteRealSet("%s: read %s as a table of %s, with the columns %s.", key, d.ws.Path(name),
				humanize.Count(len(rows), "row"), humanize.Printable(humanize.List(lists.SortedKeys(rows[0]))))
			return
		}
	}
	if len(set.Examples) == 0 {
		d.noteRealSet("%s: %s has %s%s, whose labels only the trainer reads.",
			key, d.ws.Path(name), humanize.Count(set.Size(), "file"), humanize.Optional(" in the split %s", set.Split))
		if suspicion, _ := set.SuspectMasks(); suspicion != "" {
			d.ws.Notef("%s", suspicion)
		}
		return
	}

	d.noteRealSet("%s: read %s as %s.", key, d.ws.Path(name), set.Summary())
	if d.ws.Script.Format == "jsonl" && records.IsTable(name) { // the files beside the table are unrelated
		return
	}
	notes, warnings := set.Remarks()
	for _, note := range notes {
		d.ws.Notef("%s", note)
	}
	for _, warning := range warnings {
		d.ws.WarnNow(warning)
	}
}

// noteRealSet prints a set's line, and keeps it for the result of --check.
func (d *Data) noteRealSet(format string, args ...any) {
	d.Descriptions = append(d.Descriptions, fmt.Sprintf(format, args...))
	d.ws.Notef(format, args...)
}
