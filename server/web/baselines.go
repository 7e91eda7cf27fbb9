package web

import (
	"context"

	"hone/analytics/verdicts"
	"hone/api"
)

// baselines has the sizes of the earlier data, for the campaigns of a page that belong to the control before.
type baselines struct{ samples deferred[map[string]uint64] }

func (b *baselines) load(r *request, loader *deferredLoader, campaigns ...api.CampaignSummary) {
	names := verdicts.Baselines(campaigns)
	if len(names) == 0 {
		return
	}

	source := verdicts.Source{Query: r.API.SQL, Sequence: r.node.Sequence}
	b.samples.load(loader, func(ctx context.Context) (map[string]uint64, error) {
		return cachedCurrent(ctx, r, []any{"baselines", names}, func(ctx context.Context) (map[string]uint64, error) {
			return source.BaselineSamples(ctx, names...)
		})
	})
}

// Describe returns the text that replaces the count of a placeholder's samples.
func (b baselines) Describe(campaign string, m api.Membership) string {
	var samples uint64
	if b.samples.Value != nil {
		samples = (*b.samples.Value)[campaign]
	}
	return verdicts.PlaceholderSamples(m, samples)
}
