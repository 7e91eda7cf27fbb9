package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
)

// A canary is a policy version that decides a share of each round, beside the stable version. The two parts of such a
// round are its arms. This file compares the arms: their sample counts come from the state, and their generation times
// and the models' failures from the analytics view.

// canaryRounds is how many of a canary's most recent rounds are compared.
const canaryRounds = 64

// The indices of the arms in a pair of totals.
const (
	stableArm = iota
	canaryArm
)

type canaryRequest struct {
	PolicyPath
	Version  int    `query:"version" minimum:"0" doc:"A canary version. Defaults to the latest that each campaign ran"`
	Campaign string `query:"campaign" doc:"Only this campaign"`
}

// canaryTrial is a campaign that ran a canary, with the rounds that had two arms.
type canaryTrial struct {
	campaignSnapshot // read after the trial is found, by policyCanary
	response         api.CanaryTrial
	price            loop.Price
	rounds           []state.Round
	spaces           []*loop.Space // one per round
}

// policyCanary compares the arms in each campaign that has run, or is running, a canary of a policy.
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
			if trial := findCanaryTrial(s, &campaign, in); trial != nil {
				found = append(found, trial)
			}
		}
	})

	if err != nil {
		return out, err
	}

	for _, trial := range found {
		trial.campaignSnapshot, err = c.readSnapshot(ctx, trial.response.Campaign)
		if err != nil {
			return out, err
		}
		if err := c.fillArmResults(ctx, trial); err != nil {
			return out, fmt.Errorf("compare the arms of %s: %w", trial.response.Campaign, err)
		}
		out.Campaigns = append(out.Campaigns, trial.response)
	}
	return out, nil
}

// findCanaryTrial gathers the rounds in which a campaign ran a canary of the policy. It returns nil if the campaign has
// never run one and is not running one now.
//
// The canary's version is the requested one, or else the campaign's current canary, or else the last that it ran.
func findCanaryTrial(s *state.State, campaign *state.Campaign, in *canaryRequest) *canaryTrial {
	name := campaign.Campaign.Name
	version := in.Version // 0 until one is found
	usesPolicy := campaign.Campaign.Policy == in.Name
	if version == 0 && usesPolicy {
		version = campaign.Canary
	}

	trial := &canaryTrial{
		price:    campaign.Price(),
		response: api.CanaryTrial{Campaign: name, Rounds: []api.CanaryRound{}},
	}

	// Go back from the newest round. If version is still 0, the first round with a canary of the policy sets it.
	for _, r := range slices.Backward(s.Rounds(name)) {
		decided := &r.Decided.Round
		hasCanary := decided.Canary != nil && r.Decided.Policy == in.Name
		if !hasCanary || (version != 0 && decided.Canary.PolicyVersion != version) {
			continue
		}

		version = decided.Canary.PolicyVersion
		trial.response.Stable = cmp.Or(trial.response.Stable, decided.PolicyVersion)
		space, ok := s.Space(r.Decided.Space, decided.SpaceVersion)
		if !ok || len(trial.rounds) == canaryRounds {
			break
		}

		trial.rounds = append(trial.rounds, r)
		trial.spaces = append(trial.spaces, space.Space)
	}

	slices.Reverse(trial.rounds)
	slices.Reverse(trial.spaces)

	// Stable is the version beside the canary in its newest round or, before its first round, the campaign's own.
	trial.response.Canary = version
	trial.response.Running = usesPolicy && version != 0 && version == campaign.Canary && hasRoundsToDecide(campaign)
	if trial.response.Running && trial.response.Stable == 0 {
		trial.response.Stable = campaign.PolicyVersion
	}
	if v, ok := s.Policy(in.Name, version); ok {
		trial.response.Share = fromMillionths(v.Canary)
	}
	if len(trial.rounds) == 0 && !trial.response.Running {
		return nil
	}
	return trial
}

// fillArmResults computes each arm's sample counts and failure rates, per round and in total.
func (c *routes) fillArmResults(ctx context.Context, trial *canaryTrial) error {
	var totals [2]armTotals
	if len(trial.rounds) > 0 { // a canary that has just started has no round yet
		schema, err := c.schema(ctx, &trial.campaignSnapshot)
		if err != nil {
			return err
		}

		timesQuery := queries.Text("generationTimes", schema, trial.splitCondition("train"))
		times, err := c.queryByComponent(ctx, timesQuery, trial.sequence)
		if err != nil {
			return err
		}

		var failures map[componentKey]componentSum
		if query := trial.failuresQuery(schema); query != "" {
			failures, err = c.queryByComponent(ctx, query, trial.sequence)
			if err != nil {
				return err
			}
		}

		for i := range trial.rounds {
			r := &trial.rounds[i]
			decided := &r.Decided.Round
			roundTotals := armTotalsOfRound(r, times, failures)

			// Add each arm's effective sample size: its number of samples, discounted for their unequal weights.
			for arm := range totals {
				sampler, err := loopspace.NewSampler(trial.spaces[i], decided.Arm(arm == canaryArm))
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

			trial.response.Rounds = append(trial.response.Rounds, api.CanaryRound{
				Round:      decided.Number,
				CanaryArms: compareTotals(&roundTotals[stableArm], &roundTotals[canaryArm], &trial.price),
				OnlyStable: boostedOnlyBy(trial.spaces[i], decided, false),
				OnlyCanary: boostedOnlyBy(trial.spaces[i], decided, true),
			})
		}
	}

	trial.response.Together = compareTotals(&totals[stableArm], &totals[canaryArm], &trial.price)
	return nil
}

// armTotalsOfRound sums a round's components by arm: the stable arm, and then the canary. times has the generation
// times of the training components, and failures the failures on the evaluation components.
func armTotalsOfRound(r *state.Round, times, failures map[componentKey]componentSum) [2]armTotals {
	decided := &r.Decided.Round
	var roundTotals [2]armTotals
	for j := range decided.Components {
		component := &decided.Components[j]
		progress := &r.Components[j]
		arm := &roundTotals[stableArm]
		if component.Canary {
			arm = &roundTotals[canaryArm]
		}

		// Training components give counts and times. Evaluation components drawn from the mixture give
		// failures.
		key := componentKey{decided.Number, component.Number}
		switch {
		case component.Domain == sample.Train:
			arm.add(&armTotals{
				samples:  progress.Quota,
				accepted: progress.Committed,
				rejected: progress.Rejected,
				measured: times[key].Samples,
				millis:   times[key].Total,
			})
		case component.Source == loopspace.SourceMixture:
			arm.add(&armTotals{evaluated: failures[key].Samples, failed: failures[key].Total})
		}
	}
	return roundTotals
}

// boostedOnlyBy returns the slices that one arm boosts and the other does not, in the order of the
// round.
func boostedOnlyBy(space *loop.Space, r *loop.Round, canary bool) (names []string) {
	boosts := func(arm bool, slice loop.Slice) bool {
		return slices.ContainsFunc(r.Components, func(c loopspace.Component) bool {
			return c.Domain == sample.Train && c.Canary == arm && c.Slice.Equal(slice)
		})
	}

	for _, c := range r.Components {
		// A boost is a training component with a slice. The one without a slice is the base.
		if c.Domain != sample.Train || c.Canary != canary || len(c.Slice) == 0 || boosts(!canary, c.Slice) {
			continue
		}
		names = lists.AppendUnique(names, space.Describe(c.Slice)) // quota_by splits a slice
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
func (trial *canaryTrial) splitCondition(split string) string {
	numbers := lists.Map(trial.rounds, func(r state.Round) int { return r.Decided.Round.Number })
	return queries.Text("inRounds", trial.campaign.Name, split, numbers)
}

// failuresQuery returns the query componentFailures, which counts the outcomes and failures on each evaluation
// component, or "" if there is no sealed model version. versions has a tuple (line, version, position) for each. A
// newer version has a higher position, by which the query picks the newest one that was evaluated on a round.
func (trial *canaryTrial) failuresQuery(schema string) string {
	var versions []string
	for _, line := range lists.SortedKeys(trial.sealed) {
		for i, version := range slices.Backward(trial.sealed[line]) {
			versions = append(versions, fmt.Sprintf("(%s, %s, %d)", api.SQLText(line), api.SQLText(version), i))
		}
	}
	if len(versions) == 0 {
		return ""
	}

	samples := api.SamplesByPlace(schema, trial.splitCondition("evaluation"))
	return queries.Text("componentFailures", schema, trial.campaign.Name,
		strings.Join(versions, ", "), samples, api.OfSample("o", "s"))
}
