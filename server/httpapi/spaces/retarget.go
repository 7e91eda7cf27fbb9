package spaces

import (
	"cmp"
	"context"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
	"hone/server/report/describe"
)

func (c *routes) registerRetarget(to huma.API) {
	route.Add(to, c, c.retarget,
		route.Post("/v1/spaces/{name}/retarget", "retarget-space",
			"Update the target to the observed distribution", "Spaces", api.RoleTuner),
		"Creates the next version of the space, in which drifted factors have their observed shares, shrunk towards",
		"the old ones if observations are few. If the dependence of two factors has drifted, the later factor is",
		"conditioned on the earlier one. The rest of the document is unchanged. Campaigns that follow the target use",
		"the new one from their next round. If the space has approve: required, nothing is stored until a user",
		"approves the change. The period and the test are those of the route drift. If deployment has changed",
		"within the present week, only the days since then give the shares.")
}

// retarget stores the next version of a space, whose target distribution follows the observations.
func (c *routes) retarget(ctx context.Context, in *spaceRequest[api.Retarget]) (out api.Retargeted, err error) {
	space, sequence, err := c.latestSpace(ctx, in.Name, 0)
	if err != nil {
		return out, err
	}

	if err := route.CheckExpected("space", in.Name, space.Version, in.Body.Expected); err != nil {
		return out, err
	}

	// If the space is too complex for the test of pairs, go on without them.
	drift, err := c.measureDrift(ctx, space, &driftRequest{Since: in.Body.Since, Source: in.Body.Source}, sequence)
	if err != nil {
		return out, err
	}

	// Fit a new target. It fails if no drift can be expressed; name a pair that cannot, if there is one.
	next, unfittedPairs, err := space.RetargetPairs(&drift.fitted.Drift, drift.fitted.Pairs)
	if err != nil && len(unfittedPairs) > 0 {
		return out, &loop.Error{
			Field:   "target",
			Problem: unfitted(space, &unfittedPairs[0]),
			Remedy:  "write the pair's shares under target: joint in the document, and put it",
		}
	}

	from, until := drift.fittedPeriod()
	observed := describe.Period(from, until)
	if refusal, ok := invalid.As(err); ok && drift.response.Weekly {
		refusal.Remedy += "; the period is " + observed + ", and --since chooses another"
	}
	if err != nil {
		return out, err
	}

	// Edit the space's document, and store it unless the change waits for approval.
	var oldDocument string
	c.View(ctx, func(s *state.State) {
		v, _ := s.Space(in.Name, space.Version)
		oldDocument = v.Document
	})
	document, err := spec.SetTarget([]byte(oldDocument), next)
	if err != nil {
		return out, err
	}

	out = api.Retargeted{
		Put:      api.Put{Name: in.Name, Version: space.Version},
		From:     from,
		Until:    until,
		Document: string(document),
		Diff: spec.Unified(humanize.Versioned(in.Name, space.Version),
			humanize.Versioned(in.Name, space.Version+1), oldDocument, string(document)),
	}
	if len(space.Constraints) > 0 {
		out.Note = "The document's shares apply before the constraints. They are fitted so that the shares after the constraints, which hone space drift shows, are the observed ones."
	}

	for i := range unfittedPairs {
		out.Unfitted += unfitted(space, &unfittedPairs[i]) + "\n"
	}
	out.Waits = space.Approve == loopspace.ApproveRequired && !in.Body.Approve
	if out.Waits {
		return out, nil
	}

	reason := cmp.Or(in.Body.Reason, "deployment as observed, "+observed)
	event, err := c.Node.Propose(ctx, state.Command{PutSpace: &state.PutSpace{
		Space:    *next,
		Document: string(document),
		Next:     space.Version + 1,
		Author:   in.Body.Author,
		Reason:   reason,
	}})
	if err != nil {
		return api.Retargeted{}, replica.StaleAsConflict(err)
	}

	put := event.(state.SpacePut)
	out.Version = put.Version
	out.Created = put.Created
	c.View(ctx, func(s *state.State) { out.Campaigns = campaignsBehind(s, in.Name) })
	return out, nil
}

// unfitted explains that the target cannot represent the dependence of a factor pair.
func unfitted(s *loop.Space, pair *loopspace.PairDrift) string {
	parent := s.Factors[pair.Factors[0]].Name
	child := s.Factors[pair.Factors[1]].Name
	return fmt.Sprintf(
		"the dependence between %s and %s has drifted, but %s cannot be given %s: a factor is given at most one other, which must be present and sticky wherever it is",
		parent, child, child, parent)
}
