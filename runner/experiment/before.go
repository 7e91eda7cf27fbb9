package experiment

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop/arms"
	"hone/loop/sample"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/training/trainer"
)

// planBefore names the datasets of before. They are those of an earlier run if that also supplies Hone's samples, and
// nothing that the key names has changed.
func (r *experimentRun) planBefore() error {
	if r.data.Before == nil {
		return nil
	}
	for _, campaign := range r.ws.Campaigns.Names(r.seeds) {
		if name := arms.Dataset(campaign); !sample.ValidName(name) {
			return fmt.Errorf("%s is too long for a dataset: shorten the name in %s", name, r.ws.Path(r.ws.CampaignFile.Name))
		}
	}
	if r.ws.Entry.Before.Experiment != "" {
		return nil
	}

	if r.ws.Sources.Mentions("HONE_ARM") && !r.ws.Sources.Mentions(`"before"`) {
		r.ws.Notef(`Your code reads HONE_ARM. Check that it treats the arm "before" as the control.`)
	}

	c := &r.ws.BaseCampaign
	source, isReused := r.sampleSource()
	inputs := project.DigestOfValues(r.ws.Before, r.ws.Sources.BeforeDigests(), source,
		c.Space, c.Owner, c.Seed, c.Samples-c.SearchSamples, r.ws.ClassFactor(), r.ws.Script.Format)
	r.ws.History.PlanBefore(inputs, isReused)
	return r.ws.History.Save()
}

// importBefore imports the data of the arm before, unless its job is finished.
func (s *schedule) importBefore(ctx context.Context, j project.Job) error {
	missing, err := s.ws.Trainer.MissingRound(ctx, j.Campaign)
	if err == nil && missing > 0 {
		_, err = s.data.Before.Import(ctx, j.SeedIndex)
	}
	return err
}

// datasetOfProgram returns [project.Job].Dataset for a job that follows the rounds itself. A mixture can be named only
// if the job starts after the last round.
func (s *schedule) datasetOfProgram(ctx context.Context, j project.Job, c *api.Campaign) (*string, error) {
	if j.Arm != arms.Before && !request.TrainsOnce(c) {
		return new(""), nil
	}
	dataset, err := s.data.Before.DatasetOf(ctx, j, c.Round)
	return &dataset, err
}

// checkTrainedOnBefore returns an error unless a model of the arm before has trained on that arm's data.
func checkTrainedOnBefore(model api.Model) error {
	isOfArm := func(dataset string) bool { return arms.IsDataset(humanize.Unversioned(dataset)) }
	if slices.ContainsFunc(trainer.DatasetsOf(model), isOfArm) {
		return nil
	}
	return fmt.Errorf("the job of %s has not reported that it trained on the data of before. It must read round.dataset "+
		"with this release's Python package, or else $HONE_ARM_DATASET; if it has, write "+
		"round.run(trained_on=round.dataset). Then run again with --fresh", model.ModelLine)
}
