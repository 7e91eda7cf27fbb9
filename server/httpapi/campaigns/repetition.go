package campaigns

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
	"hone/server/httpapi/route"
)

func (c *routes) registerRepetitions(to huma.API) {
	route.Add(to, c, c.repeatDataset,
		route.Post("/v1/repetitions", "repeat-dataset",
			"Create a campaign that repeats the distribution of another's dataset", "Campaigns", api.RoleTuner),
		"The body is the new campaign's document. Its first round has the dataset's last tilt, and gives each slice",
		"and class its share of the dataset. Its space is the other campaign's, or a copy under another name. The other",
		"campaign does not change.")
	route.DescribeDocumentBody(to, "/v1/repetitions", "campaign", repetitionExample)
}

const repetitionExample = "name: more\nspace: shapes@1\ngenerator: shapes\nsamples: 10000\ncanaries: none\n"

type repetitionRequest struct {
	route.Document
	From  string `query:"from" required:"true" example:"loop@3" doc:"The dataset, NAME@VERSION"`
	Force bool   `query:"force" doc:"Create the campaign even if its deadline cannot be met"`
}

func (c *routes) repeatDataset(ctx context.Context, in *repetitionRequest) (api.Put, error) {
	name, version, err := route.SplitVersion("from", in.From)
	if err != nil {
		return api.Put{}, err
	}
	from := &state.DatasetName{Name: name, Version: version}
	return c.createFrom(ctx, &campaignDocument{Document: in.Document, Force: in.Force}, from)
}

// checkRepetition returns an error unless a campaign's first round can repeat the distribution of a dataset.
func (c *routes) checkRepetition(
	ctx context.Context, from state.DatasetName, campaign *loop.Campaign, space *loop.Space, budget space.Budget,
) error {
	var source state.Campaign
	var rounds leader.Repetition
	hasOtherLevels := false
	isCopy := false
	c.View(ctx, func(s *state.State) {
		source, _ = s.Campaign(from.Name)
		rounds = leader.RepetitionOf(s, from)
		if last, ok := s.Definition(from.Name, from.Version); ok {
			hasOtherLevels = !s.Adoptable(&last.Space, s.CampaignSpace(&source).Space)

			renamed := *space
			renamed.Name = last.Space.Name
			isCopy = space.Name != last.Space.Name && s.Adoptable(&last.Space, &renamed)
		}
	})
	if len(rounds) == 0 {
		return route.MissingRound(from.Name, from.Version)
	}

	original := source.Campaign
	hasOtherSamples := len(campaign.Make) > 0 || campaign.Evaluation.Samples() > 0
	hasOtherDecisions := campaign.TriesCanaries() || campaign.Decide != loop.DecideAuto
	switch {
	case hasOtherLevels:
		return invalid.Errorf("from", "the factors or levels of %s have changed since round %d", from.Name, from.Version).
			WithRemedy("repeat a round that it generated after the change")
	case !isCopy && (space.Name != original.Space || space.Version != source.SpaceVersion):
		return invalid.Errorf("space", "%s uses %s@%d", from.Name, original.Space, source.SpaceVersion).
			WithRemedy("name that version")
	case campaign.QuotaBy != original.QuotaBy || !campaign.Hold.Equal(original.Hold):
		return invalid.Errorf("", "quota_by and hold must be those of %s", from.Name)
	case hasOtherSamples || hasOtherDecisions:
		return invalid.Errorf("", "%s decides the whole first round", from.Name).
			WithRemedy(`omit make, evaluation and decide, and write "canaries: none"`)
	}
	_, err := rounds.Decide(space, &decide.Policy{}, budget, campaign)
	return err
}

// repeatedDataset returns [api.Campaign].From.
func repeatedDataset(c *state.Campaign) string {
	if c.From == nil {
		return ""
	}
	return humanize.Versioned(c.From.Name, c.From.Version)
}
