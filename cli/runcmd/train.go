package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/program/placeholder"
)

// train runs the training job for an arm, unless an earlier run has completed it. ctx ends if a service fails, and
// starting also if another job does.
func (r *run) train(ctx, starting context.Context, j job) error {
	missing, err := r.missingRound(starting, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	c, err := r.client.Campaign(starting, j.Campaign)
	if err != nil {
		return err
	}

	// A job that has all its samples needs neither the worker nor the campaign, and so outlasts their failure.
	jobCtx := ctx
	if trainsOnce(&c) {
		j.FirstRound = strconv.Itoa(missing)
		jobCtx = r.untilInterrupt
		r.notef("%s: the samples are complete, and the training starts", j.Campaign)
	}

	before, err := r.beginJob(&j, missing == 1 || trainsOnce(&c))
	if err != nil {
		return err
	}

	// Report progress during the job, and stop the run if the campaign halts.
	stop := r.background(ctx, "campaign", func(ctx context.Context) error {
		return r.watch(ctx, j.Campaign, func(c *api.Campaign) (bool, error) {
			if c.Round != 2 || trainsOnce(c) { // the second round follows the first model
				return false, nil
			}
			return false, r.warnOfFirstModel(ctx, j)
		})
	})
	defer stop()

	switch {
	case r.isScript: // one command for each round
		err = r.runScript(starting, j)
	case r.external: // the user starts the job
		err = r.awaitJob(jobCtx, j)
	default:
		err = r.runJob(jobCtx, j, placeholder.Strict(r.Train))
	}

	endErr := r.endJob(j, before, err == nil)
	if err := cmp.Or(err, endErr, r.warnOfFirstModel(jobCtx, j)); err != nil {
		return err
	}

	// A job that exits successfully must have sealed a model for every round.
	missing, err = r.missingRound(jobCtx, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	return fmt.Errorf(
		`the training job (%s) exited without posting a model for round %d of %s.
It must take the placeholders {data} and {results}, or follow every round:
   for round in hone.Client().rounds():
       with round.run() as run:
           run.log(outcomes, eval_set="held-out")`, r.Train, missing, j.Campaign)
}

// beginJob checks for edits, and records a job in the history: the arms are comparable only if the same code trains
// them. It returns the result of [sources.beforeJob].
func (r *run) beginJob(j *job, fromScratch bool) (map[string]stamp, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.checkSources(); err != nil {
		return nil, err
	}
	r.trained = true

	if r.checkpoints == nil {
		r.checkpoints = watchCheckpoints(r.sources)
	}
	j.resumes = len(r.entry.Invocations[j.Campaign]) > 0
	r.checkpoints.begin(*j)
	return r.sources.beforeJob(), r.recordJob(j.Campaign, fromScratch)
}

// endJob notes which files a job has written. before is the result of beginJob.
func (r *run) endJob(j job, before map[string]stamp, succeeded bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sources.afterJob(before)

	shared := r.checkpoints.end(j, succeeded)
	if shared == "" || r.entry.SharedCheckpoint != "" {
		return nil
	}
	r.entry.SharedCheckpoint = shared
	r.printWarning(sharedCheckpointWarning(shared)) // recordEdits adds it to the result
	return r.saveEntry()
}

// sealedModels returns a campaign's sealed model versions, which are in the model line of the same name.
func (r *run) sealedModels(ctx context.Context, campaign string) ([]api.Model, error) {
	models, err := r.client.Models(ctx)
	return lists.Filter(models, func(m api.Model) bool { return m.ModelLine == campaign && m.Sealed }), err
}

// lastModel returns the model that stands for a trained arm in the verdict: the newest with outcomes.
func (r *run) lastModel(ctx context.Context, campaign string) (api.Model, error) {
	models, err := r.sealedModels(ctx, campaign)
	if err != nil {
		return api.Model{}, err
	}
	for _, model := range slices.Backward(models) {
		if model.Rows > 0 {
			return model, nil
		}
	}
	return api.Model{}, r.noVerdictError(invalid.Errorf("", "the training job of %s posted no outcomes", campaign))
}

// missingRound returns the first round of a campaign that needs a model and has no sealed one, or 0 if there is none
// and no further round will come.
func (r *run) missingRound(ctx context.Context, campaign string) (int, error) {
	c, err := r.liveCampaign(ctx, campaign)
	if err != nil {
		return 0, err
	}
	sealed, err := r.sealedModels(ctx, campaign)

	// Each round yields one sealed version, so the versions can be counted instead of matched to rounds. c.Round is the
	// latest round, and c.Rounds the planned number, which a campaign that ends early does not reach.
	if len(sealed) >= c.Round && (c.Ended() || len(sealed) >= c.Rounds) {
		return 0, err
	}
	if !trainsOnce(&c) {
		return len(sealed) + 1, err
	}

	// Only the last round needs a model. A job that ignores HONE_FIRST_ROUND may have been stopped at an earlier one.
	isOfLastRound := func(m api.Model) bool {
		datasets := strings.Split(m.TrainedOn, ", ")
		return m.Version == strconv.Itoa(c.Round) || slices.Contains(datasets, humanize.Versioned(campaign, c.Round))
	}
	if c.Ended() && slices.ContainsFunc(sealed, isOfLastRound) {
		return 0, err
	}
	return max(1, c.Round), err
}
