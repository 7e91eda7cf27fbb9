package runner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/like"
	"hone/runner/trainer"
	"hone/server/comparison"
	"hone/server/experiments"
)

// experimentRecord keeps the server's record of a run up to date, and fetches its verdicts.
type experimentRecord struct {
	client *api.Client
	plan   api.ExperimentPlan
	// stopHeartbeats returns once no heartbeat is in flight. It is nil if the server is too old to keep records.
	stopHeartbeats func()
}

// describeTraining says what the server cannot see of the training job. It judges the job by the project's source code.
func (r *run) describeTraining() api.ExperimentTraining {
	training := api.ExperimentTraining{
		ReadsArm: r.sources.Mentions("HONE_ARM"),
		// Many scripts have functions of their own such as index_to_label.
		ChoosesLabels: r.sources.Mentions("hone.to_label(") ||
			(r.sources.Mentions("from hone import") && r.sources.Mentions(" to_label")),
	}
	if set := r.trainer.Labelled; set != nil {
		training.Labels = len(set.Examples)
		training.LabelShare = r.Script.Labels.Share
	}

	if r.BeforeCommand() != "" {
		training.Before = "command"
	} else if r.Before != "" {
		training.Before = "folder"
	}
	if r.Before != "" && r.Camera.Enabled {
		training.CameraRenders = like.RenderCount(new(r.campaigns.FirstCampaign()))
	}
	return training
}

// beginExperiment records that an experiment is running. The caller must call finish or abandon.
func beginExperiment(ctx context.Context, client *api.Client, plan api.ExperimentPlan) (*experimentRecord, error) {
	plan.State = api.ExperimentRunning
	e := &experimentRecord{client: client, plan: plan}
	err := client.PutExperiment(ctx, plan)
	lacksRoute := errors.Is(err, loop.ErrNotFound)
	switch {
	case plan.Training.Before != "" && err != nil && (lacksRoute || strings.Contains(err.Error(), "training")):
		return nil, fmt.Errorf("the key before needs a server of this release: %w", err)
	case lacksRoute && len(plan.Arms) == 2:
		return e, nil
	case lacksRoute:
		return nil, errors.New("the key arms needs a newer server: upgrade it")
	case err != nil:
		return nil, fmt.Errorf("record the experiment: %w", err)
	}

	// Trainings may go on after a failure has ended ctx.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var heartbeats sync.WaitGroup
	heartbeats.Go(func() {
		for wait.Sleep(ctx, experiments.HeartbeatInterval) {
			_ = client.PutExperiment(ctx, plan) // the next heartbeat is the retry
		}
	})
	e.stopHeartbeats = func() {
		cancel()
		heartbeats.Wait()
	}
	return e, nil
}

// finish records the experiment's final state. Later calls do nothing.
func (e *experimentRecord) finish(ctx context.Context, state string) error {
	if e == nil || e.stopHeartbeats == nil || e.plan.State != api.ExperimentRunning {
		return nil
	}
	e.stopHeartbeats()
	e.plan.State = state
	return e.client.PutExperiment(ctx, e.plan)
}

// abandon records that the run has ended early, unless it is finished.
func (e *experimentRecord) abandon(ctx context.Context, isInterrupted bool) {
	state := api.ExperimentFailed
	if isInterrupted {
		state = api.ExperimentInterrupted
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), trainer.StopGrace)
	defer cancel()
	_ = e.finish(ctx, state) // otherwise the server notices that the heartbeats have stopped
}

// verdicts returns the verdict on each arm after the control, over the run's seeds or over all finished ones.
func (e *experimentRecord) verdicts(ctx context.Context, allSeeds bool) (verdicts []api.Verdict, _ error) {
	if e.stopHeartbeats == nil {
		return e.compareOnOlderServer(ctx)
	}

	for _, arm := range e.plan.Arms[1:] {
		options := api.VerdictOptions{Arm: arm}
		if !allSeeds {
			options.Seeds = e.plan.Seeds
		}
		verdict, err := e.client.Verdict(ctx, e.plan.Experiment, options)
		if err != nil {
			return nil, err
		}
		verdicts = append(verdicts, verdict)
	}
	return verdicts, nil
}

func (e *experimentRecord) compareOnOlderServer(ctx context.Context) ([]api.Verdict, error) {
	pairs := lists.Tabulate(e.plan.Seeds, func(seed int) comparison.Pair { return e.pair(arms.Hone, seed) })
	result, err := comparison.Campaigns(ctx, e.client, pairs, "")
	if err == nil {
		err = result.Explain(ctx)
	}

	verdict := result.Verdict(comparison.ArmTitle(arms.Hone), arms.Control)
	verdict.Outlook = result.Outlook()
	return []api.Verdict{verdict}, err
}

// pair returns an arm's campaign for a seed, and its control.
func (e *experimentRecord) pair(arm string, seed int) comparison.Pair {
	return comparison.Pair{
		Campaign: arms.Campaign(e.plan.Experiment, arm, seed),
		Control:  arms.Campaign(e.plan.Experiment, e.plan.Arms[0], seed),
	}
}
