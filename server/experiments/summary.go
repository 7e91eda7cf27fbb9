package experiments

import (
	"cmp"
	"slices"
	"time"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
)

// Summary describes an experiment from the state alone.
func Summary(s *state.State, e *state.ExperimentView) api.ExperimentSummary {
	out := api.ExperimentSummary{
		Experiment: e.Name,
		Project:    e.Project,
		Owner:      e.EffectiveOwner,
		Space:      e.Space,
		Arms:       lists.Map(e.Arms, func(a state.Arm) string { return a.Name }),
		Seeds:      e.Seeds,
		Criterion:  verdicts.CriterionOf(e.Tasks),
		Comparing:  e.NeedsVerdicts(),
		Results:    []api.ArmSummary{},
		CreatedAt:  time.UnixMicro(e.At).UTC().Format(time.RFC3339),
	}
	if e.Training != nil {
		out.Training = api.ExperimentTraining(*e.Training)
	}

	isGenerating := false
	traits := make([][]string, len(e.Arms))
	var spent state.Spent
	for _, member := range e.Members {
		c, _ := s.Campaign(member.Campaign)
		isGenerating = isGenerating || c.State == state.Running || c.State == state.Paused
		if traits[member.Arm] == nil {
			traits[member.Arm] = append(steeringTraits(s, &c), SettingTraits(s, &c)...)
		}

		out.Samples += samplesOf(s, e, member)
		out.Trainings += member.Trainings
		spent = spent.Plus(c.Spent)
		if c.Campaign.Price.Known() {
			out.Cost.Money = new(float64(spent.Micros) / 1e6)
			out.Cost.Currency = c.Campaign.Price.Currency
		}
	}
	out.Cost.GPUSeconds = float64(spent.Millis) / 1000
	out.State = stateOf(e, isGenerating)

	if e.HasBefore() { // its campaign does not make its data
		traits[0] = nil
	}
	for arm := 1; arm < len(e.Arms); arm++ {
		result := armSummary(e, e.Arms[arm].Name)
		result.Differs = lists.Filter(traits[arm], func(trait string) bool { return !slices.Contains(traits[0], trait) })
		if result.Arm == arms.LabelsAlone {
			result.Differs = []string{"no samples"}
		}
		if out.State != api.ExperimentDone {
			result.Conclusion = ""
		}
		out.Results = append(out.Results, result)
	}
	return out
}

func armSummary(e *state.ExperimentView, arm string) api.ArmSummary {
	v, _ := lists.First(e.Verdicts, func(v state.ArmVerdict) bool { return v.Arm == arm })
	return api.ArmSummary{
		Arm:        arm,
		Conclusion: v.Conclusion,
		Seeds:      len(v.Seeds),
		Value:      v.Mean.Value,
		Control:    v.Mean.Control,
		Gain:       v.Mean.Gain,
		Interval:   v.Interval,
		EvalSet:    v.EvalSet,
		HeldOut:    v.HeldOut,
	}
}

func stateOf(e *state.ExperimentView, isGenerating bool) string {
	hasAllModels := len(e.Arms) > 1
	for arm := 1; arm < len(e.Arms); arm++ {
		hasAllModels = hasAllModels && len(e.Finished[arm]) >= min(e.Seeds, len(e.Arms[arm].Campaigns))
	}

	// Without a program, only the end of the campaigns shows that a single seed's model is its last.
	mayTrainAgain := e.Reported == "" && e.Seeds == 1 && isGenerating
	isUnattended := e.Reported == "" || e.Reported == api.ExperimentInterrupted
	if isUnattended && hasAllModels && !mayTrainAgain {
		return api.ExperimentDone
	}
	return cmp.Or(e.Reported, api.ExperimentUnfinished)
}

// steeringTraits describes what chooses a campaign's scenarios, and its camera.
func steeringTraits(s *state.State, c *state.Campaign) []string {
	traits := []string{"policy " + humanize.Versioned(c.Campaign.Policy, c.PolicyVersion)}
	if c.Campaign.TiltBy != "" {
		traits = append(traits, "tilted by "+c.Campaign.TiltBy)
	}
	if space.HasCamera(s.CampaignSpace(c).Space) {
		traits = append(traits, "camera")
	}
	return traits
}

// SettingTraits describes a campaign's rules for the generator's settings, and the factors that it holds at one level.
func SettingTraits(s *state.State, c *state.Campaign) []string {
	version := s.CampaignSpace(c).Space
	rules := append(loop.SettingsRules{{Settings: c.Campaign.Settings}}, c.Campaign.SettingsFor...)
	traits := lists.Filter(rules.Describe(version), func(trait string) bool { return trait != "" })
	for _, p := range c.Campaign.Hold {
		traits = append(traits, "holds "+version.Describe(loop.Slice{p}))
	}
	return traits
}
