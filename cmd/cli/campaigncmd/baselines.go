package campaigncmd

import (
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/cmd/cli/cmdutil"
)

// Baselines has the number of samples that each baseline trains on, by the name of its campaign. The campaign itself
// only counts rounds.
type Baselines map[string]uint64

// baselinesTimeout keeps hone status usable on a server that is too busy to answer queries.
const baselinesTimeout = 3 * time.Second

// LoadBaselines queries the sizes of the baselines among some campaigns, if there are any. If the query fails, the
// output names a baseline's data in place of the number.
func LoadBaselines(ctx context.Context, cmd *cli.Command, campaigns ...api.CampaignSummary) Baselines {
	ctx, cancel := context.WithTimeout(ctx, baselinesTimeout)
	defer cancel()

	source := verdicts.Source{Query: cmdutil.NewClient(cmd).SQL}
	samples, _ := source.BaselineSamples(ctx, verdicts.Baselines(campaigns)...)
	return samples
}

// Counts returns the cells for a campaign's committed and requested samples. If no model trains on the campaign's
// samples, the first cell describes the training data of its arm instead.
func (b Baselines) Counts(c api.CampaignSummary) (committed, requested string) {
	switch {
	case !verdicts.IsPlaceholder(c.Membership):
		return cmdutil.Digits(c.Committed), cmdutil.Digits(c.Requested)
	case b[c.Name] > 0:
		return cmdutil.Digits(b[c.Name]), ""
	}
	return verdicts.PlaceholderSamples(c.Membership, 0 /* unknown */), ""
}
