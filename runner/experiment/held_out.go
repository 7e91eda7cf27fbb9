package experiment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/activity"
	"hone/loop/arms"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/training/trainer"
	"hone/runner/workspace"
)

// describeModel records on the server what a verdict must know about an arm's last model: the planned number of seeds,
// and the evaluation sets that are not held out. It does so once for each arm.
func (s *schedule) describeModel(ctx context.Context, j project.Job) error {
	s.mu.Lock()
	isDescribed := slices.Contains(s.ws.Entry.Described, j.Campaign)
	s.mu.Unlock()
	if isDescribed {
		return nil
	}

	model, err := s.lastModel(ctx, j.Campaign)
	if err != nil {
		return err
	}
	if s.data.Before != nil && j.Arm == arms.Before {
		if err := checkTrainedOnBefore(model); err != nil {
			return err
		}
	}

	training := api.Training{Datasets: trainer.DatasetsOf(model), PlannedSeeds: s.seeds}

	// The plan is recorded even if the overlaps are unknown.
	var overlapErr error
	training.Overlapping, overlapErr = s.overlappingSets(ctx, model)
	_, err = s.ws.Client.DescribeTraining(ctx, model.ModelLine, model.Version, training)
	err = cmp.Or(overlapErr, err)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if errors.Is(err, checks.ErrTrainsOnTest) {
		return fmt.Errorf("labels: %w", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil { // the verdict is still valid for examples that are held out
		s.ws.Warnf("It is unknown whether the examples of %s are held out: %v.", j.Campaign, err)
		return nil
	}
	s.ws.Entry.Described = append(s.ws.Entry.Described, j.Campaign)
	return s.ws.History.Save()
}

// overlappingSets returns the evaluation sets of a model whose examples have also trained or steered.
func (s *schedule) overlappingSets(ctx context.Context, model api.Model) ([]string, error) {
	defer activity.Begin("Checking whether the tests are held out")()

	query := func(schema string) string {
		return queries.Text("tested_examples", schema, model.ModelLine, model.Version)
	}
	examples, err := workspace.QueryRows[checks.Example](ctx, s.ws, model.Sequence, query)
	if err != nil {
		return nil, err
	}
	return s.data.Known.OverlappingSets(ctx, model.ModelLine, examples, trainer.DatasetsOf(model))
}
