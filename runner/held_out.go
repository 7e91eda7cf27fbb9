package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/activity"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/project"
	"hone/runner/training/checks"
)

// readKnownExamples fills in r.known, and warns before any training if the test examples steer.
func (d *realData) readKnownExamples(ctx context.Context, seeds int) {
	defer activity.Begin("Reading the real examples, to tell whether the tests are held out")()

	d.known = checks.NewChecker(d.tests, d.client, d.Notef)
	sets := lists.SortedKeys(d.Script.Sets())
	if d.IsScript && lists.Count(sets, d.known.ReadsSteeringResults) == len(sets) {
		d.Notef("Warning: the verdict will be undecided, because the campaign learns from all results under outcomes " +
			"in hone.yaml. For a verdict, press Ctrl-C, and add a set of other examples that learn_from does not name.")
	}

	isUndescribed := func(campaign string) bool { return !slices.Contains(d.entry.Described, campaign) }
	if !slices.ContainsFunc(d.campaigns.Names(seeds), isUndescribed) {
		return
	}

	if d.trainer.Labelled != nil {
		d.known.AddLabelled(ctx, d.trainer.Labelled.Paths())
	}

	var likeness struct{ Reference string }
	if d.BaseCampaign.TiltBy == loop.LikenessGate {
		_ = json.Unmarshal(d.BaseCampaign.GateSetups[loop.LikenessGate].Parameters, &likeness) // the server checks them
	}

	dataset := cmp.Or(d.entry.Photographs, likeness.Reference)
	folder := ""
	if d.photographs.Folder != nil && d.photographs.Dataset == dataset { // importing may have changed the images
		folder = d.Like
	}

	if d.Terms.Objects.Alone { // the folder's other splits do not steer
		d.known.AddSteering(ctx, d.objects.Files())
		dataset = ""
		folder = ""
	}

	if err := d.known.Load(ctx, folder, dataset, d.sources.TrainingPaths()); err != nil {
		d.Warnf("It is unknown whether the test examples are held out: %v.", err)
	}
}

// describeModel records on the server what a verdict must know about an arm's last model: the planned number of seeds,
// and the evaluation sets that are not held out. It does so once for each arm.
func (s *schedule) describeModel(ctx context.Context, j project.Job) error {
	s.mu.Lock()
	isDescribed := slices.Contains(s.history.Current.Described, j.Campaign)
	s.mu.Unlock()
	if isDescribed {
		return nil
	}

	model, err := s.lastModel(ctx, j.Campaign)
	if err != nil {
		return err
	}
	if s.before != nil && j.Arm == arms.Before {
		if err := checkTrainedOnBefore(model); err != nil {
			return err
		}
	}

	training := api.Training{Datasets: datasetsOf(model)}
	if s.history.Current.PlansSeeds {
		training.PlannedSeeds = s.seeds
	}

	// The plan is recorded even if the overlaps are unknown.
	var overlapErr error
	training.Overlapping, overlapErr = s.overlappingSets(ctx, model)
	_, err = s.client.DescribeTraining(ctx, model.ModelLine, model.Version, training)
	err = cmp.Or(overlapErr, err)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, checks.ErrTrainsOnTest) {
		return fmt.Errorf("labels: %w", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil { // as with an older server; the verdict is still valid for examples that are held out
		s.Warnf("It is unknown whether the examples of %s are held out: %v.", j.Campaign, err)
		return nil
	}
	s.history.Current.Described = append(s.history.Current.Described, j.Campaign)
	return s.history.Save()
}

// datasetsOf returns the datasets that an arm's model was trained on. By default, that is its campaign's.
func datasetsOf(model api.Model) []string {
	return strings.Split(cmp.Or(model.TrainedOn, model.ModelLine), ", ")
}

// overlappingSets returns the evaluation sets of a model whose examples have also trained or steered.
func (s *schedule) overlappingSets(ctx context.Context, model api.Model) ([]string, error) {
	defer activity.Begin("Checking whether the tests are held out")()

	query := func(schema string) string {
		return queries.Text("tested_examples", schema, model.ModelLine, model.Version)
	}
	examples, err := queryRows[checks.Example](ctx, s.client, s.BaseCampaign.Space, model.Sequence, query)
	if err != nil {
		return nil, err
	}
	return s.known.OverlappingSets(ctx, model.ModelLine, examples, datasetsOf(model))
}
