package campaigns

import (
	"context"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/decide"
	"hone/server/httpapi/route"
)

// A new campaign gets the latest version of the policy that it names. So a built-in policy, which all teams share, never
// changes, and a policy changes its owner only on purpose (C52).

// findPolicy returns a version of a stored or built-in policy; 0 selects the stable version. A built-in policy is stored
// when a campaign first uses it. Until then, store is the command that does so.
func findPolicy(s *state.State, name string, version int) (v state.PolicyVersion, store *state.PutPolicy, err error) {
	if v, ok := s.Policy(name, version); ok {
		return v, nil, nil
	}

	document := spec.BuiltInPolicy(name)
	if document == "" || version > 1 {
		return v, nil, missingPolicy(name, version)
	}

	store = &state.PutPolicy{Document: document, Next: 1, Reason: "built in"}
	store.Policy, err = spec.ParsePolicy([]byte(document))
	policy := store.Policy
	policy.Version = 1
	return state.PolicyVersion{Policy: &policy, Document: document, Reason: store.Reason}, store, err
}

// checkBuiltIn rejects a change of a built-in policy. An earlier release may have stored another policy under such a
// name: that may stay, or give way to the built-in settings.
func checkBuiltIn(s *state.State, put *state.PutPolicy) error {
	name := put.Policy.Name
	if spec.BuiltInPolicy(name) == "" {
		return nil
	}

	builtIn, err := spec.ParsePolicy([]byte(spec.BuiltInPolicy(name)))
	if err != nil {
		return err
	}
	stable, isStored := s.Policy(name, 0)
	keepsStable := isStored && len(stable.Policy.Changes(&put.Policy)) == 0
	if put.Canary == 0 && (keepsStable || len(builtIn.Changes(&put.Policy)) == 0) {
		return nil
	}
	return builtInError(name)
}

func builtInError(name string) error {
	return loop.Conflict("name",
		"policy %s is built in and shared by all teams, so it cannot be changed. Make your own: "+
			"hone policy show %[1]s > mine.yaml, change its name, then hone policy put mine.yaml "+
			"and hone campaign policy CAMPAIGN NAME", name)
}

// checkSameOwner rejects a document that would replace another owner's policy of the same name. A request hands a policy
// over by naming the version that it replaces, or with a token of both owners.
func checkSameOwner(ctx context.Context, s *state.State, policy *decide.Policy, request api.Because) error {
	owner := policyOwner(s, policy.Name)
	hasOwners := len(route.Caller(ctx).Owners) > 0 // the access control has then checked both owners
	if owner == "" || policy.Owner == "" || policy.Owner == owner || request.Expected > 0 || hasOwners {
		return nil
	}
	return loop.Conflict("owner",
		"policy %s belongs to %s, not to %s. Give your policy another name or, to take this one over, pass --expect %d",
		policy.Name, owner, policy.Owner, len(s.PolicyVersions(policy.Name)))
}
