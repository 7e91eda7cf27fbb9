package campaigns

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/evidence"
	"hone/server/httpapi/route"
)

// A canary is a version of a policy that decides only a share of each round, while the last stable version decides the
// rest. These two are the round's arms. A version's field Canary is that share in millionths, and 0 for a stable one.

// registerCanaries adds the routes that compare, promote and withdraw a canary policy.
func (c *routes) registerCanaries(to huma.API) {
	route.Add(to, c, c.policyCanary,
		route.Get("/v1/policies/{name}/canary", "policy-canary",
			"Compare a policy's canary with its stable version", "Policies", api.RoleViewer),
		"Reports on the latest canary of each campaign: samples per arm, gate rejections, cost per sample, slices",
		"that only one arm boosts, and the models' failure rate on each arm's evaluation samples. It cannot show",
		"which arm improved a model, because one model is trained on both. Use an experiment for that.")

	route.Add(to, c, c.endCanary(true /* promote */),
		route.Post("/v1/policies/{name}/promote", "promote-policy",
			"Promote a policy's canary", "Policies", api.RoleTuner),
		"The canary's content becomes the next stable version. Campaigns keep their version until they are switched.")

	route.Add(to, c, c.endCanary(false /* promote */),
		route.Post("/v1/policies/{name}/withdraw", "withdraw-policy",
			"Withdraw a policy's canary", "Policies", api.RoleTuner),
		"The stable version's content becomes the next version. Rounds already decided do not change.")
}

// endCanary returns the handler that stores a new stable version, with the content of the canary if promote is set, and
// otherwise with that of the last stable version before the canary.
func (c *routes) endCanary(promote bool) func(context.Context, *policyRequest[api.Because]) (api.PolicyEdited, error) {
	return func(ctx context.Context, in *policyRequest[api.Because]) (api.PolicyEdited, error) {
		edit := func(s *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
			if latest.Canary == 0 {
				return nil, loop.Conflict("policy", "%s@%d, the latest version, is not a canary",
					in.Name, latest.Policy.Version)
			}

			versions := s.PolicyVersions(in.Name)
			i := latest.Policy.Version - 1           // versions are numbered from 1
			for !promote && versions[i].Canary > 0 { // the first version is never a canary
				i--
			}
			return &state.PutPolicy{Policy: *versions[i].Policy, Document: versions[i].Document}, nil
		}
		return c.editPolicy(ctx, in.Name, in.Body, edit)
	}
}

// fromMillionths converts a share from millionths.
func fromMillionths(share uint32) float64 { return float64(share) / evidence.MicroUnits }

// formatCanaryShare formats a canary's share of each round, or returns "" for a version that is not a canary.
func formatCanaryShare(share uint32) string {
	if share == 0 {
		return ""
	}
	return strconv.FormatFloat(100*fromMillionths(share), 'g', -1, 64) + "% of each round"
}

// checkNotCanary rejects an edit of a policy whose latest version is a canary: the edit could be meant for the canary
// or for the stable version.
func checkNotCanary(latest *state.PolicyVersion) error {
	if latest.Canary == 0 {
		return nil
	}
	name := latest.Policy.Name
	return loop.Conflict("policy",
		"%s@%d is a canary, and an edit would end it: promote or withdraw it first (hone policy promote %[1]s, hone policy withdraw %[1]s), or put another canary",
		name, latest.Policy.Version)
}

// canaryUsers filters users to the campaigns that take part in canaries.
func canaryUsers(s *state.State, users []api.PolicyUser) []api.PolicyUser {
	return slices.DeleteFunc(users, func(user api.PolicyUser) bool {
		campaign, _ := s.Campaign(user.Campaign)
		return !campaign.Campaign.TriesCanaries()
	})
}

// canaryShare validates a policy submitted as a canary and returns its share in millionths, or 0 if it is not a
// canary. It rejects a canary that equals the stable version, or that a campaign could not use.
func (c *routes) canaryShare(ctx context.Context, policy *decide.Policy, share float64) (uint32, error) {
	if share == 0 {
		return 0, nil
	}

	arms := decide.Arms{Canary: policy, Share: uint32(math.Round(share * evidence.MicroUnits))}
	if err := decide.ValidateCanary(arms.Share); err != nil {
		return 0, err
	}

	// A dry run decides a round, so prepare them under the state's lock, and run them after it is released.
	var dryRuns []func() error
	var err error
	c.View(ctx, func(s *state.State) {
		stable, ok := s.Policy(policy.Name, 0)
		if !ok {
			return // the state machine rejects this
		}

		if len(stable.Policy.Changes(policy)) == 0 {
			err = loop.Conflict("canary", "%s@%d, the stable version, has the same content",
				policy.Name, stable.Policy.Version)
			return
		}

		// Every version is older than MaxInt, so these are all campaigns with this policy and with rounds to decide.
		users := canaryUsers(s, campaignsBehind(s, policy.Name, math.MaxInt))
		for _, user := range lists.Head(users, maxDryRuns) {
			campaign, _ := s.Campaign(user.Campaign)
			campaignArms := arms
			campaignArms.Stable = leader.ArmsOf(s, &campaign).Stable
			dryRuns = append(dryRuns,
				dryRun(s, &campaign, campaignArms, fmt.Sprintf("try this beside %s@%d", policy.Name, user.Version)))
		}
	})

	for _, run := range dryRuns {
		if err == nil {
			err = run()
		}
	}
	return arms.Share, err
}
