package campaigns

import (
	"context"
	"fmt"
	"math"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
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

	route.Add(to, c, c.promoteCanary,
		route.Post("/v1/policies/{name}/promote", "promote-policy",
			"Promote a policy's canary", "Policies", api.RoleTuner),
		"The canary's content becomes the next stable version.",
		followersNote)

	route.Add(to, c, c.withdrawCanary,
		route.Post("/v1/policies/{name}/withdraw", "withdraw-policy",
			"Withdraw a policy's canary", "Policies", api.RoleTuner),
		"The stable version's content becomes the next version. Rounds already decided do not change.")
}

// promoteCanary stores the canary's content as a stable version, and switches the campaigns that follow the policy.
func (c *routes) promoteCanary(ctx context.Context, in *policyRequest[api.Because]) (api.PolicyEdited, error) {
	return c.rollOut(ctx, in.Name, in.Body, 0,
		func(_ *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
			return &state.PutPolicy{Policy: *latest.Policy, Document: latest.Document}, checkIsCanary(latest)
		})
}

// withdrawCanary stores the content of the last stable version before the canary as the next version.
func (c *routes) withdrawCanary(ctx context.Context, in *policyRequest[api.Because]) (api.PolicyEdited, error) {
	return c.editPolicy(ctx, in.Name, in.Body,
		func(s *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
			stable := lastStable(s.PolicyVersions(in.Name)[:latest.Policy.Version])
			return &state.PutPolicy{Policy: *stable.Policy, Document: stable.Document}, checkIsCanary(latest)
		})
}

func checkIsCanary(latest *state.PolicyVersion) error {
	if latest.Canary > 0 {
		return nil
	}
	return loop.Conflict("policy", "%s@%d, the latest version, is not a canary", latest.Policy.Name, latest.Policy.Version)
}

// lastStable returns the last of a policy's first versions that is not a canary. Version 1 never is one.
func lastStable(versions []state.PolicyVersion) *state.PolicyVersion {
	i := len(versions) - 1
	for versions[i].Canary > 0 {
		i--
	}
	return &versions[i]
}

// canaryEnding says how a stable version has ended a canary, which is the last of the earlier versions.
func canaryEnding(earlier []state.PolicyVersion, next *state.PolicyVersion) string {
	canary := &earlier[len(earlier)-1]
	switch {
	case next.Rollout != nil && len(canary.Policy.Changes(next.Policy)) == 0:
		return "promoted"
	case len(lastStable(earlier).Policy.Changes(next.Policy)) == 0:
		return "withdrawn"
	}
	return "ended"
}

// canaryOf returns the canary that a campaign runs, or nil.
func canaryOf(s *state.State, campaign *state.Campaign) *api.Canary {
	if campaign.PolicyVersion == 0 {
		return nil
	}
	arms := leader.ArmsOf(s, campaign)
	if arms.Canary == nil {
		return nil
	}
	return canaryResponse(arms.Canary, arms.Share)
}

// canaryResponse describes a canary whose share is in millionths.
func canaryResponse(policy *decide.Policy, share uint32) *api.Canary {
	return &api.Canary{Policy: humanize.Versioned(policy.Name, policy.Version), Share: fromMillionths(share)}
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

		users := canaryUsers(s, policy.Name, newRollout(s, policy))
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
