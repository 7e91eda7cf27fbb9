package runcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"hone/api"
	"hone/cli/runcmd/overlap"
	"hone/cli/runcmd/project"
	"hone/loop"
)

// readKnownExamples fills in r.known, and warns before any training if the validation images steer.
func (r *run) readKnownExamples(ctx context.Context) {
	r.known = overlap.NewChecker(r.Project, r.client, r.notef)
	isUndescribed := func(campaign string) bool { return !slices.Contains(r.entry.Described, campaign) }
	if !slices.ContainsFunc(r.allCampaigns(), isUndescribed) {
		return
	}

	var likeness struct{ Reference string }
	if r.BaseCampaign.TiltBy == loop.LikenessGate {
		_ = json.Unmarshal(r.BaseCampaign.GateSetups[loop.LikenessGate].Parameters, &likeness) // the server checks them
	}

	dataset := cmp.Or(r.entry.Photographs, likeness.Reference)
	folder := ""
	if r.photographs.Folder != nil && r.photographs.Dataset == dataset { // importing may have changed the images
		folder = r.Like
	}

	if err := r.known.Load(ctx, folder, dataset, r.sources.TrainingPaths()); err != nil {
		r.warnf("It is unknown whether the test examples are held out: %v.", err)
	}
}

// describeModel records on the server what a verdict must know about an arm's last model: the planned number of seeds,
// and the evaluation sets that are not held out. It does so once for each arm.
func (r *run) describeModel(ctx context.Context, j project.Job) error {
	r.mu.Lock()
	isDescribed := slices.Contains(r.entry.Described, j.Campaign)
	r.mu.Unlock()
	if isDescribed {
		return nil
	}

	model, err := r.lastModel(ctx, j.Campaign)
	if err != nil {
		return err
	}
	training := api.Training{Datasets: []string{j.Campaign}}
	if model.TrainedOn != "" {
		training.Datasets = strings.Split(model.TrainedOn, ", ")
	}
	if r.entry.PlansSeeds {
		training.PlannedSeeds = r.seeds
	}

	// The plan is recorded even if the overlaps are unknown.
	examples, overlapErr := queryRows[overlap.Example](ctx, r, model.Sequence, func(schema string) string {
		return queries.Text("tested_examples", schema, model.ModelLine, model.Version)
	})
	if overlapErr == nil {
		training.Overlapping, overlapErr = r.known.OverlappingSets(ctx, model.ModelLine, examples, training.Datasets)
	}
	_, err = r.client.DescribeTraining(ctx, model.ModelLine, model.Version, training)
	err = cmp.Or(overlapErr, err)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil { // as with an older server; the verdict is still valid for examples that are held out
		r.warnf("It is unknown whether the examples of %s are held out: %v.", j.Campaign, err)
		return nil
	}
	r.entry.Described = append(r.entry.Described, j.Campaign)
	return r.saveEntry()
}
