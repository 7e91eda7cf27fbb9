package steps

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"hone/api"
	"hone/loop"
	"hone/runner/night/plan"
)

// Loop is a nightly loop during one command.
type Loop struct {
	World    World
	Settings plan.Settings
	// History is replaced with each entry that the server has stored.
	History *plan.History

	// unknown is [plan.Results].Unknown. Only a person replaces that model.
	unknown string
	// isOvertaken is set once another command has recorded a night. A night of this command must then record nothing.
	isOvertaken bool
}

// errOutdated says that another command has changed the history, which [Loop].History now shows.
var errOutdated = loop.Conflict("", "another command has changed the loop: repeat yours")

// refresh reads the entries that other commands have added.
func (l *Loop) refresh(ctx context.Context) error {
	record, err := l.World.Server.Loop(ctx, l.History.Name)
	if err != nil || record.Revision == l.History.Revision {
		return err
	}
	history, err := plan.NewHistory(l.History.Name, &record)
	if err != nil {
		return err
	}

	known, knownErr := json.Marshal(l.History.Standing.Last())
	stored, storedErr := json.Marshal(history.Standing.Last())
	l.isOvertaken = l.isOvertaken || !bytes.Equal(known, stored)
	if len(history.Standing.Promotions) > len(l.History.Standing.Promotions) { // a person has replaced the model in production
		l.unknown = ""
	}
	l.History = history
	return errors.Join(knownErr, storedErr)
}

// change adds an entry to the history, and stores the terms. It returns errOutdated if another command has done so
// meanwhile.
func (l *Loop) change(ctx context.Context, entry api.LoopEntry, terms plan.Terms) error {
	encoded, err := json.Marshal(terms)
	if err != nil {
		return err
	}
	isChoice := entry.Action == api.LoopPromote || entry.Action == api.LoopRollback
	entry.IsPending = isChoice || (entry.Night != nil && entry.Night.State == api.NightPromoted)
	change := api.LoopChange{Revision: l.History.Revision, LoopEntry: entry, Terms: string(encoded)}
	_, err = l.World.Server.ChangeLoop(ctx, l.History.Name, change)
	if err == nil {
		l.History = l.History.With(entry, terms)
	}
	if !errors.Is(err, loop.ErrConflict) {
		return err
	}

	if err := l.refresh(ctx); err != nil {
		return err
	}
	if l.History.Revision != change.Revision {
		return errOutdated
	}
	return err
}

// addAction is like change, but tries again for as long as the same model is the champion.
func (l *Loop) addAction(ctx context.Context, entry api.LoopEntry) error {
	champion := l.champion()
	for {
		err := l.change(ctx, entry, l.History.Terms)
		if !errors.Is(err, errOutdated) || l.champion() != champion {
			return err
		}
	}
}

// champion returns the name of the model that was last promoted or restored, or "".
func (l *Loop) champion() string {
	if night := l.History.Standing.Champion(); night != nil {
		return night.Model.Name
	}
	return ""
}

// Act takes a person's action, and deploys the champion. day names the night whose model
// api.LoopPromote promotes.
func (l *Loop) Act(ctx context.Context, action, day string, by api.Steer) error {
	chosen, err := l.History.Chosen(action, day)
	if err != nil {
		return err
	}

	entry := api.LoopEntry{Action: action, Steer: by}
	if chosen != nil {
		if err := l.World.Production.Keep(chosen); err != nil {
			return fmt.Errorf("production keeps its model: %w", err)
		}
		entry.Model = chosen.Model.Name
	} else {
		results, err := l.World.Production.Inspect(l.History.Standing.Nights, true /* isOwnHistory */)
		if err != nil {
			return err
		}
		l.unknown = results.Unknown
	}
	if err := l.addAction(ctx, entry); err != nil {
		return err
	}
	if err := l.deploy(ctx); err != nil {
		return fmt.Errorf("the action is recorded, but its model is not deployed: %w", err)
	}
	return nil
}

// Deploy deploys the champion, unless the history is not that of this copy of the project.
func (l *Loop) Deploy(ctx context.Context) error {
	if err := l.History.CheckBegun(); err != nil {
		return err
	}
	runner, _, err := l.World.Project.Identify()
	if err != nil {
		return err
	}
	if err := l.checkResults(plan.Turn{}, runner); err != nil {
		return err
	}
	return l.deploy(ctx)
}

// deploy brings the folder production in line with the history, and runs on_promotion until that has succeeded once.
// The history gets each failure, which raises an alert, and the success, from which on the champion is in production.
//
// A person's command and a night may deploy at the same time. Each therefore reads the history again afterwards, and deploys
// once more if its model is no longer the right one.
func (l *Loop) deploy(ctx context.Context) error {
	if l.champion() == "" || l.unknown != "" {
		return nil
	}

	needsCommand := l.History.NeedsOnPromotion(&l.Settings)
	for {
		night := l.History.Standing.Champion()
		entry, failure := l.deliver(ctx, night, needsCommand)
		err := l.recordDelivery(ctx, entry, needsCommand || failure != nil)
		if !errors.Is(err, errOutdated) {
			return errors.Join(failure, err)
		}
		needsCommand = needsCommand || l.History.NeedsOnPromotion(&l.Settings)
	}
}

// deliver publishes a night's model, and returns the entry that says how that went.
func (l *Loop) deliver(ctx context.Context, night *api.Night, needsCommand bool) (api.LoopEntry, error) {
	entry := api.LoopEntry{Action: api.LoopDeployed, Model: night.Model.Name, IsFolderOnly: !needsCommand}
	failure := l.World.Production.Publish(night)
	if failure != nil {
		entry.Reason = "the folder hone-results/production could not be updated"
	} else if needsCommand {
		failure = l.runOnPromotion(ctx, night)
	}

	if failure != nil {
		entry.Action = api.LoopDeployFailed
	}
	return entry, failure
}

// runOnPromotion runs that command, which may restart a service that reads the folder production. If it fails, the folder
// gets the earlier model again, so that both have the model that the history has in production.
func (l *Loop) runOnPromotion(ctx context.Context, night *api.Night) error {
	err := l.World.Production.OnPromotion(ctx, night)
	if earlier := l.History.Standing.Deployed(); err != nil && earlier != nil {
		return errors.Join(err, l.World.Production.Publish(earlier))
	}
	return err
}

// resume completes a deployment that a killed command or the web UI has left, or else repairs the folder production. The
// deployment after the night's decision reports any error.
func (l *Loop) resume(ctx context.Context) {
	if l.History.Standing.IsPending {
		_ = l.deploy(ctx)
	} else if night := l.History.Standing.Deployed(); night != nil && l.unknown == "" {
		_ = l.World.Production.Publish(night)
	}
}

// recordDelivery adds an entry if it is news, or ends an alert. It returns errOutdated if there is another champion.
func (l *Loop) recordDelivery(ctx context.Context, entry api.LoopEntry, isNews bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout) // the command may have exceeded the time limit
	defer cancel()
	if s := l.History.Standing; isNews || s.FailedDeployment != nil || s.IsPending {
		return l.addAction(ctx, entry)
	}

	if err := l.refresh(ctx); err != nil || l.champion() == entry.Model {
		return err
	}
	return errOutdated
}
