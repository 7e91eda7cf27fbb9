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
func (r *run) joinFleet(ctx context.Context) (_ *codesend.Session, stop func(), _ error) {
	session := &codesend.Session{Project: r.Project, Console: r.Console, Client: r.client}
	stop = func() {}
	if r.isEmbedded() || r.Generator == "" {
		return session, stop, nil
	}

	first, hasBegun, err := r.campaigns.Find(ctx, r.CampaignsOf(r.entry.Name)[0])
	if err != nil || (hasBegun && !code.IsIdentity(first.Generator)) {
		return session, stop, err
	}
	caller, err := r.client.Whoami(ctx)
	if err != nil {
		return nil, nil, err
	}
	session.MayWork = caller.Role == api.RoleOperator

	inputs, err := project.OpenInputs(r.sources)
	if err == nil {
		err = session.Describe(ctx, inputs)
	}
	if err == nil && hasBegun {
		err = r.continueIdentity(ctx, session, first.Generator)
	}
	if err == nil && session.Identity != "" {
		err = session.Join(ctx, hasBegun)
	}
	if err != nil || session.Identity == "" {
		return session, stop, err
	}

	r.campaigns.PinnedGenerator = session.Identity + humanize.Optional("@%s", r.BaseCampaign.GeneratorVersion)
	stopFollowing := embedded.Background(ctx, "fleet", r.fail, session.Follow)
	return session, func() {
		stopFollowing()
		r.lacksWorkers = session.IsAbandoned()
		r.sources.HasUnrecordedCalls = r.sources.HasUnrecordedCalls || session.HasUsedCopies()
		_, _ = inputs.Close() // without its record, the next run takes the trainer's output for an input
	}, nil
}

// continueIdentity keeps the generator of an experiment that has begun. With --resume, its further seeds may have another.
func (r *run) continueIdentity(ctx context.Context, session *codesend.Session, begun string) error {
	edited, err := session.Continue(ctx, begun)
	if err != nil || edited == "" {
		return err
	}
	if r.producing { // hone make --from leaves the history alone
		return errOutdated
	}
	if !r.resume {
		r.Notef("The generator has changed: %s.", edited)
		r.entry.Outdated = true
		return cmp.Or(r.history.Save(), errOutdated)
	}

	for _, name := range r.campaigns.Names(r.seeds) {
		c, found, err := r.campaigns.Find(ctx, name)
		if err != nil {
			return err
		}
		if found && !c.Ended() && c.Generator != session.Identity {
			return loop.Conflict("", "%s has changed, and on a shared server a campaign cannot mix the samples of two generators: "+
				"undo the edit to finish %s, or omit --resume", edited, name)
		}
	}
	r.entry.EditedMidway = true
	return nil
}

// withdrawDemand pauses the campaigns of a run that has ended early, so that no autoscaler keeps machines for them.
// After Ctrl-C, a fleet that can finish the open rounds does so.
func (r *run) withdrawDemand(ctx context.Context) {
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

// listSentFiles prints which files a run would send to a fleet, and which would stay.
func (r *run) listSentFiles(ctx context.Context, inputs *project.GeneratorInputs) []project.FileGroup {
	if r.Generator == "" {
		return nil
	}
	selection, err := inputs.Select(ctx)
	if err != nil {
		r.Notef("The files could not be sent to a fleet: %v", err)
		return nil
	}

	r.Notef("%s", selection.Describe())
	if err := selection.Manifest.CheckSize(); err != nil {
		r.Notef("Only workers with a copy of the project could serve it: %v", err)
	}
	for _, warning := range selection.Warnings() {
		r.Notef("%s", warning)
	}
	return selection.Groups
}
