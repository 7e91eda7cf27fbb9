package datasets

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

type withdrawRequest struct {
	Body api.Withdraw
}

// withdraw revokes samples at a user's request (C13). A sample that was already revoked and replaced is no longer
// found.
func (c *routes) withdraw(ctx context.Context, in *withdrawRequest) (api.Withdrawn, error) {
	if (in.Body.Generator == "") == (len(in.Body.Digests) == 0) {
		return api.Withdrawn{}, invalid.Errorf("digests", "name either digests or a generator")
	}
	if in.Body.Generator != "" {
		return c.withdrawVersion(ctx, &in.Body)
	}
	return c.revoke(ctx, in.Body.Steer, func(command *state.Revoke) error {
		return c.addSamplesToRevoke(ctx, &in.Body, command)
	})
}

// withdrawVersion revokes one batch of the samples of a generator's version.
func (c *routes) withdrawVersion(ctx context.Context, request *api.Withdraw) (api.Withdrawn, error) {
	campaigns, err := c.campaignsToWithdrawFrom(ctx, request)
	if err != nil {
		return api.Withdrawn{}, err
	}

	through := cmp.Or(request.Through, c.Node.Sequence())
	out, err := c.revoke(ctx, request.Steer, func(command *state.Revoke) error {
		samples, err := c.Coordinator.SamplesOfGenerator(ctx, request.Generator, campaigns, through)
		for i := range samples {
			command.Samples = append(command.Samples, state.NewRevokedSample(&samples[i]))
			command.Digests = append(command.Digests, samples[i].Digest)
		}
		return err
	})
	if err == nil && out.Samples == 0 && request.Through == 0 {
		err = loop.NotFound("generator", "no campaign that you may change has samples of %s that are not yet withdrawn", request.Generator)
	}

	out.Versions = append([]string{}, out.Versions...)
	out.Through = through
	out.StillOffered = c.Coordinator.IsOffered(request.Generator)
	return out, err
}

// campaignsToWithdrawFrom returns the campaigns that a request names, or else all that the caller may change. It omits
// the trials of releases: their samples may have the digests of the earlier version's, whose outcomes must still count.
func (c *routes) campaignsToWithdrawFrom(ctx context.Context, request *api.Withdraw) (names []string, _ error) {
	generator, version, _ := strings.Cut(request.Generator, "@")
	if version == "" {
		return nil, invalid.Errorf("generator", "%q has no version", request.Generator).
			WithRemedy("write NAME@VERSION, as hone dataset show prints it")
	}

	c.View(ctx, func(s *state.State) {
		for _, campaign := range s.Campaigns() {
			if campaign.Campaign.Generator == generator && !leader.IsReleaseTrial(&campaign) {
				names = append(names, campaign.Campaign.Name)
			}
		}
	})

	requireOwner := func(name string) error { return route.AccessOf(ctx).RequireOwner(ctx, route.Dataset, name, "") }
	if len(request.Only) == 0 {
		return lists.Filter(names, func(name string) bool { return requireOwner(name) == nil }), nil
	}
	for _, name := range request.Only {
		if !slices.Contains(names, name) {
			return nil, loop.NotFound("only", "%q is no campaign with the generator %s", name, generator)
		}
		if err := requireOwner(name); err != nil {
			return nil, err
		}
	}
	return request.Only, nil
}

type withdrawUnitsRequest struct {
	Worker string `path:"name" example:"gpu-1"`
	Body   api.WithdrawUnits
}

// withdrawUnits revokes a worker's own samples at its request (C45).
func (c *routes) withdrawUnits(ctx context.Context, in *withdrawUnitsRequest) (api.Withdrawn, error) {
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Worker, in.Worker, ""); err != nil {
		return api.Withdrawn{}, err
	}

	withdrawn, err := c.revoke(ctx, api.Steer{Author: in.Worker, Reason: in.Body.Reason}, func(command *state.Revoke) error {
		for _, id := range in.Body.Units {
			unit, err := sample.ParseUnit(id)
			if err != nil {
				return err
			}
			samples, err := c.Samples.SamplesOfWorker(ctx, in.Worker, unit, c.Node.Sequence())
			if err != nil {
				return err
			}
			for i := range samples {
				command.Samples = append(command.Samples, state.NewRevokedSample(&samples[i]))
			}
		}
		return nil
	})
	return api.Withdrawn{Samples: withdrawn.Samples, Versions: []string{}}, err // their names may be private (C39)
}

// revoke proposes a command with the samples that addSamples finds.
func (c *routes) revoke(
	ctx context.Context, why api.Steer, addSamples func(*state.Revoke) error,
) (out api.Withdrawn, err error) {
	for tries := 0; ; tries++ {
		// Revise has the affected dataset versions republished with replacements.
		command := state.Revoke{Author: why.Author, Reason: why.Reason, Revise: true}
		if err := addSamples(&command); err != nil || len(command.Samples)+len(command.Imported) == 0 {
			return out, err
		}

		event, err := c.Node.Propose(ctx, state.Command{Revoke: &command})
		// The command names rows by their positions in parts. It is stale if parts were merged meanwhile, or if another
		// request revoked the samples.
		if errors.Is(err, replica.ErrStale) && tries < 3 && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return out, err
		}

		out.Versions = []string{}
		if revoked, ok := event.(state.Revoked); ok {
			// A generated sample is reopened, so that its campaign replaces it. An imported one cannot be replaced.
			out.Samples = len(revoked.Reopened) + len(revoked.Imported)
			out.NotReplaced = c.WhyNotReplaced(ctx, revoked.Reopened...)
			for _, x := range revoked.Reopened {
				out.Names = append(out.Names, sampleName(x.Campaign, x.Name))
			}

			for _, x := range revoked.Imported {
				out.Names = append(out.Names, sampleName(x.Dataset, x.Name))
			}
			out.Names = lists.Head(out.Names, 20) // a few are enough to show what was withdrawn
			out.Versions = lists.Map(revoked.Advisories, state.DatasetName.String)
		}

		return out, nil
	}
}

// addSamplesToRevoke adds the samples to revoke to command.
func (c *routes) addSamplesToRevoke(ctx context.Context, request *api.Withdraw, command *state.Revoke) error {
	digests := request.Digests
	committed, err := c.Samples.SamplesByDigest(ctx, digests, c.Node.Sequence())
	if err != nil {
		return err
	}

	for _, digest := range digests {
		if !slices.ContainsFunc(committed, func(k loop.KeptSample) bool { return k.Digest == digest }) {
			return notCommitted("digests", digest)
		}
	}

	// Several samples may have one digest. Each entry of request.Only selects among them, by campaign or by name.
	matches := func(k loop.KeptSample, only string) bool {
		return only == k.Campaign || only == sampleName(k.Campaign, k.Name)
	}
	for _, only := range request.Only {
		if !slices.ContainsFunc(committed, func(k loop.KeptSample) bool { return matches(k, only) }) {
			return loop.NotFound("only",
				"no committed sample with these digests is %q or is of that campaign; hone sample why lists their names", only)
		}
	}

	for _, k := range committed {
		if len(request.Only) > 0 &&
			!slices.ContainsFunc(request.Only, func(only string) bool { return matches(k, only) }) {
			continue
		}

		// A campaign's dataset belongs to the campaign's owner.
		if err := route.AccessOf(ctx).RequireOwner(ctx, route.Dataset, k.Campaign, ""); err != nil {
			return err
		}
		if k.Imported {
			command.Imported = append(command.Imported, state.ImportedSample{Dataset: k.Campaign, Name: k.Name})
			continue
		}
		command.Samples = append(command.Samples, state.NewRevokedSample(&k))
		command.Digests = append(command.Digests, k.Digest)
	}

	return nil
}

// sampleName returns a sample's unique name. Its digest need not be unique.
func sampleName(campaign string, name loop.Name) string { return campaign + "/" + name.Key() }
