package experiment

import (
	"context"
	"fmt"
	"sync"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/dataset/files/export"
	"hone/internal/errcode"
	"hone/loop/arms"
	"hone/runner/training/trainer"
	"hone/runner/userdata/photos"
	"hone/runner/workspace"
	"hone/server/experiments"
)

// experimentRecord keeps the server's record of a run up to date, and fetches its verdicts.
type experimentRecord struct {
	client *api.Client
	plan   api.ExperimentPlan
	// stopHeartbeats returns once no heartbeat is in flight. It is nil unless begin has succeeded.
	stopHeartbeats func()

	// mu guards terms. changed wakes the heartbeat that sends them.
	mu      sync.Mutex
	terms   api.ExperimentTerms
	changed chan struct{}
}

// describeTraining says what the server cannot see of the training job. It judges the job by the project's source code.
func (r *experimentRun) describeTraining() api.ExperimentTraining {
	training := api.ExperimentTraining{
		ReadsArm: r.ws.Sources.Mentions("HONE_ARM"),
		// Many scripts have functions of their own such as index_to_label.
		ChoosesLabels: r.ws.Sources.Mentions("hone.to_label(") ||
			(r.ws.Sources.Mentions("from hone import") && r.ws.Sources.Mentions(" to_label")),
	}
	if set := r.ws.Trainer.Labelled; set != nil {
		training.Labels = len(set.Examples)
		training.LabelShare = r.ws.Script.Labels.Share
	}

	if r.ws.BeforeCommand() != "" {
		training.Before = "command"
	} else if r.ws.Before != "" {
		training.Before = "folder"
	}
	if r.ws.Before != "" && r.ws.Camera.Enabled {
		training.CameraRenders = photos.RenderCount(new(r.ws.Campaigns.FirstCampaign()))
	}
	return training
}

// recordExperiment sets r.record, if the project has a training job. The caller must call finish or abandon.
func (r *experimentRun) recordExperiment(ctx context.Context) error {
	if r.ws.Train == "" {
		return nil
	}
	terms, err := r.nextTerms(ctx)
	if err != nil {
		return err
	}
	if err := r.saveRealImages(); err != nil {
		return err
	}

	plan := api.ExperimentPlan{
		Experiment: r.ws.Entry.Name,
		Project:    r.ws.BaseCampaign.Name,
		Owner:      r.ws.BaseCampaign.Owner,
		Space:      r.ws.BaseCampaign.Space,
		Arms:       r.ws.ArmNames(),
		Seeds:      r.seeds,
		State:      api.ExperimentRunning,
		Training:   r.describeTraining(),
	}
	r.record = &experimentRecord{client: r.ws.Client, plan: plan, terms: terms, changed: make(chan struct{}, 1)}
	if !r.ws.IsEmbedded() {
		r.ws.History.OnSave = func() { r.record.update(func(t *api.ExperimentTerms) { t.History = r.ws.Entry.Shared() }) }
	}
	return r.record.begin(ctx, r.ws.Fail)
}

// nextTerms returns the terms with which the run begins or continues its experiment.
func (r *experimentRun) nextTerms(ctx context.Context) (api.ExperimentTerms, error) {
	terms, err := workspace.StoredTerms(ctx, r.ws.Client, r.ws.Entry.Name)
	if terms.ID != r.ws.Entry.Suffix {
		numbering := r.ws.ValidationNumbering() // the first training replaces this numbering with its own
		terms = api.ExperimentTerms{ID: r.ws.Entry.Suffix, Format: numbering.Format, Classes: numbering.Classes}
		if !r.ws.IsEmbedded() && !r.ws.Entry.EditedMidway {
			terms.Sources = r.ws.SummariseSources(r.data.Photographs.Dataset)
		}
	}

	terms.Run++
	terms.Runner = r.ws.Entry.Runner
	terms.SpaceVersion = r.ws.Entry.SpaceVersion
	if !r.ws.IsEmbedded() {
		terms.History = r.ws.Entry.Shared()
	}
	return terms, err
}

// begin records that the experiment is running. It calls fail if another machine takes the experiment over.
func (e *experimentRecord) begin(ctx context.Context, fail func(error)) error {
	if err := e.put(ctx); err != nil {
		return fmt.Errorf("record the experiment: %w", err)
	}

	// Trainings may go on after a failure has ended ctx.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := make(chan struct{})
	var heartbeats sync.WaitGroup
	heartbeats.Go(func() { e.sendHeartbeats(ctx, stop, fail) })
	e.stopHeartbeats = func() {
		defer cancel()
		close(stop)

		// A cancelled heartbeat could still arrive after the final state.
		timeout := time.AfterFunc(time.Second, cancel)
		heartbeats.Wait()
		timeout.Stop()
	}
	return nil
}

func (e *experimentRecord) sendHeartbeats(ctx context.Context, stop <-chan struct{}, fail func(error)) {
	for {
		select {
		case <-stop:
			return
		case <-e.changed:
		case <-time.After(experiments.HeartbeatInterval):
		}

		// After any other error, the next heartbeat is the retry.
		err := e.put(ctx)
		if api.HasCode(err, errcode.TakenOver) || api.HasCode(err, errcode.NameTaken) {
			fail(err)
		}
	}
}

// put sends the plan with the present terms.
func (e *experimentRecord) put(ctx context.Context) error {
	plan := e.plan
	e.mu.Lock()
	plan.Terms = new(e.terms)
	e.mu.Unlock()
	return e.client.PutExperiment(ctx, plan)
}

// update changes the terms, and has them sent soon.
func (e *experimentRecord) update(change func(*api.ExperimentTerms)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change(&e.terms)
	select {
	case e.changed <- struct{}{}:
	default:
	}
}

// noteClasses records the classes of a training, if it is of the first seed of Hone's arm.
func (e *experimentRecord) noteClasses(campaign string, numbering export.Numbering) {
	if campaign != e.pair(arms.Hone, 0).Campaign {
		return
	}
	e.update(func(t *api.ExperimentTerms) {
		t.Format = numbering.Format
		t.Classes = numbering.Classes
	})
}

// format returns the layout of the training data, or "" if it is unknown. e may be nil.
func (e *experimentRecord) format() (format string) {
	if e == nil {
		return ""
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.terms.Format
}

// finish records the experiment's final state. Later calls do nothing.
func (e *experimentRecord) finish(ctx context.Context, state string) error {
	if e == nil || e.stopHeartbeats == nil || e.plan.State != api.ExperimentRunning {
		return nil
	}
	e.stopHeartbeats()
	e.plan.State = state
	return e.put(ctx)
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
func (e *experimentRecord) verdicts(ctx context.Context, allSeeds bool) (all []api.Verdict, _ error) {
	for _, arm := range e.plan.Arms[1:] {
		options := api.VerdictOptions{Arm: arm}
		if !allSeeds {
			options.Seeds = e.plan.Seeds
		}
		verdict, err := e.client.Verdict(ctx, e.plan.Experiment, options)
		if err != nil {
			return nil, err
		}
		all = append(all, verdict)
	}
	return all, nil
}

// pair returns an arm's campaign for a seed, and its control.
func (e *experimentRecord) pair(arm string, seed int) verdicts.Pair {
	return verdicts.Pair{
		Campaign: arms.Campaign(e.plan.Experiment, arm, seed),
		Control:  arms.Campaign(e.plan.Experiment, e.plan.Arms[0], seed),
	}
}
