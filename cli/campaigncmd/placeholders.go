package campaigncmd

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/verdicts"
)

// Placeholders has an entry for each campaign that only counts the rounds of an experiment's arm. The entry describes
// the arm's training data, and replaces the campaign's own counts.
type Placeholders map[string]string

// placeholderTimeout keeps hone status usable on a server that is too busy to answer queries.
const placeholderTimeout = 3 * time.Second

// FindPlaceholders describes the placeholders among some campaigns. It sends a query only if one is a baseline.
func FindPlaceholders(c *cli.Context, campaigns ...api.CampaignSummary) Placeholders {
	ctx, cancel := context.WithTimeout(c.Context, placeholderTimeout)
	defer cancel()

	source := verdicts.Source{Query: cmdutil.NewClient(c).SQL}
	baselines := verdicts.Baselines(campaigns)
	samples, _ := source.BaselineSamples(ctx, baselines...) // without a number, the text names the data

	placeholders := Placeholders{}
	for _, campaign := range campaigns {
		if verdicts.IsPlaceholder(campaign.Membership) {
			placeholders[campaign.Name] = verdicts.PlaceholderSamples(campaign.Membership, samples[campaign.Name])
		}
	}
	return placeholders
}
