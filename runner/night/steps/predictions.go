package steps

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/plan"
)

// This file applies the models and the teacher to the camera's photographs, and logs their predictions.

// predict applies a model to some photographs, and spells its classes. They may have been renamed since its training.
func (a *attempt) predict(ctx context.Context, model Model, photographs plan.Log) (map[*plan.Photograph]plan.Prediction, error) {
	predictions, err := a.world.Evaluator.Predict(ctx, model, photographs)
	for p, prediction := range predictions {
		predictions[p] = prediction.Spelled(a.settings.Spell)
	}
	return predictions, err
}

// logEarlier logs the predictions of an earlier model, unless an earlier attempt has. If predict fails on that model, the
// night goes on without them.
func (a *attempt) logEarlier(
	ctx context.Context, night *api.Night, photographs plan.Log, fieldOf func(*plan.Photograph) *plan.Prediction,
) error {
	isLogged := slices.ContainsFunc(photographs, func(p *plan.Photograph) bool { return !fieldOf(p).IsZero() })
	if isLogged || !a.settings.HasPredict || len(photographs) == 0 {
		return nil
	}
	model, err := a.world.Production.Model(night)
	if err != nil {
		return err
	}

	predictions, err := a.predict(ctx, model, photographs)
	if err != nil && ctx.Err() == nil {
		a.world.Warnf("The model %s is not measured on tonight's photographs: %v.", night.Model.Name, err)
	}
	for _, p := range photographs {
		*fieldOf(p) = predictions[p]
	}
	return ctx.Err()
}

// applyProduction fetches the recent photographs, and logs what production has made of tonight's. Until a model is in
// production, the newest one stands in.
func (a *attempt) applyProduction(ctx context.Context) error {
	history := a.loop.History
	if err := a.world.Photographs.FetchRecent(ctx, history.ToFetch(a.settings, a.night, a.log)); err != nil {
		return err
	}
	if night := cmp.Or(history.Standing.Deployed(), history.Standing.Champion(), history.Standing.LastDecided()); night != nil {
		fieldOf := func(p *plan.Photograph) *plan.Prediction { return &p.Production }
		if err := a.logEarlier(ctx, night, a.log.Of(a.night.Day), fieldOf); err != nil {
			return err
		}
	}
	return a.world.Photographs.SaveLog(a.log)
}

// correctProduction puts a challenger into production, if the answers show that it is better.
func (a *attempt) correctProduction(ctx context.Context) error {
	entry, night := a.loop.History.Correction(a.settings, a.night.Day, a.log)
	if entry == nil || a.loop.unknown != "" {
		return nil
	}
	if err := a.world.Production.Keep(night); err != nil {
		a.world.Warnf("The answers favour the model %s, which cannot be put into production: %v.", entry.Model, err)
		return nil
	}
	err := a.loop.change(ctx, *entry, a.loop.History.Terms)
	if errors.Is(err, errOutdated) { // a person has acted meanwhile, and the next night looks again
		return nil
	}
	return err
}

// guess applies the guard to the teacher's beliefs, and returns the photographs that tonight's model gets with a guess.
func (a *attempt) guess(ctx context.Context, unlabelled plan.Log, beliefs *plan.Beliefs) (plan.Log, error) {
	beliefs.Classes = lists.Map(beliefs.Classes, a.settings.Spell)
	a.night.Teacher = a.log.Teach(a.night.Day, unlabelled, beliefs)
	guessed := lists.Filter(unlabelled, func(p *plan.Photograph) bool { return p.Guess != "" && p.Fault == "" })
	guessed, err := a.world.Photographs.WithoutTestImages(ctx, guessed)
	if err != nil {
		return nil, err
	}
	return guessed, a.world.Photographs.SaveLog(a.log)
}

// applyNewModel applies tonight's model to the witnesses, and to tonight's photographs.
func (a *attempt) applyNewModel(ctx context.Context) error {
	isFetched := func(p *plan.Photograph) bool { return p.Path != "" }
	a.evidence.Witnesses = lists.Filter(a.loop.History.Witnesses(a.settings, a.night, a.log), isFetched)
	earlier := lists.Filter(a.evidence.Witnesses, func(p *plan.Photograph) bool { return p.Day != a.night.Day })
	photographs := append(a.log.Of(a.night.Day), earlier...)
	if !a.settings.HasPredict || len(photographs) == 0 {
		return nil
	}

	model, err := a.world.Production.Model(a.night)
	if err != nil {
		return err
	}
	a.evidence.Predictions, err = a.predict(ctx, model, photographs)
	return err
}

// applyChallengers logs the challengers' predictions for the photographs that people will label.
func (a *attempt) applyChallengers(ctx context.Context, drawn plan.Log) error {
	if !a.settings.IsScored {
		return nil
	}
	for _, role := range plan.Roles {
		night, lead := a.loop.History.Challenger(a.settings, role, a.night, a.log)
		if night == nil {
			continue
		}
		a.night.Challengers = append(a.night.Challengers, api.Challenger{Model: night.Model.Name, Lead: lead})
		if err := a.logEarlier(ctx, night, drawn, role.PredictionOf); err != nil {
			return err
		}
	}
	return nil
}
