package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/dataio/labelled"
	"hone/dataio/records"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/loop/arms"
	"hone/loop/sample"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/baseline"
)

// This file connects the key before with a run.

// openBefore sets r.before, if the project has the key, and says what the control trains on.
func (d *realData) openBefore(ctx context.Context) (err error) {
	if d.Before == "" {
		return nil
	}
	d.before = d.newBeforeCommand()
	d.trainer.DatasetOf = d.before.DatasetOf

	if dir := d.BeforeFolder(); dir != "" {
		d.before.Folder, err = d.readBeforeFolder(ctx, dir)
		if err != nil {
			return d.KeyErrorf("before: %w", err)
		}
		return nil
	}

	d.Notef("before: Hone is compared with your own command, which is called once for each seed.")
	if !strings.Contains(d.Before, "{seed}") {
		d.Notef("That command gets no {seed}. If its own is fixed, all seeds train on the same samples of before.")
	}
	return nil
}

// newBeforeCommand returns the data of the key before, which its command supplies unless they get a folder.
func (d *realData) newBeforeCommand() *baseline.Data {
	worker := &embedded.Worker{
		Project: d.Project,
		Client:  d.client,
		PassEnv: d.options.PassEnv,
		Logger:  d.logger,
		Warn:    func(warning string) { d.WarnNow("before: " + warning) },
	}
	return &baseline.Data{Follower: &d.follower, Worker: worker}
}

func (d *realData) readBeforeFolder(ctx context.Context, dir string) (*labelled.Set, error) {
	defer activity.Begin("Reading the data of the key before")()

	if !project.Exists(dir) {
		if err := d.runSetup(ctx); err != nil {
			return nil, err
		}
	}
	if !project.Exists(dir) {
		return nil, fmt.Errorf("there is no folder %q; a command needs {dir} for its output, and {count}", d.Before)
	}

	options := d.Reading("")
	options.Format = cmp.Or(options.Format, "files")
	set, err := labelled.Read(dir, options)
	if errors.Is(err, labelled.ErrNoLabels) && !d.IsScript && records.IsTable(dir) {
		options.Format = "jsonl"
		set, err = labelled.Read(dir, options)
	}
	if err != nil {
		return nil, err
	}
	d.showSet("before", dir, set.Source)
	if size := d.BaseCampaign.Samples - d.BaseCampaign.SearchSamples; size != uint64(len(set.Examples)) {
		remedy := fmt.Sprintf(`For equal sizes, write "samples: %d" in %s.`, len(set.Examples), d.CampaignFile.Name)
		if len(set.Examples) < request.MinTilted {
			remedy += " Photographs steer so few samples only after a search."
		}
		d.Notef("Hone's arm has %s. %s", humanize.Count(size, "sample"), remedy)
	}

	err = checks.RefuseTestImages(ctx, d.Project, d.sources.TrainingPaths(), set.Paths(), d.WarnNow)
	if err != nil {
		return set, err
	}
	return set, d.tests.CheckRows(ctx, set)
}

// planBefore names the datasets of before. They are those of an earlier run if that also supplies Hone's samples, and
// nothing that the key names has changed.
func (r *experimentRun) planBefore() error {
	if r.before == nil {
		return nil
	}
	for _, campaign := range r.campaigns.Names(r.seeds) {
		if name := arms.Dataset(campaign); !sample.ValidName(name) {
			return fmt.Errorf("%s is too long for a dataset: shorten the name in %s", name, r.Path(r.CampaignFile.Name))
		}
	}
	if r.entry.Before.Experiment != "" {
		return nil
	}

	if r.sources.Mentions("HONE_ARM") && !r.sources.Mentions(`"before"`) {
		r.Notef(`Your code reads HONE_ARM. Check that it treats the arm "before" as the control.`)
	}

	c := &r.BaseCampaign
	source, isReused := r.sampleSource()
	inputs := project.DigestOfValues(r.Before, r.sources.BeforeDigests(), source,
		c.Space, c.Owner, c.Seed, c.Samples-c.SearchSamples, r.ClassFactor(), r.Script.Format)
	r.history.PlanBefore(inputs, isReused)
	return r.history.Save()
}

// importBefore imports the data of the arm before, unless its job is finished.
func (s *schedule) importBefore(ctx context.Context, j project.Job) error {
	missing, err := s.trainer.MissingRound(ctx, j.Campaign)
	if err == nil && missing > 0 {
		_, err = s.before.Import(ctx, j.SeedIndex)
	}
	return err
}

// datasetOfProgram returns [project.Job].Dataset for a job that follows the rounds itself. A mixture can be named only
// if the job starts after the last round.
func (s *schedule) datasetOfProgram(ctx context.Context, j project.Job, c *api.Campaign) (*string, error) {
	if j.Arm != arms.Before && !request.TrainsOnce(c) {
		return new(""), nil
	}
	dataset, err := s.before.DatasetOf(ctx, j, c.Round)
	return &dataset, err
}

// checkTrainedOnBefore returns an error unless a model of the arm before has trained on that arm's data.
func checkTrainedOnBefore(model api.Model) error {
	isOfArm := func(dataset string) bool { return arms.IsDataset(humanize.Unversioned(dataset)) }
	if slices.ContainsFunc(datasetsOf(model), isOfArm) {
		return nil
	}
	return fmt.Errorf("the job of %s has not reported that it trained on the data of before. It must read round.dataset "+
		"with this release's Python package, or else $HONE_ARM_DATASET; if it has, write "+
		"round.run(trained_on=round.dataset). Then run again with --fresh", model.ModelLine)
}
