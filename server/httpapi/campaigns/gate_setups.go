package campaigns

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/dataset/media/mediafile"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/server/httpapi/route"
)

// A gate's setup consists of its parameters and its references: the datasets that the parameters name, such as real
// images to compare samples with. A reference is pinned to one version, so that later versions do not change the gate.
// The exception is the photographs of a campaign that follows deployment (C48).

// addMediaGate gives a campaign's document the gate media, whatever gates it lists. The repeated document of a stored
// campaign that lacks the gate stays as it is, so that it is still a duplicate.
func (c *routes) addMediaGate(ctx context.Context, campaign *loop.Campaign) {
	_, isNeeded := c.Gates.Members()[mediafile.Gate] // a program that embeds the server may have only its own gates
	c.View(ctx, func(s *state.State) {
		if first, exists := s.FirstGates(campaign.Name); exists {
			isNeeded = slices.Contains(first, mediafile.Gate)
		}
	})
	if isNeeded {
		campaign.Gates = mediafile.WithGate(campaign.Gates)
	}
}

// rejectsCopies reports whether a new campaign rejects identical samples, unless its gates allow them. A policy that
// steers by rewards asks for the same problems again on purpose, which is harmless without evaluation samples. policy may
// be nil.
func (c *routes) rejectsCopies(ctx context.Context, campaign *loop.Campaign, policy *decide.Policy) bool {
	var isSupported bool
	c.View(ctx, func(s *state.State) { isSupported = s.Version() >= state.RejectingCopies })
	repeatsProblems := policy != nil && policy.Objective == decide.ObjectiveReward && campaign.Evaluation.Samples() == 0
	return isSupported && slices.Contains(campaign.Gates, mediafile.Gate) && !repeatsProblems
}

// pinGates validates a campaign's gates and their parameters, and pins their references. A dataset that is named
// without a version (version 0) gets the version in keep, the references that are already pinned, if it is there, and
// otherwise its latest.
func (c *routes) pinGates(
	ctx context.Context, space *loop.Space, campaign *loop.Campaign, keep []loop.Reference,
) (err error) {
	if err := c.Gates.CheckGates(campaign.Gates); err != nil {
		return err
	}
	if err := campaign.Gating().Validate(campaign.Gates); err != nil {
		return err
	}

	gates, ok := c.Gates.(route.ConfigurableGates)
	if !ok {
		if len(campaign.GateSetups) > 0 {
			return invalid.Errorf("gates", "this server's gates have no parameters").
				WithRemedy("write only their names")
		}
		return nil
	}

	c.View(ctx, func(s *state.State) { markFollowed(s, campaign) })
	campaign.GateSetups, err = gates.Pin(ctx, space, campaign.Gates, campaign.GateSetups,
		func(name string, version int) (r loop.Reference, err error) {
			kept, ok := lists.First(keep, func(r loop.Reference) bool {
				return r.Dataset == name && r.Version > 0 && (version == 0 || version == r.Version)
			})
			if ok {
				return kept, nil
			}

			// A reference pins the digest of its manifest. findReference reports a version that does not exist.
			if d, err := c.DatasetVersion(ctx, name, version); err == nil {
				if err := c.Coordinator.Publisher().CompleteDigest(ctx, &d); err != nil {
					return r, err
				}
				version = d.Version
			}
			c.View(ctx, func(s *state.State) { r, err = findReference(s, campaign, name, version) })
			return r, err
		})

	if err == nil {
		err = gates.CheckReferenceSizes(space, campaign.Gates, campaign.Gating())
	}

	hasNothingToWaitFor := len(campaign.LearnFrom) == 0 && !leader.FollowsPhotographs(campaign)
	if err == nil && campaign.SamplesPerRound > 0 && hasNothingToWaitFor {
		return invalid.Errorf("gates", "the rounds would wait for neither a model nor photographs, and never pause").
			WithRemedy("give the gate likeness an imported dataset without @VERSION")
	}
	return err
}

// markFollowed gives the gate likeness a reference without a version for each dataset that the campaign follows: an
// imported one that it names without a version.
func markFollowed(s *state.State, campaign *loop.Campaign) {
	setup, hasSetup := campaign.GateSetups[loop.LikenessGate]
	if !hasSetup || !campaign.FollowDeployment || campaign.TiltBy != loop.LikenessGate {
		return
	}

	var parameters map[string]any
	_ = json.Unmarshal(setup.Parameters, &parameters) // the gate reports invalid parameters
	setup.References = map[string]loop.Reference{}
	for parameter, value := range parameters {
		name, _ := value.(string)
		if latest, _ := s.Dataset(name, 0); latest.Import != nil {
			setup.References[parameter] = loop.Reference{Dataset: name}
		}
	}
	campaign.GateSetups[loop.LikenessGate] = setup
}

// findReference finds a dataset version that a campaign's gates may use.
func findReference(s *state.State, campaign *loop.Campaign, name string, version int) (loop.Reference, error) {
	latest, exists := s.Dataset(name, 0)
	if !exists {
		remedy := "hone import creates one"
		if suggestion := spec.Suggest(name, s.Datasets()); suggestion != "" {
			remedy = suggestion
		}
		return loop.Reference{}, &loop.Error{Problem: fmt.Sprintf("there is no dataset %q", name), Remedy: remedy}
	}

	d, ok := s.Dataset(name, version)
	if !ok {
		return loop.Reference{}, invalid.Errorf("", "dataset %q has no version %d", name, version).
			WithRemedy("its latest is %d", latest.Version)
	}

	r := d.Reference()
	if d.Expired {
		return r, &loop.Error{Problem: fmt.Sprintf("the samples of %s have expired", r), Remedy: "name a later version"}
	}
	if d.AwaitsDigest() { // the leader has changed since it was computed
		return r, fmt.Errorf("the digest of %s is not recorded yet: %w", r, loop.ErrUnavailable)
	}

	// A campaign may keep a retired reference that it already has, but not get a new one.
	if d.Retired != nil && !slices.Contains(referencesOf(s.Gating(campaign.Name)), r) {
		return r, &loop.Error{Problem: retiredMessage(&d), Remedy: "name another dataset or version"}
	}

	if !s.SharesData(campaign.Space, &d) {
		return r, invalid.Errorf("", "%s belongs to space %q, but the campaign to %q", r, s.SpaceOf(&d), campaign.Space).
			WithRemedy("import the data with --space %s", campaign.Space)
	}
	return r, nil
}

func retiredMessage(d *state.DatasetVersion) string {
	return fmt.Sprintf("%s@%d is retired", d.Name, d.Version) + humanize.Optional(": %s", d.Retired.Reason)
}

// referencesOf lists the references of all gates, in a fixed order.
func referencesOf(g *loop.Gating) (all []loop.Reference) {
	if g == nil {
		return nil
	}

	for _, gate := range lists.SortedKeys(g.Setups) {
		references := g.Setups[gate].References
		for _, parameter := range lists.SortedKeys(references) {
			all = lists.AppendUnique(all, references[parameter])
		}
	}
	return all
}

// firstReferences returns the references with which a campaign was created, so that a repeated request pins the same
// versions.
func (c *routes) firstReferences(ctx context.Context, campaign string) (all []loop.Reference) {
	c.View(ctx, func(s *state.State) {
		if history := s.GateSetups(campaign); len(history) > 0 {
			all = referencesOf(&loop.Gating{Setups: history[0]})
		}
	})
	return all
}

// addGateStatus adds the setups, calibration and retired references of a campaign's gates to its status. The gates of
// a campaign that is generating start to load, if they have not.
func (c *routes) addGateStatus(ctx context.Context, out *api.Campaign) {
	var space *loop.Space
	var gating *loop.Gating
	c.View(ctx, func(s *state.State) {
		campaign, ok := s.Campaign(out.Name)
		if !ok { // deleted or hidden meanwhile
			return
		}

		version := s.CampaignSpace(&campaign)
		space = version.Space
		gating = s.Gating(out.Name)
		out.GateSetups = api.NewGateSetups(campaign.Campaign.GateSetups)
		out.FalseRejections = campaign.Campaign.FalseRejections

		for _, r := range referencesOf(gating) {
			if d, _ := s.Dataset(r.Dataset, r.Version); d.Retired != nil && r.Version > 0 {
				out.RetiredReferences = append(out.RetiredReferences, retiredMessage(&d))
			}
		}
	})

	gates, ok := c.Gates.(route.ConfigurableGates)
	if !ok || space == nil {
		return
	}

	generating := out.State == api.CampaignRunning && c.Node.Leading()
	out.GateStatus = gates.Status(space, out.Gates, gating, generating)
	for _, status := range out.GateStatus {
		if generating && status.State == api.GateLoading && out.Pending+out.InFlight > 0 {
			out.Waiting = fmt.Sprintf("gate %s to load its references", status.Gate)
			out.Wait = api.Wait{Code: api.WaitGateLoading}
		}
	}
}

// amendedGates describes in words the gates that a campaign has after an amendment, with their parameters.
func amendedGates(a *state.Amendment) string {
	gates := slices.Clone(a.Gates)
	for i, name := range gates {
		if p := a.Setups[name].Parameters; len(p) > 0 {
			gates[i] += " " + string(p)
		}
	}
	return cmp.Or(humanize.List(gates), "none") + humanize.Optional(", with false_rejections %g", a.FalseRejections)
}
