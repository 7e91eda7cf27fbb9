package campaigns

import (
	"cmp"
	"context"
	"math"
	"time"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop/space"
)

// editPolicy stores the policy version that edit derives from the latest one, and returns the diff.
// A version whose Canary is not 0 is on trial, with that share of each round in millionths.
func (c *routes) editPolicy(
	ctx context.Context,
	name string,
	request api.Because,
	edit policyChange,
) (out api.PolicyEdited, err error) {
	editedVersion := 0
	out.PolicyPut, err = c.putNextVersion(ctx, name, request,
		func(s *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
			if latest == nil && spec.BuiltInPolicy(name) != "" {
				return nil, builtInError(name)
			}
			if latest == nil {
				return nil, missingPolicy(name, 0)
			}
			editedVersion = latest.Policy.Version
			put, err := edit(s, latest)
			if err != nil && editMadeLatest(s, latest, request, edit) {
				// Storing the same content again is a no-op that returns the existing version.
				return &state.PutPolicy{Policy: *latest.Policy, Document: latest.Document, Canary: latest.Canary}, nil
			}
			return put, err
		})
	if err != nil {
		return api.PolicyEdited{}, err
	}

	c.View(ctx, func(s *state.State) {
		// An edit that stores nothing, such as a retry, returns the latest version, so its diff is empty.
		before, _ := s.Policy(name, min(editedVersion, out.Version))
		after, _ := s.Policy(name, out.Version)
		out.Diff = policyDiff(s, &before, &after)
	})
	return out, nil
}

// editMadeLatest reports whether this same edit created the latest version, which means that the request is a retry
// after a lost response (C10). For example, a repeated unpin fails because the pin is gone. But on the previous version
// it succeeds, and gives the latest. Version 1 stands in for its own predecessor, since 0 would select the latest.
func editMadeLatest(
	s *state.State,
	latest *state.PolicyVersion,
	request api.Because,
	edit policyChange,
) bool {
	before, ok := s.Policy(latest.Policy.Name, max(1, latest.Policy.Version-1))
	if !ok || latest.Author != request.Author || latest.Reason != request.Reason {
		return false
	}
	put, err := edit(s, &before)
	return err == nil && put.Canary == latest.Canary && len(put.Policy.Changes(latest.Policy)) == 0
}

// rollbackPolicy stores an earlier version's content as a new version, and switches the campaigns that follow the policy.
// If the latest version has the same content, it must have a canary to end or a campaign to switch.
func (c *routes) rollbackPolicy(ctx context.Context, in *policyRequest[api.Rollback]) (api.PolicyEdited, error) {
	return c.rollOut(ctx, in.Name, in.Body.Because, in.Body.Version,
		func(s *state.State, _ *state.PolicyVersion) (*state.PutPolicy, error) {
			old, ok := s.Policy(in.Name, in.Body.Version)
			if !ok {
				return nil, missingPolicy(in.Name, in.Body.Version)
			}
			return &state.PutPolicy{Policy: *old.Policy, Document: old.Document}, nil
		})
}

func (c *routes) pinSlice(ctx context.Context, in *policyRequest[api.Pin]) (api.PolicyEdited, error) {
	b := &in.Body
	return c.setOverride(ctx, in.Name, spec.Pins, b.Because, space.Override{
		Slice:   b.Slice,
		Share:   b.Share,
		Author:  b.Author,
		Reason:  b.Reason,
		Expires: b.Expires,
	})
}

func (c *routes) banSlice(ctx context.Context, in *policyRequest[api.Ban]) (api.PolicyEdited, error) {
	b := &in.Body
	return c.setOverride(ctx, in.Name, spec.Bans, b.Because, space.Override{
		Slice:   b.Slice,
		Author:  b.Author,
		Reason:  b.Reason,
		Expires: b.Expires,
	})
}

// setOverride adds a pin (a slice with a fixed share) or a ban (an excluded slice) to a policy's document. list is
// spec.Pins or spec.Bans. It fails while there is a canary: the edit could be meant for that or for the stable version.
func (c *routes) setOverride(
	ctx context.Context, name, list string, request api.Because, o space.Override,
) (api.PolicyEdited, error) {
	if o.Expired(leader.Day(time.Now())) {
		return api.PolicyEdited{}, invalid.Errorf("expires", "%s is in the past", o.Expires).
			WithRemedy("give a future date, or none")
	}
	if spec.BuiltInPolicy(name) != "" {
		return api.PolicyEdited{}, builtInError(name)
	}
	return c.editPolicy(ctx, name, request, func(s *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
		if err := cmp.Or(checkNotCanary(latest), checkSliceKnown(s, name, &o)); err != nil {
			return nil, err
		}
		return putCommand(spec.SetOverride([]byte(latest.Document), list, o))
	})
}

// checkSliceKnown rejects a slice that is unknown to every campaign that uses the policy and still has rounds to
// decide. If there is no such campaign, the slice cannot be checked.
func checkSliceKnown(s *state.State, policy string, o *space.Override) (err error) {
	// Every campaign of the policy is behind version math.MaxInt.
	for _, user := range campaignsBehind(s, policy, math.MaxInt) {
		campaign, _ := s.Campaign(user.Campaign)
		space := s.CampaignSpace(&campaign)
		_, err = o.Resolve(space.Space, "")
		if err == nil {
			return nil
		}
	}
	return err
}

// removeOverride returns the handler that removes a slice from a policy's list of pins or of bans.
func (c *routes) removeOverride(
	list string,
) func(context.Context, *policyRequest[api.Release]) (api.PolicyEdited, error) {
	return func(ctx context.Context, in *policyRequest[api.Release]) (api.PolicyEdited, error) {
		return c.editPolicy(ctx, in.Name, in.Body.Because,
			func(_ *state.State, latest *state.PolicyVersion) (*state.PutPolicy, error) {
				if err := checkNotCanary(latest); err != nil {
					return nil, err
				}
				return putCommand(spec.RemoveOverride([]byte(latest.Document), list, in.Body.Slice))
			})
	}
}

// putCommand returns the command that stores an edited document.
func putCommand(document []byte, err error) (*state.PutPolicy, error) {
	if err != nil {
		return nil, err
	}
	policy, err := spec.ParsePolicy(document)
	return &state.PutPolicy{Policy: policy, Document: string(document)}, err
}
