package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/decide"
)

// maxDryRuns is the maximum number of campaigns against which a new version is dry-run. Each dry run decides a
// round.
const maxDryRuns = 16

// adoptPolicy switches a campaign to another policy, provided that the policy can decide its next round. Otherwise
// the campaign would stall without explanation.
func (c *routes) adoptPolicy(ctx context.Context, in *policyRequest[api.Adopt]) (api.Campaign, error) {
	return c.amend(ctx, in.Name, in.Body.Expected,
		func(s *state.State, campaign *state.Campaign, version int) (state.Command, func() error, error) {
			name := cmp.Or(in.Body.Policy, campaign.Campaign.Policy)
			policy, store, err := findPolicy(s, name, in.Body.Version)
			if err != nil {
				return state.Command{}, nil, err
			}

			command := state.Command{AdoptPolicy: &state.AdoptPolicy{
				Campaign:      in.Name,
				Version:       version,
				Policy:        name,
				PolicyVersion: policy.Policy.Version,
				Author:        in.Body.Author,
				Reason:        in.Body.Reason,
			}}
			if len(campaign.Campaign.Make) > 0 {
				return command, nil, nil // the state machine rejects this
			}

			arms := armsWith(s, policy.Policy, campaign.Campaign, s.CampaignOwner(in.Name))
			check := dryRun(s, campaign, arms, fmt.Sprintf("follow %s@%d", name, policy.Policy.Version))
			return command, func() error {
				err := check()
				if err == nil && store != nil {
					_, err = c.Node.Propose(ctx, state.Command{PutPolicy: store})
				}
				return err
			}, nil
		})
}

// armsWith returns the arms of an owner's campaign under a version of a policy: that version, and the policy's canary
// if the campaign would try it.
func armsWith(s *state.State, policy *decide.Policy, campaign *loop.Campaign, owner string) decide.Arms {
	arms := decide.Arms{Stable: policy}
	canary, ok := s.Canary(policy.Name)
	if ok && canary.Policy.Version != policy.Version && campaign.TriesCanaries() && canary.Rollout.Reaches(owner) {
		arms.Canary = canary.Policy
		arms.Share = canary.Canary
	}
	return arms
}

// dryRun returns a function that dry-runs the campaign's next round with these policies and no evidence. An error
// means that the campaign cannot use them.
func dryRun(s *state.State, campaign *state.Campaign, arms decide.Arms, action string) func() error {
	c := campaign.Campaign
	decide := leader.DryRun(s, campaign, arms, time.Now())
	return func() error {
		err := decide()
		if rejection, ok := invalid.As(err); ok {
			reworded := *rejection
			reworded.Problem = fmt.Sprintf("campaign %q cannot %s: %s", c.Name, action, rejection.Problem)
			return &reworded
		}
		return err
	}
}
