package experiment

import (
	"context"
	"errors"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop/arms"
	"hone/runner/workspace"
)

// This file handles an experiment that cannot go on, because this release reads the project's files by other rules than
// the release that began it. A finished experiment keeps its result, and any other is replaced by a new one.

// errHasStoredResult says that the run must only show the result that the server has.
var errHasStoredResult = errors.New("the experiment is finished")

// leaveOutdatedTerms returns errHasStoredResult, or else workspace.ErrOutdated, after which a new experiment starts.
func (r *experimentRun) leaveOutdatedTerms(ctx context.Context) error {
	isComplete, err := r.isComplete(ctx)
	switch {
	case err != nil:
		return err
	case isComplete:
		return errHasStoredResult
	}
	r.ws.Notef("A new experiment starts, because the release that began %s read results and data by other rules.",
		r.ws.Entry.Name)
	r.ws.History.StartAnew()
	return workspace.ErrOutdated
}

// keepResultDespite returns errHasStoredResult if the real data of a finished experiment have another encoding.
// To convert them would be an edit, after which the experiment would train again. Otherwise it returns failure.
func (r *experimentRun) keepResultDespite(ctx context.Context, failure error) error {
	if !errors.Is(failure, usertext.ErrEncoding) {
		return failure
	}
	if isComplete, err := r.isComplete(ctx); err != nil || !isComplete {
		return failure
	}
	r.ws.Notef("Before you train again, correct this: %v.", failure)
	return errHasStoredResult
}

// isComplete reports whether the server has all samples and models of the run's seeds.
func (r *experimentRun) isComplete(ctx context.Context) (bool, error) {
	for seed := range r.seeds {
		for _, name := range r.ws.CampaignsOf(arms.SeedName(r.ws.Entry.Name, seed)) {
			isDone, err := r.isCampaignComplete(ctx, name)
			if err != nil || !isDone {
				return false, err
			}
		}
	}
	return true, nil
}

func (r *experimentRun) isCampaignComplete(ctx context.Context, name string) (bool, error) {
	c, found, err := r.ws.Campaigns.Find(ctx, name)
	if err != nil || !found {
		return false, err
	}
	if r.ws.Train == "" {
		return c.Ended(), nil
	}
	missing, err := r.ws.Trainer.MissingRound(ctx, name)
	return missing == 0, err
}

// showStoredResult shows the result of a finished experiment. It runs no generator, whose samples may differ by now,
// and leaves the server's record of the experiment as it is.
func (r *experimentRun) showStoredResult(ctx context.Context, show func(*Result) error) error {
	result, err := r.storedResult(ctx)
	if err != nil {
		return err
	}
	result.Reused = true
	figures, err := r.conclude(ctx, result)
	if err != nil {
		return err
	}

	result.Cost = &Cost{Seconds: time.Since(r.began).Seconds()}
	if err := workspace.CreateResultsDir(); err != nil {
		return err
	}
	if err := r.saveFolder(ctx, result, figures); err != nil {
		return err
	}
	return r.showResult(ctx, result, show)
}

func (r *experimentRun) storedResult(ctx context.Context) (*Result, error) {
	name := r.ws.Entry.Name
	r.finishedSeeds = lists.Indices(r.seeds)
	if r.ws.Train == "" {
		return &Result{Campaign: name}, nil
	}

	terms, err := workspace.StoredTerms(ctx, r.ws.Client, name)
	if err != nil {
		return nil, err
	}
	plan := api.ExperimentPlan{Experiment: name, Arms: r.ws.ArmNames(), Seeds: r.seeds, State: api.ExperimentDone}
	r.record = &experimentRecord{client: r.ws.Client, plan: plan, terms: terms}
	return r.fetchVerdicts(ctx, name)
}
