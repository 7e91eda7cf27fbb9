package workspace

import (
	"cmp"
	"context"

	"hone/api"
	"hone/api/code"
	"hone/internal/humanize"
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
	"hone/runner/project"
)

// joinFleet gives the generator to the workers of a shared server, and follows them until stop is called. It returns
// ErrOutdated if the campaigns began with other files.
func (w *Workspace) joinFleet(ctx context.Context, options WorkerOptions) (_ *codesend.Session, stop func(), _ error) {
	fleet := &codesend.Session{Project: w.Project, Console: w.Console, Client: w.Client}
	stop = func() {}
	if w.IsEmbedded() || w.Generator == "" {
		return fleet, stop, nil
	}

	first, hasBegun, err := w.Campaigns.Find(ctx, w.CampaignsOf(w.Entry.Name)[0])
	if err != nil || (hasBegun && !code.IsIdentity(first.Generator)) {
		return fleet, stop, err
	}
	caller, err := w.Client.Whoami(ctx)
	if err != nil {
		return nil, nil, err
	}
	fleet.MayWork = caller.Role == api.RoleOperator

	inputs, err := project.OpenInputs(w.Sources)
	if err == nil {
		err = fleet.Describe(ctx, inputs)
	}
	var edited string
	if err == nil && hasBegun {
		edited, err = fleet.Continue(ctx, first.Generator)
	}
	if err == nil && edited != "" {
		err = options.OnEdit(ctx, fleet, edited)
	}
	if err == nil && fleet.Identity != "" {
		err = fleet.Join(ctx, hasBegun)
	}
	if err != nil || fleet.Identity == "" {
		return fleet, stop, err
	}

	w.Campaigns.PinnedGenerator = fleet.Identity + humanize.Optional("@%s", w.BaseCampaign.GeneratorVersion)
	stopFollowing := embedded.Background(ctx, "fleet", w.Fail, fleet.Follow)
	return fleet, func() {
		stopFollowing()
		w.LacksWorkers = fleet.IsAbandoned()
		w.Sources.HasUnrecordedCalls = w.Sources.HasUnrecordedCalls || fleet.HasUsedCopies()
		_, _ = inputs.Close() // after a failure, the next run takes the trainer's output for an input
	}, nil
}

// OutdateEntry records that the generator no longer suits the run's entry in the history, and returns ErrOutdated.
func (w *Workspace) OutdateEntry(_ context.Context, _ *codesend.Session, edited string) error {
	w.Notef("The generator has changed: %s.", edited)
	w.Entry.Outdated = true
	return cmp.Or(w.History.Save(), ErrOutdated)
}
