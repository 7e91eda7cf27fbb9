package verdicts

import (
	"context"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop/arms"
)

// This file describes the arms whose campaigns only count rounds. The counts of such a campaign say nothing about its
// arm's training data.

// IsPlaceholder reports whether a campaign only counts its arm's rounds, so that nothing trains on its samples.
func IsPlaceholder(m api.Membership) bool { return m.Arm == arms.LabelsAlone || IsBaseline(m) }

// IsBaseline reports whether a campaign is of the control [arms.Before], which trains on the user's earlier data.
func IsBaseline(m api.Membership) bool { return m.Arm == arms.Before && IsControl(m) }

// Baselines returns the names of the baseline's campaigns among some campaigns.
func Baselines(campaigns []api.CampaignSummary) []string {
	var names []string
	for _, c := range campaigns {
		if IsBaseline(c.Membership) {
			names = append(names, c.Name)
		}
	}
	return names
}

// BaselineSamples returns the number of samples that the baseline trains on, for each of some of its campaigns. The
// number is 0 before the data are imported, and after they are deleted.
func (s *Source) BaselineSamples(ctx context.Context, campaigns ...string) (map[string]uint64, error) {
	if len(campaigns) == 0 {
		return nil, nil
	}

	type run struct {
		Campaign string
		Samples  uint64
	}
	runs, err := Rows[run](ctx, s, queries.Text("baseline_samples", inList(campaigns)))

	samples := map[string]uint64{}
	for _, run := range runs {
		samples[run.Campaign] = run.Samples
	}
	return samples, err
}

// PlaceholderSamples returns the text that replaces the count of a placeholder's samples. baseline is the campaign's
// result of [Source.BaselineSamples], or 0 if that is unknown.
func PlaceholderSamples(m api.Membership, baseline uint64) string {
	switch {
	case !IsBaseline(m):
		return "real labels only"
	case baseline == 0:
		return "earlier data"
	}
	return humanize.Thousands(baseline)
}
