package experiment

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/gpuworker/program/decline"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/workspace"
)

// warnOfShortfalls records a warning for each campaign of a finished seed that has fewer samples than it requested.
func (r *experimentRun) warnOfShortfalls(ctx context.Context) error {
	var names []string
	for _, seed := range r.finishedSeeds {
		names = append(names, r.ws.CampaignsOf(arms.SeedName(r.ws.Entry.Name, seed))...)
	}

	for _, name := range names {
		c, err := r.ws.Client.Campaign(ctx, name)
		if err != nil {
			return err
		}
		ranOutOfMoney := c.Money > 0 && !r.ws.BaseCampaign.ByMoney && c.Committed < r.ws.BaseCampaign.Samples
		if c.Abandoned > 0 || ranOutOfMoney {
			r.ws.Warnf("Campaign %s has only %s of %s samples: %s", c.Name, humanize.Thousands(c.Committed),
				humanize.Thousands(max(c.Requested, r.ws.BaseCampaign.Samples)), strings.Join(c.Reasons, "; "))
		}
		if c.Abandoned > 0 {
			if err := r.warnOfDeclinedLevels(ctx, &c); err != nil {
				return err
			}
		}
	}
	return nil
}

// warnOfDeclinedLevels names, for each factor, the levels that have lost the largest share of their samples because the
// generator declined them.
func (r *experimentRun) warnOfDeclinedLevels(ctx context.Context, c *api.Campaign) error {
	status, err := r.ws.Client.Status(ctx)
	if err != nil {
		return err
	}

	type declinedLevel struct {
		Factor, Level       string
		Declined, Requested int
	}
	isDrawn := func(f loop.Factor) bool { return len(f.Levels) > 1 }
	columns := lists.Map(lists.Filter(r.ws.Space.Factors, isDrawn), func(f loop.Factor) string {
		return api.LevelColumn(&f) + "::VARCHAR AS " + api.SQLName(f.Name)
	})
	if len(columns) == 0 {
		return nil
	}

	levels, err := workspace.QueryRows[declinedLevel](ctx, r.ws, status.Sequence, func(schema string) string {
		return queries.Text("declined_levels", schema, c.Name, strings.Join(columns, ", "),
			decline.Prefix, r.ws.BaseCampaign.MaxAttempts-1)
	})
	if len(levels) > 0 {
		r.ws.Warnf("The generator of %s declined samples, most of all at %s.", c.Name,
			humanize.List(lists.Map(levels, func(l declinedLevel) string {
				return fmt.Sprintf("%s=%s (%d of %d)", l.Factor, l.Level, l.Declined, l.Requested)
			})))
	}
	return err
}
