package trainer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/request"
)

// LiveCampaign returns a campaign, or an error if it cannot go on: the server has paused it, a user has closed it, or
// it has abandoned all of its training samples.
func (t *Runner) LiveCampaign(ctx context.Context, name string) (api.Campaign, error) {
	c, err := t.Client.Campaign(ctx, name)
	switch {
	case err != nil:
	case request.Halted(&c):
		err = fmt.Errorf("campaign %s cannot go on: %s", c.Name, c.Steered.Reason)
	case c.State == api.CampaignClosed:
		err = loop.Conflict("", "campaign %s was closed: change the campaign's name or seed to start again", c.Name)
	case c.State == api.CampaignDoneShort && c.Committed == 0:
		err = fmt.Errorf("campaign %s has no samples: %s", c.Name, strings.Join(lists.Head(c.Reasons, 3), "; "))
	}
	return c, err
}

// SealedModels returns a campaign's sealed model versions, which are in the model line of the same name.
func (t *Runner) SealedModels(ctx context.Context, campaign string) ([]api.Model, error) {
	models, err := t.Client.Models(ctx)
	return lists.Filter(models, func(m api.Model) bool { return m.ModelLine == campaign && m.Sealed }), err
}

// MissingRound returns the first round of a campaign that needs a model and has no sealed one, or 0 if there is none
// and no further round will come.
func (t *Runner) MissingRound(ctx context.Context, campaign string) (int, error) {
	c, err := t.LiveCampaign(ctx, campaign)
	if err != nil {
		return 0, err
	}
	sealed, err := t.SealedModels(ctx, campaign)

	// Each round yields one sealed version, so the versions can be counted instead of matched to rounds. c.Round is the
	// latest round, and c.Rounds the planned number, which a campaign that ends early does not reach.
	if len(sealed) >= c.Round && (c.Ended() || len(sealed) >= c.Rounds) {
		return 0, err
	}
	if !request.TrainsOnce(&c) {
		return len(sealed) + 1, err
	}

	// Only the last round needs a model. A job that ignores HONE_FIRST_ROUND may have been stopped at an earlier one.
	isOfLastRound := func(m api.Model) bool {
		datasets := strings.Split(m.TrainedOn, ", ")
		return m.Version == strconv.Itoa(c.Round) || slices.Contains(datasets, humanize.Versioned(campaign, c.Round))
	}
	if c.Ended() && slices.ContainsFunc(sealed, isOfLastRound) {
		return 0, err
	}
	return max(1, c.Round), err
}

// DatasetsOf returns the datasets that an arm's model was trained on. By default, that is its campaign's.
func DatasetsOf(model api.Model) []string {
	return strings.Split(cmp.Or(model.TrainedOn, model.ModelLine), ", ")
}
