package experiments

import (
	"fmt"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/loop/sample"
	"hone/loop/space"
)

// This file says what the arms of an experiment with the control before were trained on, and what that has cost.

// describeData adds both sides' data to a verdict, and says if their sizes differ.
func (e *subject) describeData(s *state.State, v *api.Verdict) {
	v.Before = meanData(lists.Map(v.Runs, func(run api.PairedRun) api.ArmData { return dataOf(s, run.ControlCampaign) }))
	v.Before.Renders = 0
	if e.Training.Before == "command" {
		v.Before.Renders = v.Before.Samples
	}
	if v.Arm == arms.LabelsAlone {
		return
	}
	v.Data = meanData(lists.Map(v.Runs, func(run api.PairedRun) api.ArmData { return dataOf(s, run.Campaign) }))

	if v.Before.Samples == 0 || v.Data.Samples == 0 {
		v.Scope += " Some training data are no longer available, so the arms' sizes are unknown."
		return
	}

	title := verdicts.ArmTitle(v.Arm)
	v.Scope += fmt.Sprintf(" For each seed, %s cost %s, and before %s.",
		title, humanize.Count(v.Data.Renders, "render"), humanize.Thousands(v.Before.Renders))
	c, exists := s.Campaign(v.Runs[0].Campaign)
	if exists && e.Training.CameraRenders > 0 && space.HasCamera(s.CampaignSpace(&c).Space) {
		v.Scope += fmt.Sprintf(" Fitting the camera cost %s more, once.", humanize.Thousands(e.Training.CameraRenders))
	}
	if v.Data.FromBefore > 0 {
		v.Scope += fmt.Sprintf(" In %s's data, %s of before replace its first ones.",
			title, humanize.Count(v.Data.FromBefore, "sample"))
	}

	hasErasures := slices.ContainsFunc(v.Runs, func(run api.PairedRun) bool {
		version, _ := s.TrainingData(run.ControlCampaign)
		return version.Erased() > 0
	})
	if hasErasures {
		v.Warnings = append(slices.Clip(v.Warnings), "Samples of before have been erased. The stated sizes include them, "+
			"but later trainings lacked them. For equal conditions, correct the data, and run with --fresh.")
	}
	if v.Data.Samples != v.Before.Samples {
		sizes := fmt.Sprintf("%s has %s, and before %s",
			title, humanize.Count(v.Data.Samples, "sample"), humanize.Thousands(v.Before.Samples))
		v.Sentence += " (the sizes differ: " + sizes + ")"
		v.Warnings = append(slices.Clip(v.Warnings), sizes+", so the verdict also measures that difference. "+
			"For equal sizes, change samples in the campaign.")
	}
}

// dataOf describes the data of a campaign's last training.
func dataOf(s *state.State, campaign string) (data api.ArmData) {
	c, _ := s.Campaign(campaign)
	for _, domain := range c.Domains {
		data.Renders += domain.Committed + domain.Rejected
	}

	version, isReplaced := s.TrainingData(campaign)
	if !isReplaced {
		version, _ = s.Dataset(campaign, 0 /* the latest version */)
	}
	data.Dataset = humanize.Versioned(version.Name, version.Version)
	data.Samples = version.Samples
	for _, source := range version.Sources {
		if source.Campaign != campaign {
			data.FromBefore += state.Count(source.Selection)
		}
	}
	return data
}

// meanData has no numbers if the data of some seed are gone.
func meanData(seeds []api.ArmData) *api.ArmData {
	if slices.ContainsFunc(seeds, func(d api.ArmData) bool { return d.Samples == 0 }) {
		return &api.ArmData{Dataset: seeds[0].Dataset}
	}

	mean := func(of func(api.ArmData) uint64) uint64 { return lists.SumOf(seeds, of) / uint64(len(seeds)) }
	return &api.ArmData{
		Dataset:    seeds[0].Dataset,
		Samples:    mean(func(d api.ArmData) uint64 { return d.Samples }),
		FromBefore: mean(func(d api.ArmData) uint64 { return d.FromBefore }),
		Renders:    mean(func(d api.ArmData) uint64 { return d.Renders }),
	}
}

// samplesOf returns the number of training samples of an arm and a seed. That of before is 0 until its data are
// imported or, if it shares those of another seed or run, until it is trained.
func samplesOf(s *state.State, e *state.ExperimentView, member state.Member) uint64 {
	if e.HasBefore() && member.Arm == 0 {
		version, isTrained := s.TrainingData(member.Campaign)
		if !isTrained {
			version, _ = s.Dataset(arms.Dataset(member.Campaign), 0 /* the latest version */)
		}
		return version.Samples
	}
	c, _ := s.Campaign(member.Campaign)
	return c.Domains[sample.Train].Committed
}
