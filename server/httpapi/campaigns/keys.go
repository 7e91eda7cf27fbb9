package campaigns

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

// weightsByRound is the default of the key weights, which a campaign stores as "".
const weightsByRound = "round"

func (c *routes) registerKeys(to huma.API) {
	route.Add(to, c, c.setKeys,
		route.Post("/v1/campaigns/{name}/keys", "set-campaign-keys",
			"Set a campaign's keep_rounds, follow_deployment, weights or trust", "Campaigns", api.RoleTuner),
		"Applies from the next round on. Samples that have expired do not return.")
}

func (c *routes) setKeys(ctx context.Context, in *campaignRequest[api.SetKeys]) (api.Campaign, error) {
	build := func(s *state.State, campaign *state.Campaign, version int) (state.Command, func() error, error) {
		if s.IsArm(in.Name) {
			return state.Command{}, nil, loop.Conflict("",
				"%s is an arm of an experiment, whose verdict other keys would change", in.Name)
		}

		current := campaign.Campaign
		generator, release, _ := strings.Cut(in.Body.Trust, "@")
		if in.Body.Trust != "" && (generator != current.Generator || release == "") {
			return state.Command{}, nil, invalid.Errorf("trust", "%q is no version of the campaign's generator", in.Body.Trust).
				WithRemedy("write %s@VERSION", current.Generator)
		}

		command := &state.ChangeKeys{
			Campaign: in.Name,
			Version:  version,
			Keys:     changedKeys(s.NextKeys(in.Name), &in.Body),
			Author:   in.Body.Author,
			Reason:   in.Body.Reason,
		}
		next := *current
		next.FirstSamples = 0 // the sizes of the rounds do not change
		command.Keys.ApplyTo(&next)
		space := s.CampaignSpace(campaign).Space

		// The references of the gate likeness say whether the campaign follows its photographs (C48).
		pin := func() (err error) {
			if next.FollowDeployment != current.FollowDeployment && next.TiltBy == loop.LikenessGate {
				command.Setups, err = c.pinAgain(ctx, space, next)
			}
			return err
		}
		return state.Command{ChangeKeys: command}, pin, next.Validate(space)
	}
	return c.amend(ctx, in.Name, 0 /* expected */, build)
}

func changedKeys(keys state.Keys, request *api.SetKeys) state.Keys {
	keys.KeepRounds = *cmp.Or(request.KeepRounds, &keys.KeepRounds)
	keys.FollowDeployment = *cmp.Or(request.FollowDeployment, &keys.FollowDeployment)
	keys.Trusted = cmp.Or(request.Trust, keys.Trusted)
	keys.Weights = cmp.Or(request.Weights, keys.Weights)
	if keys.Weights == weightsByRound {
		keys.Weights = ""
	}
	return keys
}

// pinAgain returns the setups of a campaign's gates after follow_deployment has changed. The imported references of
// the gate likeness are followed or pinned accordingly, and all other references keep their versions.
func (c *routes) pinAgain(
	ctx context.Context, space *loop.Space, campaign loop.Campaign,
) (_ loop.GateSetups, err error) {
	pinned := campaign.GateSetups
	campaign.GateSetups = loop.GateSetups{}
	for gate, setup := range pinned {
		parameters := setup.Parameters
		if gate == loop.LikenessGate {
			if parameters, err = withoutVersions(setup); err != nil {
				return nil, err
			}
		}
		campaign.GateSetups[gate] = loop.GateSetup{Parameters: parameters}
	}
	err = c.pinGates(ctx, space, &campaign, referencesOf(&loop.Gating{Setups: pinned}))
	return campaign.GateSetups, err
}

// withoutVersions returns a gate's parameters with NAME instead of NAME@VERSION for each reference.
func withoutVersions(setup loop.GateSetup) ([]byte, error) {
	if len(setup.References) == 0 {
		return setup.Parameters, nil
	}

	var parameters map[string]any
	if err := json.Unmarshal(setup.Parameters, &parameters); err != nil {
		return nil, err
	}
	for parameter, reference := range setup.References {
		parameters[parameter] = reference.Dataset
	}
	return json.Marshal(parameters)
}

func describeKeys(keys state.Keys) string {
	keep := "all"
	if keys.KeepRounds > 0 {
		keep = strconv.Itoa(keys.KeepRounds)
	}
	return fmt.Sprintf("keep_rounds=%s, follow_deployment=%t, weights=%s%s",
		keep, keys.FollowDeployment, cmp.Or(keys.Weights, weightsByRound), humanize.Optional(", trust=%s", keys.Trusted))
}

// omitsRounds reports whether a round's dataset lacks earlier rounds because of keep_rounds.
func omitsRounds(s *state.State, campaign string, round int) bool {
	definition, _ := s.CampaignSpec(campaign)
	return round > 0 && s.DatasetStart(campaign, round) > definition.DatasetStart(round)
}

// describeExpiry says what a round's dataset omits because of keep_rounds, and what has expired by now (C50).
func describeExpiry(s *state.State, campaign string, round int) string {
	text := ""
	if omitsRounds(s, campaign, round) {
		text = fmt.Sprintf("Because of keep_rounds, this round's dataset begins with round %d.",
			s.DatasetStart(campaign, round))
	}

	expired := s.LastExpiredRound(campaign)
	if expired == 0 {
		return text
	}
	if text != "" {
		text += " "
	}

	rounds := fmt.Sprintf("rounds 1 to %d", expired)
	if expired == 1 {
		rounds = "round 1"
	}
	sparing := lists.Map(s.VersionsSparing(campaign), func(v state.DatasetVersion) string {
		return humanize.Versioned(v.Name, v.Version)
	})
	const maxListed = 5
	exceptions := humanize.Optional(", except those in %s", humanize.List(humanize.Abbreviate(sparing, maxListed)))
	return text + fmt.Sprintf("The samples of %s have expired%s; their counts and lineage remain.", rounds, exceptions)
}
