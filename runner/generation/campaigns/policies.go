package campaigns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/api/spec/usage"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/decide"
	"hone/runner/generation/request"
	"hone/runner/project"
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
	case d.EvenTarget:
		return d.projectPolicy()
	}
	return d.ownPolicy(decide.StrategyHone)
}

// projectPolicy returns the reference to the project's policy on the server.
func (d *Design) projectPolicy() string {
	if d.copiesPolicy() {
		return d.ownPolicy(decide.StrategyHone)
	}
	return d.PolicyReference()
}

// copiesPolicy reports whether the project's file is stored under a name of the run's own. Under its own name, it would
// replace a colleague's or a built-in policy (C52).
func (d *Design) copiesPolicy() bool {
	isNameShared := d.IsShared || spec.BuiltInPolicy(d.Policy.Name) != ""
	return d.Entry.CopiesPolicy || (d.PolicyFile.Text != nil && isNameShared)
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
		name, version, err := usage.ParseVersioned(cmp.Or(s.Arms[arm].Policy, s.PolicyReference()))
		if err != nil {
			return nil, err
		}
		original, err := s.Client.ShowPolicy(ctx, name, version)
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

// putPolicies submits the project's policy, and those of the arms.
func (s *Set) putPolicies(ctx context.Context) (err error) {
	switch {
	case s.PolicyFile.Text == nil:
	case !s.copiesPolicy():
		_, err = s.Client.PutPolicy(ctx, s.PolicyFile.Text, api.Because{Author: author})
	case s.Train == "": // otherwise the arms have their copies
		err = s.putOwnPolicy(ctx, s.projectPolicy(), s.PolicyFile.Text)
	}
	if err != nil {
		return specfile.WithPath(s.Path(s.PolicyFile.Name), err)
	}
	if s.Train == "" {
		return nil
	}

	for _, arm := range s.ArmNames() {
		if s.policyOf(arm) == s.PolicyReference() {
			continue
		}
		text, err := s.policyDocument(ctx, arm)
		if err == nil {
			err = s.putOwnPolicy(ctx, s.policyOf(arm), text)
		}
		if err != nil {
			return fmt.Errorf("submit the policy of arm %s: %w", arm, err)
		}
	}
	return nil
}

// putOwnPolicy submits a policy under a name of the run's own, with the campaign's owner.
func (s *Set) putOwnPolicy(ctx context.Context, name string, text []byte) error {
	keys := []yaml.MapItem{{Key: "name", Value: name}}
	if s.BaseCampaign.Owner != "" {
		keys = append(keys, yaml.MapItem{Key: "owner", Value: s.BaseCampaign.Owner})
	}

	text, err := project.WithKeys(text, true /* replace */, keys...)
	if err == nil {
		_, err = s.Client.PutPolicy(ctx, text, api.Because{Author: author})
	}
	return err
}

// withPolicyOf returns the document of a further seed's campaign. If the policy has changed since the arm's first
// campaign was created, the document pins that campaign's version.
func (s *Set) withPolicyOf(ctx context.Context, first string, document []byte) ([]byte, error) {
	c, err := s.Client.Campaign(ctx, first)
	if errors.Is(err, loop.ErrNotFound) || request.IsGone(err) {
		return document, nil
	}
	name := spec.PolicyReference(document)
	if err != nil || humanize.Unversioned(c.Policy) != name {
		return document, err
	}

	stable, err := s.Client.ShowPolicy(ctx, name, 0)
	if err != nil || humanize.Versioned(name, stable.Version) == c.Policy {
		return document, err
	}
	return spec.WithPolicyReference(document, c.Policy)
}
