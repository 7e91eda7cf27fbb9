package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/server/httpapi/route"
)

// A promotion or a rollback stores a version, and switches the campaigns that follow the policy in the same command
// (C52). A campaign without a round left keeps the version that made its samples, and catches up if it is extended.

// newRollout returns the rollout of a policy's next version.
func newRollout(s *state.State, next *decide.Policy) *state.Rollout {
	return &state.Rollout{Team: cmp.Or(policyOwner(s, next.Name), next.Owner, soleUser(s, next.Name))}
}

// policyOwner returns a policy's owner, or "". A version that names none does not give the policy away.
func policyOwner(s *state.State, name string) string {
	for _, v := range slices.Backward(s.PolicyVersions(name)) {
		if owner := cmp.Or(v.Policy.Owner, s.AssignedOwner(route.Policy, name)); owner != "" {
			return owner
		}
	}
	return ""
}

// soleUser returns the owner of all campaigns that use a policy, or "" if they do not have the same.
func soleUser(s *state.State, policy string) string {
	var owners []string
	for _, c := range s.Campaigns() {
		if c.Campaign.Policy == policy {
			owners = lists.AppendUnique(owners, s.CampaignOwner(c.Campaign.Name))
		}
	}
	if len(owners) != 1 {
		return ""
	}
	return owners[0]
}

// exemption says why a campaign does not follow a rollout of its policy for this caller, or returns "".
func exemption(ctx context.Context, s *state.State, c *state.Campaign, rollout *state.Rollout) string {
	owner := s.CampaignOwner(c.Campaign.Name)
	switch {
	case s.IsArm(c.Campaign.Name):
		return "it is an arm of an experiment"
	case strings.HasPrefix(spec.PolicyReference([]byte(c.Document)), c.Campaign.Policy+"@"):
		return "its document pins a version"
	case !rollout.Reaches(owner):
		return "it belongs to " + owner + ", and the policy does not"
	case !route.Caller(ctx).Owns(owner):
		return "your token may not change it"
	}
	return ""
}

// versionsUsed returns the versions of its policy that a campaign has had, ending with the present one. The state does
// not record the version at its creation, so that of the first round stands in.
func versionsUsed(s *state.State, c *state.Campaign) (versions []int) {
	first, isDecided := s.Definition(c.Campaign.Name, 1)
	if isDecided && spec.PolicyReference([]byte(c.Document)) == c.Campaign.Policy {
		versions = append(versions, first.Round.PolicyVersion)
	}
	for _, amendment := range c.Amendments {
		if amendment.Policy == c.Campaign.Policy {
			versions = append(versions, amendment.PolicyVersion)
		}
	}
	return append(versions, c.PolicyVersion)
}

// takesBack reports whether a rollback to a version takes a campaign back, and so switches it (C52). used is as from
// [versionsUsed]. The campaign must be on a later version. Since a rollback gives old settings a new number, the
// campaign's settings must be the newer ones too, unless it has had the restored ones before.
func takesBack(versions []state.PolicyVersion, used []int, restored int) bool {
	// origin returns the first stable version that has a version's settings, or else that version.
	origin := func(version int) int {
		for _, v := range lists.Head(versions, version) {
			if version <= len(versions) && v.Canary == 0 && len(v.Policy.Changes(versions[version-1].Policy)) == 0 {
				return v.Policy.Version
			}
		}
		return version
	}

	present := used[len(used)-1]
	target := origin(restored)
	hasHadThem := slices.ContainsFunc(used, func(version int) bool { return origin(version) == target })
	return present > restored && (origin(present) > target || hasHadThem)
}

// rolloutPlan is what a promotion or a rollback does to the campaigns whose version has other settings.
type rolloutPlan struct {
	policy    *decide.Policy
	rollout   *state.Rollout
	followers []state.Follower
	// exempt and refused say by campaign why it is no follower. finished counts the followers without a round left.
	exempt, refused map[string]string
	finished        int
}

// planRollout plans the version that edit derives. It dry-runs every follower, because a campaign whose policy cannot
// decide its next round would stall. The plan has no policy if the edit fails.
func (c *routes) planRollout(ctx context.Context, name string, restores int, edit policyChange) *rolloutPlan {
	plan := &rolloutPlan{exempt: map[string]string{}, refused: map[string]string{}}
	dryRuns := map[string]func() error{}
	c.View(ctx, func(s *state.State) {
		versions := s.PolicyVersions(name)
		if len(versions) == 0 {
			return
		}
		put, err := edit(s, &versions[len(versions)-1])
		if err != nil {
			return
		}

		plan.policy = &put.Policy
		plan.rollout = newRollout(s, plan.policy)
		if plan.rollout != nil {
			plan.rollout.Restores = restores
		}
		for _, campaign := range s.Campaigns() {
			if campaign.Campaign.Policy != name || campaign.State == state.Closed || usesSettings(s, &campaign, plan.policy) {
				continue
			}

			follower := state.Follower{Campaign: campaign.Campaign.Name, Version: campaign.PolicyVersion}
			switch reason := exemption(ctx, s, &campaign, plan.rollout); {
			case reason != "":
				plan.exempt[follower.Campaign] = reason
			case restores > 0 && !takesBack(versions, versionsUsed(s, &campaign), restores):
				plan.exempt[follower.Campaign] = fmt.Sprintf("it is not ahead of version %d", restores)
			case !hasRoundsToDecide(&campaign):
				plan.finished++
			default:
				plan.followers = append(plan.followers, follower)
				dryRuns[follower.Campaign] = dryRun(s, &campaign, decide.Arms{Stable: plan.policy},
					fmt.Sprintf("follow %s@%d", name, len(versions)+1))
			}
		}
	})

	plan.followers = slices.DeleteFunc(plan.followers, func(follower state.Follower) bool {
		err := dryRuns[follower.Campaign]()
		if err != nil {
			plan.refused[follower.Campaign] = err.Error()
		}
		return err != nil
	})
	return plan
}

// usesSettings reports whether a campaign's version of its policy has these settings.
func usesSettings(s *state.State, c *state.Campaign, policy *decide.Policy) bool {
	current, _ := s.Policy(c.Campaign.Policy, c.PolicyVersion)
	return len(current.Policy.Changes(policy)) == 0
}

// rollOut stores the version that edit derives, and switches the campaigns that follow the policy. restores is the
// version that a rollback restores, and 0 for a promotion.
func (c *routes) rollOut(
	ctx context.Context, name string, request api.Because, restores int, edit policyChange,
) (api.PolicyEdited, error) {
	plan := c.planRollout(ctx, name, restores, edit)
	out, err := c.editPolicy(ctx, name, request,
		func(s *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
			put, err := edit(s, latest)
			if err != nil {
				return nil, err
			}

			changesNothing := latest.Canary == 0 && len(latest.Policy.Changes(&put.Policy)) == 0 && len(plan.followers) == 0
			isRetry := latest.Rollout != nil && latest.Rollout.Restores == restores &&
				latest.Author == request.Author && latest.Reason == request.Reason
			switch {
			case changesNothing && !isRetry:
				return nil, route.NeedlessRollback(latest.Policy.Version, restores)
			case plan.policy != nil && len(plan.policy.Changes(&put.Policy)) == 0:
				put.Rollout = plan.rollout
				put.Switch = plan.followers
			case latest.Policy.Version == len(s.PolicyVersions(name)): // otherwise editMadeLatest only probes
				return nil, loop.Conflict("policy", "policy %s was changed concurrently: look at its history, and retry", name)
			}
			return put, nil
		})
	if err != nil {
		return out, err
	}

	c.describeRollout(ctx, &out.PolicyPut, plan)
	for _, switched := range out.Switched {
		c.Coordinator.CampaignSteered(switched.Campaign)
	}
	return out, nil
}

// describeRollout adds to a response which campaigns the stored version has reached, and why the others keep theirs.
func (c *routes) describeRollout(ctx context.Context, out *api.PolicyPut, plan *rolloutPlan) {
	c.View(ctx, func(s *state.State) {
		for _, follower := range plan.followers {
			campaign, ok := s.Campaign(follower.Campaign)
			if ok && campaign.Campaign.Policy == out.Name && campaign.PolicyVersion == out.Version {
				out.Switched = append(out.Switched, api.PolicyUser{Campaign: follower.Campaign, Version: follower.Version})
			}
		}
	})

	out.Finished = plan.finished
	for i := range out.Campaigns {
		user := &out.Campaigns[i]
		user.Exempt = plan.exempt[user.Campaign]
		user.Refused = cmp.Or(plan.refused[user.Campaign], user.Refused)
	}
}

// missedRollout returns the version to which the promotions and rollbacks would have taken a campaign, had it had a round
// left, and a dry run of that version. It returns 0 if the campaign stays, as when a user has chosen its version since.
func missedRollout(ctx context.Context, s *state.State, c *state.Campaign) (version int, check func() error) {
	if hasRoundsToDecide(c) {
		return 0, nil
	}

	chosenAt := c.At
	for _, amendment := range c.Amendments {
		if amendment.Policy != "" {
			chosenAt = amendment.At
		}
	}

	versions := s.PolicyVersions(c.Campaign.Policy)
	used := versionsUsed(s, c)
	var reached *decide.Policy
	for _, v := range versions {
		isMissed := v.Rollout != nil && v.Canary == 0 && v.Policy.Version > c.PolicyVersion && v.At >= chosenAt
		if !isMissed || exemption(ctx, s, c, v.Rollout) != "" {
			continue
		}
		if v.Rollout.Restores == 0 || takesBack(versions, used, v.Rollout.Restores) {
			reached = v.Policy
			used = append(used, v.Policy.Version)
		}
	}

	if reached == nil || usesSettings(s, c, reached) {
		return 0, nil
	}
	return reached.Version, dryRun(s, c, decide.Arms{Stable: reached}, fmt.Sprintf("follow %s@%d", reached.Name, reached.Version))
}

// canaryUsers returns the campaigns with rounds to decide that would try a canary of a policy.
func canaryUsers(s *state.State, policy string, rollout *state.Rollout) []api.PolicyUser {
	// Every version is older than MaxInt.
	return slices.DeleteFunc(campaignsBehind(s, policy, math.MaxInt), func(user api.PolicyUser) bool {
		campaign, _ := s.CampaignSpec(user.Campaign)
		return !campaign.TriesCanaries() || !rollout.Reaches(s.CampaignOwner(user.Campaign))
	})
}
