package runcmd

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/internal/wait"
	"hone/server/comparison"
)

// This file schedules the training jobs. A job trains one arm of one seed, and keeps its slot for all of its rounds.
//
// The jobs start in order, each as soon as its first samples are published and a slot is free. The next seed's
// campaigns are created once the jobs of this seed have started, so they generate while those train, and never more
// than one seed ahead.

// trainAll trains both arms of every seed. After a failure it starts no further training, but lets those finish that
// have their samples: they may have run for hours.
func (r *run) trainAll(ctx context.Context) error {
	name := r.entry.Name
	starting, stopStarting := context.WithCancelCause(ctx)
	defer stopStarting(nil)

	freeSlots := make(chan int, r.jobs)
	for slot := range r.jobs {
		freeSlots <- slot
	}

	var running sync.WaitGroup
	start := func(j job) error {
		if err := r.awaitSamples(starting, j.Campaign); err != nil {
			return err
		}
		var slot int
		select {
		case slot = <-freeSlots:
			j.Slot = strconv.Itoa(slot)
		case <-starting.Done():
			return starting.Err()
		}

		running.Go(func() {
			if err := r.finishJob(ctx, starting, j); err != nil {
				stopStarting(err)
			}
			freeSlots <- slot // only now, so that no job starts after a failure
		})
		return nil
	}

	// Each step runs only if the earlier ones succeeded.
	var err error
	for seed := 0; seed < r.seeds && err == nil; seed++ {
		pair := comparison.SeedPair(name, seed)
		err = r.createCampaigns(starting, comparison.SeedName(name, seed), seed)
		if err == nil {
			err = start(r.newJob(pair.Control, comparison.ArmControl, seed))
		}
		if err == nil {
			err = start(r.newJob(pair.Campaign, comparison.ArmHone, seed))
		}
	}
	if err != nil {
		stopStarting(err)
	}

	finished := make(chan struct{})
	go func() {
		running.Wait()
		close(finished)
	}()
	select {
	case <-finished:
	case <-starting.Done():
		r.announceFailure(context.Cause(starting), finished)
	}
	return context.Cause(starting)
}

// announceFailure waits for the running jobs. If they take a while, it tells the user why the run has not ended.
func (r *run) announceFailure(cause error, finished <-chan struct{}) {
	if !wait.Within(time.Second, finished) && r.untilInterrupt.Err() == nil {
		r.notef("%v\nNo further training starts. Those that are running will finish, unless you press Ctrl-C.", cause)
	}
	<-finished
}

// finishJob trains an arm, unless an earlier run has, and checks its last model. It fails as early as it is clear that
// there is no verdict. ctx ends if a service fails, and starting also if another job does.
func (r *run) finishJob(ctx, starting context.Context, j job) error {
	if err := r.train(ctx, starting, j); err != nil {
		return err
	}
	if err := r.describeModel(r.untilInterrupt, j); err != nil {
		return err
	}

	r.mu.Lock()
	r.finishedArms[j.seed]++
	// A single seed's figures, or reused ones, can wait for the final result.
	showsFigures := r.finishedArms[j.seed] == 2 && r.seeds > 1 && r.trained
	r.mu.Unlock()
	if !showsFigures {
		return nil
	}

	pair := comparison.SeedPair(r.entry.Name, j.seed)
	result, err := comparison.Campaigns(ctx, r.client, []comparison.Pair{pair}, "")
	if err != nil {
		return r.noVerdictError(err)
	}
	r.notef("Seed %d of %d: %s", j.seed+1, r.seeds, result.Figures("Hone", comparison.ArmControl))
	return nil
}

// describeModel records on the server what a verdict must know about an arm's last model: the planned number of seeds,
// and the evaluation sets that are not held out. It does so once for each arm.
func (r *run) describeModel(ctx context.Context, j job) error {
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
	var overlapErr error
	training.Overlapping, overlapErr = r.overlappingSets(ctx, &model, training.Datasets)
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
