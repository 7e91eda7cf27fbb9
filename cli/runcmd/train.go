package runcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"hone/api"
	"hone/cli/runcmd/jobqueue"
	"hone/cli/runcmd/project"
	"hone/cli/runcmd/trainer"
	"hone/internal/invalid"
	"hone/loop/arms"
	"hone/server/comparison"
)

// trainAll trains every arm of every seed. A campaign is created when the jobs before it have started. So it generates
// while those train, and a further arm finds the samples of Hone's arm in the cache.
func (r *run) trainAll(ctx context.Context) error {
	var tasks []jobqueue.Task
	for seed := range r.seeds {
		for _, arm := range r.ArmNames() {
			j := r.newJob(arms.Campaign(r.entry.Name, arm, seed), arm, seed)
			prepare := func(starting context.Context) error {
				if arm != arms.Hone {
					if err := r.createCampaigns(starting, seed, arm); err != nil {
						return err
					}
				}
				return r.awaitSamples(starting, j.Campaign)
			}
			train := func(starting context.Context, slot int) error {
				j.Slot = strconv.Itoa(slot)
				return r.finishJob(ctx, starting, j)
			}
			tasks = append(tasks, jobqueue.Task{Prepare: prepare, Run: train})
		}
	}

	return jobqueue.Run(ctx, tasks, r.jobs, func(cause error) {
		if r.untilInterrupt.Err() == nil {
			r.notef("%v\nNo further training starts. Those that are running will finish, unless you press Ctrl-C.", cause)
		}
	})
}

// finishJob trains an arm, unless an earlier run has, and checks its last model. It fails as early as it is clear that
// there is no verdict. ctx ends if a service fails, and starting also if another job does.
func (r *run) finishJob(ctx, starting context.Context, j project.Job) error {
	if err := r.train(ctx, starting, j); err != nil {
		return err
	}
	if err := r.describeModel(r.untilInterrupt, j); err != nil {
		return err
	}

	r.mu.Lock()
	r.finishedArms[j.SeedIndex]++
	// A single seed's figures, or reused ones, can wait for the final result.
	showsFigures := r.finishedArms[j.SeedIndex] == len(r.ArmNames()) && r.seeds > 1 && r.trained
	r.mu.Unlock()
	if !showsFigures {
		return nil
	}

	for _, arm := range r.ArmNames()[1:] {
		result, err := comparison.Campaigns(ctx, r.client, []comparison.Pair{r.record.pair(arm, j.SeedIndex)}, "")
		if err != nil {
			return r.noVerdictError(err)
		}
		r.notef("Seed %d of %d: %s", j.SeedIndex+1, r.seeds, result.Figures(comparison.ArmTitle(arm), arms.Control))
	}
	return nil
}

// train runs the training job for an arm, unless an earlier run has completed it. ctx ends if a service fails, and
// starting also if another job does.
func (r *run) train(ctx, starting context.Context, j project.Job) error {
	missing, err := r.trainer.MissingRound(starting, j.Campaign)
	if err != nil || missing == 0 {
		return err
	}
	c, err := r.client.Campaign(starting, j.Campaign)
	if err != nil {
		return err
	}

	// A job that has all its samples needs neither the worker nor the campaign, and so outlasts their failure.
	jobCtx := ctx
	if trainer.TrainsOnce(&c) {
		j.FirstRound = strconv.Itoa(missing)
		jobCtx = r.untilInterrupt
		r.notef("%s: the samples are complete, and the training starts", j.Campaign)
	}

	before, err := r.beginJob(&j, missing == 1 || trainer.TrainsOnce(&c))
	if err != nil {
		return err
	}

	// Report progress during the job, and stop the run if the campaign halts.
	stop := r.background(ctx, "campaign", func(ctx context.Context) error {
		return r.watch(ctx, j.Campaign, func(c *api.Campaign) (bool, error) {
			if c.Round != 2 || trainer.TrainsOnce(c) { // the second round follows the first model
				return false, nil
			}
			return false, r.warnOfFirstModel(ctx, j)
		})
	})
	defer stop()

	if r.IsScript { // one command for each round
		err = r.trainer.RunScript(starting, r.untilInterrupt, j)
	} else {
		err = r.trainer.RunProgram(jobCtx, j)
	}

	endErr := r.endJob(j, before, err == nil)
	if err := cmp.Or(err, endErr, r.warnOfFirstModel(jobCtx, j)); err != nil {
		return err
	}

	// A job that exits successfully must have sealed a model for every round.
	missing, err = r.trainer.MissingRound(jobCtx, j.Campaign)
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
// them. It returns the result of [project.Sources.BeforeJob].
func (r *run) beginJob(j *project.Job, fromScratch bool) (map[string]project.Stamp, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.checkSources(); err != nil {
		return nil, err
	}
	r.trained = true

	if r.checkpoints == nil {
		r.checkpoints = project.WatchCheckpoints(r.sources)
	}
	j.Resumes = len(r.entry.Invocations[j.Campaign]) > 0
	r.checkpoints.Begin(*j)
	return r.sources.BeforeJob(), r.recordJob(j.Campaign, fromScratch)
}

// endJob notes which files a job has written. before is the result of beginJob.
func (r *run) endJob(j project.Job, before map[string]project.Stamp, succeeded bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sources.AfterJob(before)

	shared := r.checkpoints.End(j, succeeded)
	if shared == "" || r.entry.SharedCheckpoint != "" {
		return nil
	}
	r.entry.SharedCheckpoint = shared
	r.printWarning(project.SharedCheckpointWarning(shared)) // recordEdits adds it to the result
	return r.saveEntry()
}

// lastModel returns the model that stands for a trained arm in the verdict: the newest with outcomes.
func (r *run) lastModel(ctx context.Context, campaign string) (api.Model, error) {
	models, err := r.trainer.SealedModels(ctx, campaign)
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

func (r *run) newJob(campaign, arm string, seed int) project.Job {
	return project.Job{
		Server:     cmp.Or(r.remoteURL, r.serverURL),
		Campaign:   campaign,
		Arm:        arm,
		Seed:       fmt.Sprint((r.BaseCampaign.Seed + uint64(seed)) % (1 << 31)), // many libraries accept only 31 bits
		FirstRound: "1",
		SeedIndex:  seed,
		History:    r.entry.Suffix,
	}
}
