package datacmd

import (
	"context"

	"hone/api"
	"hone/internal/humanize"
	"hone/runner/userdata/baseline"
)

// This file adds the samples of an experiment's baseline to those of --from.

// planBaseline says how many samples of the baseline will be added, if the arm's model was trained on any.
func (m *makeRun) planBaseline() error {
	recipe := m.hosted.Baseline
	if recipe == nil {
		return nil
	}

	source := "They are those of the experiment, repeated if necessary: new ones need the project's unchanged command"
	if recipe.Command != nil {
		source = "Your command generates them"
	}
	campaign := &m.request.Campaign
	m.notef("As in the training, the data also get %s of before, which the estimate omits. %s.",
		humanize.Count(recipe.Samples(campaign.Samples-campaign.SearchSamples), "sample"), source)
	return baseline.CheckName(campaign.Name)
}

// addBaseline returns the data to train on: the campaign's dataset, or its mixture with the baseline.
func (m *makeRun) addBaseline(ctx context.Context, generated api.Dataset) (api.Dataset, error) {
	if m.hosted.Baseline == nil || generated.Samples == 0 {
		return generated, nil
	}
	mixed, err := m.hosted.Baseline.Mix(ctx, generated, &m.request.Campaign, m.notef)
	m.out.Dataset = humanize.Versioned(mixed.Name, mixed.Version)
	m.out.FromBefore = mixed.Samples - generated.Samples
	return mixed, err
}

func (m *MakeResult) describeBaseline() string {
	if m.FromBefore == 0 {
		return ""
	}
	return humanize.Thousands(m.FromBefore)
}
