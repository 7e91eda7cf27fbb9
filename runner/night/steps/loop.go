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

// addAction is like change, but tries again for as long as the same model is in production.
func (l *Loop) addAction(ctx context.Context, entry api.LoopEntry) error {
	production := l.inProduction()
	for {
		err := l.change(ctx, entry, l.History.Terms)
		if !errors.Is(err, errOutdated) || l.inProduction() != production {
			return err
		}
	}
}

// inProduction returns the name of the history's model in production, or "".
func (l *Loop) inProduction() string {
	if night := l.History.Standing.Production(); night != nil {
		return night.Model.Name
	}
	return ""
}

// Act takes a person's action, and deploys the model that is then in production. day names the night whose model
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
		return fmt.Errorf("the action is recorded, but the model in production is not deployed: %w", err)
	}
	return nil
}

// Deploy deploys the model in production, unless the history is not that of this copy of the project.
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
// The history gets each failure, which raises an alert, and the success that ends the alert.
//
// A person's command and a night may deploy at the same time. Each therefore reads the history again afterwards, and deploys
// once more if its model is no longer the right one.
func (l *Loop) deploy(ctx context.Context) error {
	if l.inProduction() == "" || l.unknown != "" {
		return nil
	}

	needsCommand := l.History.NeedsOnPromotion(&l.Settings)
	for {
		night := l.History.Standing.Production()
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
	entry := api.LoopEntry{Action: api.LoopDeployed, Model: night.Model.Name}
	failure := l.World.Production.Publish(night)
	if failure != nil {
		entry.Reason = "the folder hone-results/production could not be updated"
	} else if needsCommand {
		failure = l.World.Production.OnPromotion(ctx, night)
	}

	if failure != nil {
		entry.Action = api.LoopDeployFailed
	}
	return entry, failure
}

// recordDelivery adds an entry if it is news, or ends an alert. It returns errOutdated if another model is in production.
func (l *Loop) recordDelivery(ctx context.Context, entry api.LoopEntry, isNews bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout) // the command may have exceeded the time limit
	defer cancel()
	if s := l.History.Standing; isNews || s.FailedDeployment != nil || s.AwaitsDeployment {
		return l.addAction(ctx, entry)
	}

	if err := l.refresh(ctx); err != nil || l.inProduction() == entry.Model {
		return err
	}
	return errOutdated
}
