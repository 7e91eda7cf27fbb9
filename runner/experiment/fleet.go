package experiment

import (
	"context"
	"time"

	"hone/loop"
	"hone/runner/generation/codesend"
	"hone/runner/workspace"
)

// continueAfterEdit ends an experiment whose generator was edited. With --resume, its further seeds may have the new
// one.
func (r *experimentRun) continueAfterEdit(ctx context.Context, fleet *codesend.Session, edited string) error {
	if !r.ws.Options.Resume {
		return r.ws.OutdateEntry(ctx, fleet, edited)
	}

	for _, name := range r.ws.Campaigns.Names(r.seeds) {
		c, found, err := r.ws.Campaigns.Find(ctx, name)
		if err != nil {
			return err
		}
		if found && !c.Ended() && c.Generator != fleet.Identity {
			return loop.Conflict("", "%s has changed, and on a shared server a campaign cannot mix the samples of two generators: "+
				"undo the edit to finish %s, or omit --resume", edited, name)
		}
	}
	r.ws.Entry.EditedMidway = true
	return nil
}

// withdrawDemand pauses the campaigns of a run that has ended early, so that no autoscaler keeps machines for them.
// After Ctrl-C, a fleet that can finish the open rounds does so.
func (r *experimentRun) withdrawDemand(ctx context.Context) {
	isInterrupted := r.ws.UntilInterrupt.Err() != nil
	if r.ws.IsEmbedded() || !r.ws.Campaigns.HasAny() || (isInterrupted && !r.ws.LacksWorkers) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second) // enough for a failover
	defer cancel()
	stop := context.AfterFunc(r.ws.UntilInterrupt, func() { time.AfterFunc(time.Second, cancel) })
	defer stop()

	terms, err := workspace.StoredTerms(ctx, r.ws.Client, r.ws.Entry.Name)
	isTakenOver := r.ws.IsRunElsewhere(&terms) && terms.ID == r.ws.Entry.Suffix
	if err == nil && !isTakenOver {
		err = r.ws.Campaigns.PauseOwn(ctx)
	}
	if err != nil {
		r.ws.PrintWarning("The run's campaigns may still ask for workers; see hone campaign list: " + err.Error())
	}
}
