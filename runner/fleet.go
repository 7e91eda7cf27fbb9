package runner

import (
	"cmp"
	"context"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/internal/humanize"
	"hone/loop"
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
	"hone/runner/project"
)

// joinFleet gives the generator to the workers of a shared server, and follows them until stop is called. It returns
// errOutdated if the campaigns began with other files.
func (s *session) joinFleet(ctx context.Context, options workerOptions) (_ *codesend.Session, stop func(), _ error) {
	fleet := &codesend.Session{Project: s.Project, Console: s.Console, Client: s.client}
	stop = func() {}
	if s.isEmbedded() || s.Generator == "" {
		return fleet, stop, nil
	}

	first, hasBegun, err := s.campaigns.Find(ctx, s.CampaignsOf(s.entry.Name)[0])
	if err != nil || (hasBegun && !code.IsIdentity(first.Generator)) {
		return fleet, stop, err
	}
	caller, err := s.client.Whoami(ctx)
	if err != nil {
		return nil, nil, err
	}
	fleet.MayWork = caller.Role == api.RoleOperator

	inputs, err := project.OpenInputs(s.sources)
	if err == nil {
		err = fleet.Describe(ctx, inputs)
	}
	var edited string
	if err == nil && hasBegun {
		edited, err = fleet.Continue(ctx, first.Generator)
	}
	if err == nil && edited != "" {
		err = options.onEdit(ctx, fleet, edited)
	}
	if err == nil && fleet.Identity != "" {
		err = fleet.Join(ctx, hasBegun)
	}
	if err != nil || fleet.Identity == "" {
		return fleet, stop, err
	}

	s.campaigns.PinnedGenerator = fleet.Identity + humanize.Optional("@%s", s.BaseCampaign.GeneratorVersion)
	stopFollowing := embedded.Background(ctx, "fleet", s.fail, fleet.Follow)
	return fleet, func() {
		stopFollowing()
		s.lacksWorkers = fleet.IsAbandoned()
		s.sources.HasUnrecordedCalls = s.sources.HasUnrecordedCalls || fleet.HasUsedCopies()
		_, _ = inputs.Close() // without its record, the next run takes the trainer's output for an input
	}, nil
}

// outdateEntry records that the generator no longer suits the run's entry in the history, and returns errOutdated.
func (s *session) outdateEntry(_ context.Context, _ *codesend.Session, edited string) error {
	s.Notef("The generator has changed: %s.", edited)
	s.entry.Outdated = true
	return cmp.Or(s.history.Save(), errOutdated)
}

// continueAfterEdit ends an experiment whose generator was edited. With --resume, its further seeds may have the new
// one.
func (r *experimentRun) continueAfterEdit(ctx context.Context, fleet *codesend.Session, edited string) error {
	if !r.options.Resume {
		return r.outdateEntry(ctx, fleet, edited)
	}

	for _, name := range r.campaigns.Names(r.seeds) {
		c, found, err := r.campaigns.Find(ctx, name)
		if err != nil {
			return err
		}
		if found && !c.Ended() && c.Generator != fleet.Identity {
			return loop.Conflict("", "%s has changed, and on a shared server a campaign cannot mix the samples of two generators: "+
				"undo the edit to finish %s, or omit --resume", edited, name)
		}
	}
	r.entry.EditedMidway = true
	return nil
}

// withdrawDemand pauses the campaigns of a run that has ended early, so that no autoscaler keeps machines for them.
// After Ctrl-C, a fleet that can finish the open rounds does so.
func (r *experimentRun) withdrawDemand(ctx context.Context) {
	isInterrupted := r.untilInterrupt.Err() != nil
	if r.isEmbedded() || !r.campaigns.HasAny() || (isInterrupted && !r.lacksWorkers) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second) // enough for a failover
	defer cancel()
	stop := context.AfterFunc(r.untilInterrupt, func() { time.AfterFunc(time.Second, cancel) })
	defer stop()

	terms, err := storedTerms(ctx, r.client, r.entry.Name)
	isTakenOver := r.isRunElsewhere(&terms) && terms.ID == r.entry.Suffix
	if err == nil && !isTakenOver {
		err = r.campaigns.PauseOwn(ctx)
	}
	if err != nil {
		r.PrintWarning("The run's campaigns may still ask for workers; see hone campaign list: " + err.Error())
	}
}
