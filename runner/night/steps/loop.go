package steps

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"hone/api"
	"hone/runner/night/plan"
)

// Loop is a nightly loop during one command.
type Loop struct {
	World    World
	Settings plan.Settings
	// History is replaced with each entry that the server has stored.
	History *plan.History
}

// change adds an entry to the history, and stores the terms. It fails if another command has done so meanwhile.
func (l *Loop) change(ctx context.Context, entry api.LoopEntry, terms plan.Terms) error {
	encoded, err := json.Marshal(terms)
	if err != nil {
		return err
	}
	change := api.LoopChange{Revision: l.History.Revision, LoopEntry: entry, Terms: string(encoded)}
	if _, err := l.World.Server.ChangeLoop(ctx, l.History.Name, change); err != nil {
		return err
	}
	l.History = l.History.With(entry, terms)
	return nil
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
	}
	if err := l.change(ctx, entry, l.History.Terms); err != nil {
		return err
	}
	if err := l.deploy(ctx); err != nil {
		return fmt.Errorf("the action is recorded, but the model in production is not deployed: %w", err)
	}
	return nil
}

// deploy brings the folder production in line with the history, and runs on_promotion until that has succeeded once.
// The history gets each failure, which raises an alert, and the success that ends the alert.
func (l *Loop) deploy(ctx context.Context) error {
	night := l.History.Standing.Production()
	if night == nil {
		return nil
	}

	entry := api.LoopEntry{Action: api.LoopDeployed, Model: night.Model.Name}
	failure := l.World.Production.Publish(night)
	switch {
	case failure != nil:
		entry.Reason = "the folder hone-results/production could not be updated"
	case l.History.NeedsOnPromotion(&l.Settings):
		failure = l.World.Production.OnPromotion(ctx, night)
	case l.History.Standing.FailedDeployment == nil:
		return nil
	}

	if failure != nil {
		entry.Action = api.LoopDeployFailed
	}
	return errors.Join(failure, l.change(ctx, entry, l.History.Terms))
}
