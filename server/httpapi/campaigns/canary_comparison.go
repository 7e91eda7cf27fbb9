package campaigns

import (
	"context"
	"fmt"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/server/httpapi/route"
)

// canaryRounds is how many of a canary's most recent rounds are compared.
const canaryRounds = 64

type canaryRequest struct {
	PolicyPath
	Version  int    `query:"version" minimum:"0" doc:"A canary version. Defaults to the latest that each campaign ran"`
	Campaign string `query:"campaign" doc:"Only this campaign"`
}

// canaryTrial is a campaign that ran a canary, with the rounds that had two arms.
type canaryTrial struct {
	forecastInputs
	trial  api.CanaryTrial
	price  loop.Price
	rounds []state.Round
	spaces []*loop.Space // one per round
}

func (c *routes) policyCanary(ctx context.Context, in *canaryRequest) (api.CanaryComparison, error) {
	out := api.CanaryComparison{Name: in.Name, Campaigns: []api.CanaryTrial{}, Caveat: api.CanaryCaveat}
	var found []*canaryTrial
	var err error
	c.View(ctx, func(s *state.State) {
		if _, ok := s.Policy(in.Name, in.Version); !ok {
			err = missingPolicy(in.Name, in.Version)
			return
		}
		if _, ok := s.Campaign(in.Campaign); !ok && in.Campaign != "" {
			err = route.MissingCampaign(in.Campaign)
			return
		}

		for _, campaign := range s.Campaigns() {
			if in.Campaign != "" && in.Campaign != campaign.Campaign.Name {
				continue
			}
			if k := findCanaryTrial(s, &campaign, in); k != nil {
				found = append(found, k)
			}
		}
	})

	if err != nil {
		return out, err
	}

	for _, k := range found {
		k.forecastInputs, err = c.readForecastInputs(ctx, k.trial.Campaign)
		if err != nil {
			return out, err
		}
		if err := c.fillArmResults(ctx, k); err != nil {
			return out, fmt.Errorf("compare the arms of %s: %w", k.trial.Campaign, err)
		}
		out.Campaigns = append(out.Campaigns, k.trial)
	}
	return out, nil
}

// findCanaryTrial gathers the rounds in which a campaign ran a canary of the policy. It returns nil if the campaign has
// never run one and is not running one now.
func findCanaryTrial(s *state.State, campaign *state.Campaign, in *canaryRequest) *canaryTrial {
	name := campaign.Campaign.Name
	version := in.Version
	usesPolicy := campaign.Campaign.Policy == in.Name
	if version == 0 && usesPolicy {
		version = campaign.Canary
	}

	k := &canaryTrial{price: campaign.Price(), trial: api.CanaryTrial{Campaign: name, Rounds: []api.CanaryRound{}}}

	// Go back from the newest round. If version is still 0, the first round with a canary of the policy sets it.
	for _, r := range slices.Backward(s.Rounds(name)) {
		decided := &r.Decided.Round
		if decided.Canary == nil || r.Decided.Policy != in.Name ||
			(version != 0 && decided.Canary.PolicyVersion != version) {
			continue
		}

		version = decided.Canary.PolicyVersion
		if k.trial.Stable == 0 {
			k.trial.Stable = decided.PolicyVersion
		}
		space, ok := s.Space(r.Decided.Space, decided.SpaceVersion)
		if !ok || len(k.rounds) == canaryRounds {
			break
		}

		k.rounds = append(k.rounds, r)
		k.spaces = append(k.spaces, space.Space)
	}

	slices.Reverse(k.rounds)
	slices.Reverse(k.spaces)
	k.trial.Canary = version
	k.trial.Running = usesPolicy && version != 0 && version == campaign.Canary &&
		campaign.Round < campaign.Campaign.Rounds &&
		(campaign.State == state.Running || campaign.State == state.Paused)
	if k.trial.Running && k.trial.Stable == 0 {
		k.trial.Stable = campaign.PolicyVersion
	}
	if v, ok := s.Policy(in.Name, version); ok {
		k.trial.Share = fromMillionths(v.Canary)
	}
	if len(k.rounds) == 0 && !k.trial.Running {
		return nil
	}
	return k
}

// fillArmResults computes each arm's sample counts and failure rates, per round and in total.
func (c *routes) fillArmResults(ctx context.Context, k *canaryTrial) error {
	// In totals and roundTotals, 0 is the stable arm and 1 the canary.
	var totals [2]armTotals
	if len(k.rounds) > 0 {
		schema, err := c.schema(ctx, &k.forecastInputs)
		if err != nil {
			return err
		}

		timesQuery := queries.Text("generationTimes", schema, k.splitCondition("train"))
		times, err := c.queryByComponent(ctx, timesQuery, k.sequence)
		if err != nil {
			return err
		}

		var failures map[componentKey]componentSum
		if query := k.failuresQuery(schema); query != "" {
			failures, err = c.queryByComponent(ctx, query, k.sequence)
			if err != nil {
				return err
			}
		}

		for i := range k.rounds {
			r := &k.rounds[i]
			decided := &r.Decided.Round
			var roundTotals [2]armTotals
			for j := range decided.Components {
				component := &decided.Components[j]
				progress := &r.Components[j]
				arm := &roundTotals[0]
				if component.Canary {
					arm = &roundTotals[1]
				}

				// Training components give counts and times. Evaluation components drawn from the mixture give
				// failures.
				key := componentKey{decided.Number, component.Number}
				switch {
				case component.Domain == loop.Train:
					arm.add(&armTotals{
						samples:  progress.Quota,
						accepted: progress.Committed,
						rejected: progress.Rejected,
						measured: times[key].Samples,
						millis:   times[key].Total,
					})
				case component.Source == loop.SourceMixture:
					arm.add(&armTotals{evaluated: failures[key].Samples, failed: failures[key].Total})
				}
			}

			for arm, canary := range []bool{false, true} {
				sampler, err := loop.NewSampler(k.spaces[i], decided.Arm(canary))
				if err != nil {
					return err
				}
				effective, err := sampler.Effective()
				if err != nil {
					return err
				}
				roundTotals[arm].effective = effective * float64(roundTotals[arm].samples)
				totals[arm].add(&roundTotals[arm])
			}

			out := api.CanaryRound{
				Round:      decided.Number,
				CanaryArms: compareTotals(&roundTotals[0], &roundTotals[1], &k.price),
			}
			out.OnlyStable = boostedOnlyBy(k.spaces[i], decided, false)
			out.OnlyCanary = boostedOnlyBy(k.spaces[i], decided, true)
			k.trial.Rounds = append(k.trial.Rounds, out)
		}
	}

	k.trial.Together = compareTotals(&totals[0], &totals[1], &k.price)
	return nil
}

// boostedOnlyBy returns the slices that one arm boosts and the other does not, in the order of the
// round.
func boostedOnlyBy(space *loop.Space, r *loop.Round, canary bool) (names []string) {
	boosts := func(arm bool, slice loop.Slice) bool {
		return slices.ContainsFunc(r.Components, func(c loop.Component) bool {
			return c.Domain == loop.Train && c.Canary == arm && c.Slice.Equal(slice)
		})
	}

	for _, c := range r.Components {
		if c.Domain != loop.Train || c.Canary != canary || len(c.Slice) == 0 || boosts(!canary, c.Slice) {
			continue
		}
		if name := space.Describe(c.Slice); !slices.Contains(names, name) { // quota_by splits a slice
			names = append(names, name)
		}
	}
	return names
}

// componentKey identifies a component of a campaign.
type componentKey struct{ Round, Component int }

// componentSum is the total of a value over some samples of a component.
type componentSum struct {
	componentKey
	Samples, Total float64
}

// queryByComponent runs a query with one row per component. Results have a row limit, so it paginates with OFFSET, and
// the query must order its rows.
func (c *routes) queryByComponent(
	ctx context.Context, query string, sequence uint64,
) (map[componentKey]componentSum, error) {
	out := map[componentKey]componentSum{}
	for {
		table, err := c.Queries.Query(ctx, fmt.Sprintf("%s OFFSET %d", query, len(out)), sequence)
		if err != nil {
			return nil, err
		}

		rows, err := sqlfile.Decode[componentSum](table.Columns, table.Rows)
		for _, row := range rows {
			out[row.componentKey] = row
		}
		if !table.Truncated || len(rows) == 0 {
			return out, err
		}
	}
}

// splitCondition returns the SQL condition for the campaign's samples of a split in the compared rounds.
func (k *canaryTrial) splitCondition(split string) string {
	numbers := lists.Map(k.rounds, func(r state.Round) int { return r.Decided.Round.Number })
	return queries.Text("inRounds", k.campaign.Name, split, numbers)
}

// failuresQuery returns the query componentFailures, or "" if there is no sealed version.
func (k *canaryTrial) failuresQuery(schema string) string {
	var versions []string
	for _, line := range k.modelLines() {
		for i, version := range slices.Backward(k.sealed[line]) {
			versions = append(versions, fmt.Sprintf("(%s, %s, %d)", api.SQLText(line), api.SQLText(version), i))
		}
	}
	if len(versions) == 0 {
		return ""
	}

	samples := api.SamplesByPlace(schema, k.splitCondition("evaluation"))
	return queries.Text("componentFailures", schema, k.campaign.Name,
		humanize.List(versions), samples, api.OfSample("o", "s"))
}
