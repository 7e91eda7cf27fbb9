package experiment

import (
	"context"

	"hone/api"
	"hone/loop/arms"
	"hone/runner/generation/embedded"
	"hone/runner/userdata"
	"hone/runner/workspace"
)

// TryTraining trains one model on the campaign of hone run --check. It returns that model, and its evaluation sets that
// are not held out.
func TryTraining(
	ctx context.Context, ws *workspace.Workspace, data *userdata.Data,
) (model api.Model, overlapping []string, err error) {
	warnOfDocuments(ws)
	data.ReadKnownExamples(ctx, ws.Options.Seeds)

	trainings := newSchedule(ws, data, ws.Options.Seeds, nil /* record */)
	ws.Trainer.AfterRound = trainings.warnOfFirstModel
	job := trainings.newJob(ws.Entry.Name, arms.Hone, 0)

	// Watching also announces a job's requests for labels.
	stopWatching := embedded.Background(ctx, "campaign", ws.Fail, func(ctx context.Context) error {
		return ws.Follower.Watch(ctx, job.Campaign, func(*api.Campaign) (bool, error) { return false, nil })
	})
	defer stopWatching()

	if ws.IsScript {
		err = ws.Trainer.RunScript(ctx, ctx, job)
	} else {
		err = ws.Trainer.RunProgram(ctx, job)
	}
	if err != nil {
		return model, nil, err
	}

	model, err = trainings.lastModel(ctx, job.Campaign)
	if err != nil {
		return model, nil, err
	}
	overlapping, err = trainings.overlappingSets(ctx, model)
	return model, overlapping, err
}
