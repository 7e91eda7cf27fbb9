package runcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/cli/runcmd/project"
	"hone/loop"
	"hone/loop/arms"
)

// ownPolicy returns the name of a policy that the run submits itself. On a shared server it is unique to the project.
func (r *run) ownPolicy(name string) string {
	if r.isEmbedded() {
		return "run." + name
	}
	return "run." + name + "." + r.entry.Suffix
}

// policyOf returns the policy of an arm. The default floor would blend an uneven target with the uniform distribution,
// and so set the arms apart before any steering. An arm then gets a copy of its policy, whose floor is 0 unless the
// policy sets it.
func (r *run) policyOf(arm string) string {
	switch {
	case arm == arms.Control:
		return r.ownPolicy(loop.StrategyTarget)
	case r.Arms[arm].Policy != "":
		return r.ownPolicy("arm." + arm)
	case r.EvenTarget:
		return r.BaseCampaign.Policy
	}
	return r.ownPolicy(loop.StrategyHone)
}

// policyDocument returns the text of the policy that policyOf names, with its original name.
func (r *run) policyDocument(ctx context.Context, arm string) ([]byte, error) {
	if arm == arms.Control {
		return []byte("strategy: " + loop.StrategyTarget), nil
	}

	text := r.Arms[arm].PolicyFile.Text
	if text == nil {
		original, err := r.client.ShowPolicy(ctx, cmp.Or(r.Arms[arm].Policy, r.BaseCampaign.Policy), 0)
		if err != nil {
			return nil, err
		}
		text = []byte(original.Document)
	}
	if r.EvenTarget {
		return text, nil
	}
	return project.WithKeys(text, false /* replace */, yaml.MapItem{Key: "floor", Value: 0})
}

// putArmPolicies submits the run's own policies, with the campaign's owner.
func (r *run) putArmPolicies(ctx context.Context) error {
	for _, arm := range r.ArmNames() {
		if r.policyOf(arm) == r.BaseCampaign.Policy {
			continue
		}
		keys := []yaml.MapItem{{Key: "name", Value: r.policyOf(arm)}}
		if r.BaseCampaign.Owner != "" {
			keys = append(keys, yaml.MapItem{Key: "owner", Value: r.BaseCampaign.Owner})
		}

		text, err := r.policyDocument(ctx, arm)
		if err == nil {
			text, err = project.WithKeys(text, true /* replace */, keys...)
		}
		if err == nil {
			_, err = r.client.PutPolicy(ctx, text, api.Because{Author: author})
		}
		if err != nil {
			return fmt.Errorf("submit the policy of arm %s: %w", arm, err)
		}
	}
	return nil
}
