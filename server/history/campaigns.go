package history

import (
	"context"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
)

// Changes returns the changes of a line's campaigns, oldest first. query must offer the live tables.
func Changes(ctx context.Context, query Query, l *Line) ([]api.HistoryChange, error) {
	if len(l.Campaigns) == 0 {
		return nil, nil
	}
	source := &verdicts.Source{Query: query, Sequence: l.Sequence}
	return verdicts.Rows[api.HistoryChange](ctx, source, queries.Text("changes", l.campaignNames()))
}

func (l *Line) campaignNames() []string {
	return lists.Map(l.Campaigns, func(c state.Campaign) string { return c.Campaign.Name })
}

// RoundSamples counts a round's training samples, and those of them in a slice.
type RoundSamples struct {
	Campaign         string
	Round            int
	Samples, InSlice int64
}

// Samples counts the training samples of each round of a line's campaigns. condition is SQL.
func (r *Reader) Samples(ctx context.Context, l *Line, condition string) ([]RoundSamples, error) {
	if len(l.Campaigns) == 0 {
		return nil, nil
	}
	source, err := r.source(ctx, l)
	if err != nil {
		return nil, err
	}
	query := queries.Text("samples", source.Schema, l.campaignNames(), condition)
	return verdicts.Rows[RoundSamples](ctx, source, query)
}
