package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop/decide"
	"hone/runner/project"
	"hone/spec"
)

// ownPrefix begins the names of the policies that a run submits itself.
const ownPrefix = "run."

// ownPolicy returns the name of a policy that the run submits itself. On a shared server it is unique to the project.
func (d *Design) ownPolicy(name string) string {
	if d.IsShared {
		return ownPrefix + name + "." + d.Entry.Suffix
	}
	return ownPrefix + name
}

// Suffixes returns [history.Cluster].Suffixes. Each experiment on a shared server has a policy for its control.
func Suffixes(ctx context.Context, client *api.Client) (map[string]bool, error) {
	policies, err := client.ListPolicies(ctx)
	suffixes := map[string]bool{}
	for _, policy := range policies {
		if suffix, isOwn := strings.CutPrefix(policy.Name, ownPrefix+decide.StrategyTarget+"."); isOwn {
			suffixes[suffix] = true
		}
	}
	return suffixes, err
}

// policyOf returns the policy of an arm. The default floor would blend an uneven target with the uniform distribution,
// and so set the arms apart before any steering. An arm then gets a copy of its policy, whose floor is 0 unless the
// policy sets it.
func (d *Design) policyOf(arm string) string {
	switch {
	case d.isUnsteered(arm):
		return d.ownPolicy(decide.StrategyTarget)
	case d.Arms[arm].Policy != "":
		return d.ownPolicy("arm." + arm)
	case d.EvenTarget && !d.Entry.CopiesPolicy:
		return d.BaseCampaign.Policy
	}
	return d.ownPolicy(decide.StrategyHone)
}

// policyDocument returns the text of the policy that policyOf names, with its original name.
func (s *Set) policyDocument(ctx context.Context, arm string) ([]byte, error) {
	if s.isUnsteered(arm) {
		return []byte("strategy: " + decide.StrategyTarget), nil
	}

	text := s.Arms[arm].PolicyFile.Text
	if s.Arms[arm].Policy == "" {
		text = s.PolicyFile.Text
	}
	if text == nil {
		original, err := s.Client.ShowPolicy(ctx, cmp.Or(s.Arms[arm].Policy, s.BaseCampaign.Policy), 0)
		if err != nil {
			return nil, err
		}
		text = []byte(original.Document)
	}
	if s.EvenTarget {
		return text, nil
	}
	return withoutDefaultFloor(text)
}

func withoutDefaultFloor(policy []byte) ([]byte, error) {
	return project.WithKeys(policy, false /* replace */, yaml.MapItem{Key: "floor", Value: 0})
}

// AsArm returns a policy's document as a run would submit it for an arm beside a campaign. For a campaign that is no
// run's, that is the document itself.
func AsArm(ctx context.Context, client *api.Client, campaign string, policy []byte) ([]byte, error) {
	c, err := client.Campaign(ctx, campaign)
	if err != nil || !strings.HasPrefix(c.Policy, ownPrefix) {
		return policy, err
	}
	stored, err := client.ShowPolicy(ctx, humanize.Unversioned(c.Policy), 0)
	if err != nil {
		return nil, err
	}

	current, err := spec.ParsePolicy([]byte(stored.Document))
	if err != nil || current.Floor != 0 {
		return policy, err
	}
	return withoutDefaultFloor(policy)
}

// putArmPolicies submits the run's own policies, with the campaign's owner.
func (s *Set) putArmPolicies(ctx context.Context) error {
	for _, arm := range s.ArmNames() {
		if s.policyOf(arm) == s.BaseCampaign.Policy {
			continue
		}
		keys := []yaml.MapItem{{Key: "name", Value: s.policyOf(arm)}}
		if s.BaseCampaign.Owner != "" {
			keys = append(keys, yaml.MapItem{Key: "owner", Value: s.BaseCampaign.Owner})
		}

		text, err := s.policyDocument(ctx, arm)
		if err == nil {
			text, err = project.WithKeys(text, true /* replace */, keys...)
		}
		if err == nil {
			_, err = s.Client.PutPolicy(ctx, text, api.Because{Author: author})
		}
		if err != nil {
			return fmt.Errorf("submit the policy of arm %s: %w", arm, err)
		}
	}
	return nil
}
