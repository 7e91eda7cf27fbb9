package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/server/httpapi/route"
)

// policyExample is the document that the page at /docs shows.
const policyExample = `name: follow
strategy: hone
`

const followersNote = "The campaigns that follow the policy switch to it from their next round on. " +
	"Arms of experiments, campaigns that pin a version, and other owners' campaigns keep theirs."

// putPolicyRequest is a request to store a policy document.
type putPolicyRequest struct {
	route.Change
	Canary  float64 `query:"canary" minimum:"0" maximum:"0.5" example:"0.1" doc:"Store the version as a canary. Campaigns that use the policy give it this share of each round, until there is a newer version"`
	RawBody []byte  `contentType:"application/yaml"`
}

type diffRequest struct {
	PolicyPath
	From int `query:"from" minimum:"0" doc:"The version to compare from. Defaults to the one before to"`
	To   int `query:"to" minimum:"0" doc:"The version to compare to. Defaults to the latest"`
}

type policyRequest[T any] struct {
	PolicyPath
	Body T
}

// registerPolicies adds the routes that manage policies.
func (c *routes) registerPolicies(to huma.API) {
	route.Add(to, c, c.putPolicy,
		route.Post("/v1/policies", "put-policy",
			"Create or update a policy", "Policies", api.RoleTuner),
		"Campaigns keep their current version. With canary, each of them gives that share of its next rounds to this",
		"version, until any newer version is stored; another owner's campaigns do not. A built-in policy cannot be",
		"changed, and a document that names another owner than the stored policy needs expected.")
	route.DescribeDocumentBody(to, "/v1/policies", "policy", policyExample)

	route.Add(to, c, c.listPolicies,
		route.Get("/v1/policies", "list-policies",
			"List policies", "Policies", api.RoleViewer))

	route.Add(to, c, c.showPolicy,
		route.Get("/v1/policies/{name}", "show-policy",
			"Get a policy's document and its settings in effect", "Policies", api.RoleViewer))

	route.Add(to, c, c.policyHistory,
		route.Get("/v1/policies/{name}/history", "policy-history",
			"List a policy's versions", "Policies", api.RoleViewer))

	route.Add(to, c, c.diffPolicy,
		route.Get("/v1/policies/{name}/diff", "diff-policy",
			"Compare two versions of a policy", "Policies", api.RoleViewer))

	route.Add(to, c, c.rollbackPolicy,
		route.Post("/v1/policies/{name}/rollback", "rollback-policy",
			"Roll a policy back to an older version", "Policies", api.RoleTuner),
		"The older version's document and settings become the next version. No version is ever deleted.",
		followersNote)

	const editNote = "The edit creates the next version of the policy's document, preserving comments and order. Campaigns keep their version until they are switched."

	route.Add(to, c, c.pinSlice,
		route.Post("/v1/policies/{name}/pin", "pin-slice",
			"Pin a slice", "Policies", api.RoleTuner),
		"A pinned slice gets exactly its share of every training mixture, regardless of the evidence. Pinning it",
		"again changes the share.",
		editNote)

	route.Add(to, c, c.removeOverride(spec.Pins),
		route.Post("/v1/policies/{name}/unpin", "unpin-slice",
			"Unpin a slice", "Policies", api.RoleTuner),
		editNote)

	route.Add(to, c, c.banSlice,
		route.Post("/v1/policies/{name}/ban", "ban-slice",
			"Ban a slice", "Policies", api.RoleTuner),
		"A banned slice and its sub-slices are never boosted or probed. Its rows still count as evidence.",
		editNote)

	route.Add(to, c, c.removeOverride(spec.Bans),
		route.Post("/v1/policies/{name}/unban", "unban-slice",
			"Unban a slice", "Policies", api.RoleTuner),
		editNote)

	c.registerCanaries(to)

	route.Add(to, c, c.adoptPolicy,
		route.Post("/v1/campaigns/{name}/policy", "adopt-policy",
			"Switch a campaign to a policy version", "Campaigns", api.RoleTuner),
		"Takes effect from the next round. Rounds already decided keep their version. The request is idempotent.")
}

// putPolicy stores a document as the next version of its policy. A canary is a version on trial: campaigns keep their
// version, and give the canary a share of each round until a newer version is stored.
func (c *routes) putPolicy(ctx context.Context, in *putPolicyRequest) (api.PolicyPut, error) {
	policy, err := spec.ParsePolicy(in.RawBody)
	if err != nil {
		return api.PolicyPut{}, err
	}

	share, err := c.canaryShare(ctx, &policy, in.Canary)
	if err != nil {
		return api.PolicyPut{}, err
	}
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Policy, policy.Name, policy.Owner); err != nil {
		return api.PolicyPut{}, err
	}

	return c.putNextVersion(ctx, policy.Name, api.Because(in.Change),
		func(s *state.State, _ *state.PolicyVersion) (*state.PutPolicy, error) {
			put := &state.PutPolicy{Policy: policy, Document: string(in.RawBody), Canary: share}
			if share > 0 {
				put.Rollout = newRollout(s, &policy)
			}
			return put, checkSameOwner(ctx, s, &policy, api.Because(in.Change))
		})
}

// policyChange derives a policy's next version from the latest one.
type policyChange func(*state.State, *state.PolicyVersion) (*state.PutPolicy, error)

// putNextVersion proposes the policy version that change derives from the latest one, which is nil if there is none. If
// another version is stored concurrently it calls change again, unless the request names an expected version. The field
// Canary of a version is its share of each round, in millionths, and is 0 unless it is a canary.
func (c *routes) putNextVersion(
	ctx context.Context,
	name string,
	request api.Because,
	change policyChange,
) (api.PolicyPut, error) {
	endedCanary := 0 // the canary version that the new one ends, if any
	event, err := c.Node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
		var latest *state.PolicyVersion
		endedCanary = 0 // this function may run again
		versions := s.PolicyVersions(name)
		version := len(versions)
		if version > 0 {
			latest = &versions[version-1]
		}

		command, err := change(s, latest)
		if err == nil {
			err = checkBuiltIn(s, command)
		}
		if err != nil {
			return state.Command{}, err
		}

		// If the latest version already has this content, the request is a retry and not a conflict.
		isRetry := latest != nil && latest.Canary == command.Canary && len(latest.Policy.Changes(&command.Policy)) == 0
		if err := route.CheckExpected("policy", name, version, request.Expected); err != nil && !isRetry {
			return state.Command{}, err
		}

		if isRetry {
			command.Policy = *latest.Policy // a default that is spelled out may have another encoding
		}
		if latest != nil && latest.Canary > 0 {
			endedCanary = version
		}
		command.Next = version + 1
		command.Author = request.Author
		command.Reason = request.Reason
		return state.Command{PutPolicy: command}, nil
	})
	if err != nil {
		return api.PolicyPut{}, err
	}

	stored := event.(state.PolicyPut)
	out := c.describeStored(ctx, stored)
	if stored.Created {
		out.Ended = endedCanary
	}
	return out, nil
}

// describeStored returns the response for a stored version. It lists the campaigns that could switch to the version,
// and dry-runs some of them to report which could not.
func (c *routes) describeStored(ctx context.Context, stored state.PolicyPut) api.PolicyPut {
	out := api.PolicyPut{Put: api.Put{Name: stored.Name, Version: stored.Version, Created: stored.Created}}
	var dryRuns []func() error
	c.View(ctx, func(s *state.State) {
		v, _ := s.Policy(stored.Name, stored.Version)
		out.Canary = fromMillionths(v.Canary)
		out.Campaigns = campaignsBehind(s, stored.Name, stored.Version)
		if v.Canary > 0 {
			out.Campaigns = canaryUsers(s, stored.Name, v.Rollout)
		}

		out.Campaigns = slices.DeleteFunc(out.Campaigns, func(user api.PolicyUser) bool {
			current, _ := s.Policy(stored.Name, user.Version)
			return len(current.Policy.Changes(v.Policy)) == 0 // the campaign's version has the same content
		})
		if v.Canary > 0 {
			return // canaryShare has already checked the canary against these campaigns
		}

		for _, user := range lists.Head(out.Campaigns, maxDryRuns) {
			campaign, _ := s.Campaign(user.Campaign)
			dryRuns = append(dryRuns, dryRun(s, &campaign, decide.Arms{Stable: v.Policy},
				fmt.Sprintf("follow %s@%d", stored.Name, stored.Version)))
		}
	})

	// The dry runs happen outside the state's lock. dryRuns[i] belongs to out.Campaigns[i].
	for i, run := range dryRuns {
		if rejection, ok := invalid.As(run()); ok {
			out.Campaigns[i].Refused = rejection.Error()
		}
	}
	return out
}

// campaignsBehind returns the campaigns that use an older version of a policy and still have rounds to decide.
func campaignsBehind(s *state.State, name string, version int) (users []api.PolicyUser) {
	for _, c := range s.Campaigns() {
		if c.Campaign.Policy == name && c.PolicyVersion < version && hasRoundsToDecide(&c) {
			users = append(users, api.PolicyUser{Campaign: c.Campaign.Name, Version: c.PolicyVersion})
		}
	}
	return users
}

// hasRoundsToDecide reports whether a campaign has not ended, and has not decided its last round yet.
func hasRoundsToDecide(c *state.Campaign) bool {
	return (c.State == state.Running || c.State == state.Paused) && c.Round < c.Campaign.Rounds
}

func (c *routes) policyHistory(ctx context.Context, in *route.Named) (out api.PolicyHistory, err error) {
	out.Name = in.Name
	var versions []state.PolicyVersion
	c.View(ctx, func(s *state.State) { versions = s.PolicyVersions(in.Name) })
	if len(versions) == 0 {
		return out, unstoredPolicy(in.Name)
	}

	for i, v := range versions {
		version := api.PolicyVersion{
			Version: v.Policy.Version,
			At:      route.RFC3339(v.At),
			Owner:   v.Policy.Owner,
			Author:  v.Author,
			Reason:  v.Reason,
		}
		if i > 0 {
			version.Changes = changes(versions, &versions[i-1], &v)
		}
		if v.Rollout != nil {
			version.Restores = v.Rollout.Restores
		}
		out.Versions = append(out.Versions, version)
	}
	return out, nil
}

func (c *routes) diffPolicy(ctx context.Context, in *diffRequest) (out api.PolicyDiff, err error) {
	c.View(ctx, func(s *state.State) {
		newer, ok := s.Policy(in.Name, cmp.Or(in.To, len(s.PolicyVersions(in.Name))))
		if !ok {
			err = missingPolicy(in.Name, in.To)
			return
		}

		// The first version has no predecessor.
		from := cmp.Or(in.From, max(1, newer.Policy.Version-1))
		older, ok := s.Policy(in.Name, from)
		if !ok {
			err = missingPolicy(in.Name, from)
			return
		}
		out = policyDiff(s, &older, &newer)
	})

	return out, err
}

func policyDiff(s *state.State, a, b *state.PolicyVersion) api.PolicyDiff {
	name := b.Policy.Name
	return api.PolicyDiff{
		Name:    name,
		From:    a.Policy.Version,
		To:      b.Policy.Version,
		Changes: append([]decide.PolicyChange{}, changes(s.PolicyVersions(name), a, b)...),
		Text: spec.Unified(humanize.Versioned(name, a.Policy.Version),
			humanize.Versioned(name, b.Policy.Version), a.Document, b.Document),
	}
}

// changes returns the differences between two of a policy's versions. A change of the canary share comes first.
func changes(versions []state.PolicyVersion, a, b *state.PolicyVersion) (out []decide.PolicyChange) {
	if a.Canary != b.Canary {
		change := decide.PolicyChange{Key: "canary", From: formatCanaryShare(a.Canary), To: formatCanaryShare(b.Canary)}
		if b.Canary == 0 && b.Policy.Version == a.Policy.Version+1 {
			change.To = canaryEnding(versions[:a.Policy.Version], b)
		}
		out = append(out, change)
	}
	return append(out, a.Policy.Changes(b.Policy)...)
}

// showPolicy returns a version of a policy, by default the latest. A built-in policy has no version until it is stored.
func (c *routes) showPolicy(ctx context.Context, in *route.NamedVersion) (out api.Definition, err error) {
	c.View(ctx, func(s *state.State) {
		v, store, findErr := findPolicy(s, in.Name, in.Version)
		if findErr != nil {
			err = findErr
			return
		}
		if store != nil {
			out = api.Definition{Name: in.Name, Document: v.Document, Settings: spec.FormatPolicy(v.Policy)}
			return
		}

		out = api.Definition{
			Name:     v.Policy.Name,
			Version:  v.Policy.Version,
			Versions: len(s.PolicyVersions(in.Name)),
			Owner:    v.Policy.Owner,
			Document: v.Document,
			Settings: spec.FormatPolicy(v.Policy),
			At:       route.RFC3339(v.At),
		}
		if canary, ok := s.Canary(in.Name); ok {
			out.Canary = canaryResponse(canary.Policy, canary.Canary)
		}
	})

	return out, err
}

func (c *routes) listPolicies(ctx context.Context, _ *struct{}) (out api.PolicyList, _ error) {
	c.View(ctx, func(s *state.State) {
		out.Policies = lists.Map(s.Policies(), func(v state.PolicyVersion) api.Defined {
			return api.Defined{Name: v.Policy.Name, Version: v.Policy.Version, Owner: v.Policy.Owner}
		})
	})
	return out, nil
}

// unstoredPolicy returns the error for a policy without a version, which may be a built-in one.
func unstoredPolicy(name string) error {
	if spec.BuiltInPolicy(name) != "" {
		return loop.NotFound("name", "policy %s is built in, and has no history until a campaign uses it", name)
	}
	return missingPolicy(name, 0)
}

// missingPolicy returns the error for a version of a policy that does not exist. Version 0 stands for all versions.
func missingPolicy(name string, version int) error {
	return route.MissingVersion("policy", name, version)
}
