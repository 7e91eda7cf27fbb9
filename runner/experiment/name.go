package experiment

import (
	"context"

	"hone/api"
	"hone/internal/errcode"
	"hone/internal/humanize"
)

// settleName confirms or replaces the name that ChooseEntry gave. It takes over the previous entry's name if that run
// failed before its first sample, and otherwise tells the user why the project has another name. It needs the
// generator's version, so the worker must have started.
func (r *experimentRun) settleName(ctx context.Context) error {
	previous := &r.ws.History.Previous
	if previous.Name == "" {
		return nil
	}
	canTakeOver, err := r.ws.Campaigns.CanTakeOver(ctx, previous)
	if err != nil {
		return err
	}
	_, started, err := r.ws.Campaigns.Find(ctx, r.ws.CampaignsOf(r.ws.Entry.Name)[0])
	if err != nil {
		return err
	}
	if canTakeOver && !started {
		err := r.ws.History.TakePreviousName()
		r.ws.NoteArms()
		return err
	}

	if changed := r.ws.History.Change(r.ws.Sources); changed != "" {
		r.ws.Notef("The project has changed: %s.", humanize.Printable(r.ws.Path(changed)))
	}
	r.ws.Notef("It runs as %s. The data of %s are kept.", r.ws.Entry.Name, previous.Name)
	return nil
}

// maxRefusedNames limits the names that a run tries.
const maxRefusedNames = 200

// beginUnderFreeName records the experiment, and creates its first campaigns. Only the server's refusal shows that
// a private space has the name, or a run that began at the same time. The run then takes the next one.
func (r *experimentRun) beginUnderFreeName(ctx context.Context) error {
	refused := map[string]bool{}
	isTaken := func(name string) (bool, error) {
		taken, err := r.ws.Campaigns.IsTaken(ctx, name)
		return taken || refused[name], err
	}

	for {
		err := r.recordExperiment(ctx)
		if err == nil {
			err = r.ws.Campaigns.CreateArm(ctx, 0, r.ws.ControlArm())
		}
		if err == nil && len(refused) > 0 {
			r.ws.Notef("Another user or a deleted campaign has the name, so the project runs as %s.", r.ws.Entry.Name)
		}
		isRefused := api.HasCode(err, errcode.NameTaken)
		if !isRefused || r.ws.Campaigns.HasBegun || len(refused) == maxRefusedNames {
			return err
		}

		r.record.abandon(ctx, false /* isInterrupted */)
		refused[r.ws.Entry.Name] = true
		if err := r.ws.History.Rename(isTaken); err != nil {
			return err
		}
		r.ws.NoteArms()
	}
}
