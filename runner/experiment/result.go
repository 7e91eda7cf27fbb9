package experiment

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/runner/generation/results"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/server/report"
)

const reportFile = "report.html"

// Result is the output of `run --output json`. A project without a training job has no comparison.
type Result struct {
	// Verdict is that on Hone's arm, and FurtherArms has those on the arms that the project names.
	*api.Verdict
	FurtherArms []api.Verdict `json:"further_arms,omitempty"`
	Experiment  string        `json:"experiment,omitempty"`
	// Reused says that earlier runs did all the work.
	Reused          bool   `json:"reused"`
	Campaign        string `json:"campaign"`
	ControlCampaign string `json:"control_campaign,omitempty"`
	Dataset         string `json:"dataset"`
	Report          string `json:"report"`
	// Folder has the run's files, and Training the results of the last training in Hone's arm, if it left any.
	Folder   string `json:"folder"`
	Training string `json:"training,omitempty"`
	// ExportCommand exports the dataset in the training format, and MakeCommand generates more of the best arm.
	ExportCommand string `json:"export_command"`
	MakeCommand   string `json:"make_command,omitempty"`
	// NightlyKeys has the line that hone night needs, if the project could have that line but lacks it.
	NightlyKeys string `json:"nightly_keys,omitempty"`
	// Tilt is set if the campaign has tilt_by, which steers it by the scores that a gate gives to training samples.
	Tilt *report.GateTilt `json:"tilt,omitempty"`
	// FittedSpace is the path of the space with the latest tilt, if any round is tilted.
	FittedSpace string      `json:"fitted_space,omitempty"`
	Advice      *api.Advice `json:"advice,omitempty"`
	Cost        *Cost       `json:"cost"`
	// Warnings includes those of the comparison.
	Warnings []string `json:"warnings"`

	description *report.Experiment
}

// Description returns the first part of the report. It is nil without a verdict.
func (r *Result) Description() *report.Experiment { return r.description }

// Fields returns the run's cost, files and commands, each after its name. Some may be empty.
func (r *Result) Fields() []string {
	took := ""
	if r.Cost != nil { // an interrupted run has no cost
		took = r.Cost.String()
	}
	return []string{
		"took", took,
		"dataset", r.Dataset,
		"report", r.Report,
		"folder", r.Folder,
		"last training", r.Training,
		"fitted space", r.FittedSpace,
		"to export", r.ExportCommand,
		"to make more", r.MakeCommand,
	}
}

// complete runs the campaigns of every seed to their end, and gathers the report.
func (r *experimentRun) complete(ctx context.Context, name string) (*Result, *report.Numbers, error) {
	finish := r.compare
	if r.ws.Train == "" {
		finish = r.generate // there are no models to compare
	}
	result, err := finish(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	figures, err := r.conclude(ctx, result)
	return result, figures, err
}

// conclude adds the warnings about edits to the result of a finished experiment, and gathers the report.
func (r *experimentRun) conclude(ctx context.Context, result *Result) (*report.Numbers, error) {
	if result.Reused {
		r.ws.Notef("This is the earlier result. After a change of data or of the environment, --fresh runs again.")
	}

	defer activity.Begin("Writing the report")()

	if err := r.recordEdits(); err != nil {
		return nil, err
	}
	return r.gatherReport(ctx, result)
}

// gatherReport adds the dataset, the warnings and the steering to a result, and returns the data of its report.
func (r *experimentRun) gatherReport(ctx context.Context, result *Result) (*report.Numbers, error) {
	if err := r.checkFleetAudits(ctx); err != nil {
		return nil, err
	}

	// Collect all warnings before writing the report, which shows those of the comparison.
	if err := r.warnOfShortfalls(ctx); err != nil {
		return nil, err
	}

	dataset, err := r.ws.Client.Dataset(ctx, result.Campaign, 0) // the latest version
	if err != nil {
		return nil, err
	}
	result.Dataset = humanize.Versioned(dataset.Name, dataset.Version)
	if result.Verdict != nil && result.Data != nil {
		result.Dataset = result.Data.Dataset
	}
	r.data.WarnOfSamples(ctx, dataset, r.ws.IsScript && !result.Reused)

	fitted, err := results.SaveSpace(ctx, r.ws.Client, result.Campaign, project.ResultsDir(result.Campaign))
	if err != nil {
		r.ws.Warnf("The fitted space was not written: %v.", err)
	} else if fitted != "" {
		result.FittedSpace = r.ws.Path(fitted)
	}

	result.Warnings = append([]string{}, r.ws.Warnings()...)
	if result.Verdict != nil { // the report reads the comparison's own list
		result.Verdict.Warnings = result.Warnings
	}

	figures, err := report.Gather(ctx, r.ws.Client, report.Options{
		Campaign:   result.Campaign,
		Control:    result.ControlCampaign,
		Comparison: result.Verdict,
		Renders:    reuse.Renders,
		Now:        time.Now(),
	})
	if err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	result.Report = r.ws.Path(reportFile)
	result.Tilt = figures.GateTilt
	result.Advice = figures.Advice
	result.description = figures.Experiment()
	return figures, nil
}

// generate waits for the campaign of a project without a training job.
func (r *experimentRun) generate(ctx context.Context, name string) (*Result, error) {
	c, err := r.ws.Client.Campaign(ctx, name)
	if err != nil {
		return nil, err
	}
	result := &Result{Campaign: name, Reused: c.Ended() && !r.ws.Campaigns.Created}
	if err := r.ws.Follower.AwaitSamples(ctx, name); err != nil {
		return nil, err
	}
	r.finishedSeeds = []int{0}
	return result, nil
}

// compare trains all arms of every seed, and fetches the verdicts.
func (r *experimentRun) compare(ctx context.Context, name string) (*Result, error) {
	trainings := newSchedule(r.ws, r.data, r.seeds, r.record)
	err := trainings.trainAll(ctx)
	r.finishedSeeds = trainings.finishedSeeds()
	if err != nil {
		return nil, err
	}

	result, err := r.fetchVerdicts(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := r.record.finish(ctx, api.ExperimentDone); err != nil {
		return nil, err
	}
	r.ws.History.EndCorrections()
	r.sendTestImages(ctx)
	result.Reused = !trainings.trained
	return result, nil
}

// fetchVerdicts returns a result with the verdicts on the finished seeds, and keeps their warnings.
func (r *experimentRun) fetchVerdicts(ctx context.Context, name string) (*Result, error) {
	byArm, err := r.record.verdicts(ctx, r.ws.Options.AllSeeds)
	if err != nil {
		return nil, noVerdictError(r.ws.Project, err)
	}

	r.ws.Keep(byArm[0].Warnings...)
	for _, verdict := range byArm[1:] {
		for _, warning := range verdict.Warnings {
			if !slices.Contains(r.ws.Warnings(), warning) {
				r.ws.Warnf("Arm %s: %s", verdict.Arm, warning)
			}
		}
	}

	var separate []string // the seeds whose arms were trained by different runs
	for _, seed := range r.finishedSeeds {
		if seedName := arms.SeedName(name, seed); !r.ws.Entry.TrainedTogether(r.ws.CampaignsOf(seedName)) {
			separate = append(separate, seedName)
		}
	}
	if len(separate) > 0 {
		r.ws.Warnf("The arms of %s were trained by different invocations of hone run. If data, packages or environment "+
			"variables changed in between, run again with --fresh.", humanize.List(separate))
	}
	first := r.record.pair(arms.Hone, r.finishedSeeds[0])
	result := &Result{
		Verdict:         &byArm[0],
		FurtherArms:     byArm[1:],
		Experiment:      name,
		Campaign:        first.Campaign,
		ControlCampaign: first.Control,
	}
	if r.ws.Before != "" { // the data of before do not come from the space
		return result, nil
	}
	return result, r.warnOfUnequalStarts(ctx, first)
}

// isFinished reports whether earlier runs have trained all arms of a seed.
func (r *experimentRun) isFinished(ctx context.Context, seed int) bool {
	for _, campaign := range r.ws.CampaignsOf(arms.SeedName(r.ws.Entry.Name, seed)) {
		if len(r.ws.Entry.Invocations[campaign]) == 0 { // no run has trained this arm
			return false
		}
		if missing, err := r.ws.Trainer.MissingRound(ctx, campaign); err != nil || missing > 0 {
			return false
		}
	}
	return true
}

// recordEdits notes in the history whether the campaigns may stem from several versions of the project's files. It
// warns of what this run or an earlier one has noted.
func (r *experimentRun) recordEdits() error {
	r.ws.Entry.SuspectConfigFile = cmp.Or(r.ws.Entry.SuspectConfigFile, r.ws.Sources.AppearedDuringJobs())
	if r.ws.Entry.SuspectConfigFile != "" {
		r.ws.Warnf("%s appeared during the run. If the job reads it but did not write it, the arms are not comparable: "+
			"run again with --fresh.", r.ws.Path(r.ws.Entry.SuspectConfigFile))
	}

	if name := r.ws.Entry.SharedCheckpoint; name != "" {
		r.ws.Keep(project.SharedCheckpointWarning(name))
	}

	r.ws.Sources.ForgetUnreadEdits(r.ws.Entry.Files)
	if name := r.ws.Sources.EditedDuringJobs(); name != "" {
		r.ws.Warnf("%s changed during the run, so the arms may not be comparable. If the job writes that file, list it "+
			"under ignore in hone.yaml.", r.ws.Path(name))
		r.ws.Entry.EditedMidway = true
	} else if r.ws.Entry.EditedMidway {
		r.ws.Warnf("The project was edited after these campaigns began, so the models may differ for that reason too. " +
			"The campaigns keep their first documents.")
	}
	return r.ws.History.Save()
}

// warnOfUnequalStarts warns if the arms' first rounds, which no evidence has steered, have different distributions.
func (r *experimentRun) warnOfUnequalStarts(ctx context.Context, pair verdicts.Pair) error {
	// The shares of all levels in the base distribution: first the control's, then those of Hone's arm.
	var shares [2][]float64
	for side, campaign := range []string{pair.Control, pair.Campaign} {
		round, err := r.ws.Client.Round(ctx, campaign, 1, 0)
		if err != nil || round.Decision == nil {
			return err
		}
		for _, marginal := range round.Decision.Base {
			for _, level := range marginal.Levels {
				shares[side] = append(shares[side], level.Share)
			}
		}
	}

	withinOnePoint := func(a, b float64) bool { return math.Abs(a-b) < 0.01 }
	// The factors of a camera, which only Hone's arm has, come last.
	if !slices.EqualFunc(shares[0], lists.Head(shares[1], len(shares[0])), withinOnePoint) {
		r.ws.Warnf(`The arms differ from their first round on, so the gain is not that of steering alone. `+
			`With "floor: 0" in the policy %s, both start from the space's target.`, r.ws.BaseCampaign.Policy)
	}
	return nil
}

// noVerdictError wraps an error of the comparison, and adds a remedy for the training job if its outcomes are at fault.
func noVerdictError(p *project.Project, err error) error {
	problem, ok := invalid.As(err)
	switch {
	case !ok:
		return fmt.Errorf("compare the models: %w", err)
	case problem.Field == "query": // such as a timeout on a busy machine
		return fmt.Errorf("the query that compares the models failed: %s. Run the same command again", problem.Problem)
	case problem.Field == "verdict": // the error has a remedy of its own
		return fmt.Errorf("there is no verdict: %s; %s", problem.Problem, problem.Remedy)
	case p.IsScript:
		return fmt.Errorf("there is no verdict: %s. In both arms, the script must list the same examples", problem.Problem)
	}
	return fmt.Errorf(`there is no verdict: %s. In both arms, the job must log the same examples: `+
		`run.log(outcomes, eval_set="held-out")`, problem.Problem)
}
