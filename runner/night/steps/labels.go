package steps

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/plan"
)

// recent has the answers so far, and the log with those answers.
type recent struct {
	// datasets are the versions that have the labelled photographs.
	datasets []string
	labelled []*plan.Photograph
	log      plan.Log
	// isIncomplete is as in [Answers].
	isIncomplete bool
}

// readRecent reads the answers, and renews the log up to a night.
func (l *Loop) readRecent(ctx context.Context, night *api.Night) (r recent, _ error) {
	if err := l.World.Labels.Collect(ctx); err != nil {
		return r, err
	}
	answers, err := l.World.Labels.Answers(ctx)
	if err != nil {
		return r, err
	}
	r.datasets = answers.Datasets
	r.isIncomplete = answers.IsIncomplete
	r.labelled = l.History.Labelled(night, answers.Rows)
	if err := l.World.Photographs.FetchLabelled(ctx, r.labelled); err != nil {
		return r, err
	}

	stored, err := l.World.Photographs.ReadLog()
	if err != nil {
		return r, err
	}
	var current plan.Log
	for _, logged := range l.History.LoggedNights(night) {
		photographs, err := l.World.Photographs.List(ctx, logged, stored.Of(logged.Day))
		if err != nil {
			return r, err
		}
		current = append(current, photographs...)
	}
	r.log = stored.Renewed(current, r.labelled, answers.Open)
	for _, p := range slices.Concat(r.log, r.labelled) {
		p.Spell(l.Settings.Spell)
	}
	return r, nil
}

// readLabels reads the answers to the earlier nights' requests.
func (a *attempt) readLabels(ctx context.Context) (err error) {
	a.recent, err = a.loop.readRecent(ctx, a.night)
	if a.night.Photographs != nil {
		a.night.Photographs.LabelStudioFailed = a.isIncomplete
	}
	return err
}

// askForLabels adds tonight's request to the label queue, unless an earlier attempt has.
func (a *attempt) askForLabels(ctx context.Context) error {
	tonight := a.log.Of(a.night.Day)
	if !slices.ContainsFunc(tonight, func(p *plan.Photograph) bool { return p.Stratum != 0 }) {
		if err := a.draw(ctx, tonight); err != nil {
			return err
		}
	}
	drawn := lists.Filter(tonight, func(p *plan.Photograph) bool { return p.IsDrawn })
	if err := a.applyChallengers(ctx, drawn); err != nil {
		return err
	}

	// The strata and the predictions are stored before any answer can exist.
	if err := a.world.Photographs.SaveLog(a.log); err != nil || len(drawn) == 0 {
		return err
	}
	model, err := a.world.Production.Model(a.night)
	if err != nil {
		return err
	}
	a.draft(drawn)
	drawn = plan.Shuffled(drawn, "request") // a person who answers only the first ones then favours no stratum
	asked, err := a.world.Labels.Ask(ctx, "night-"+a.night.Day, drawn, model)
	a.night.Photographs.AskedLabels = max(a.night.Photographs.AskedLabels, asked)
	return err
}

// draft gives the drawn photographs the predictions of the model that is in production after the decision. Until one is,
// tonight's stands in.
func (a *attempt) draft(drawn plan.Log) {
	night := a.loop.History.Standing.Champion()
	predictionOf := func(p *plan.Photograph) plan.Prediction { return p.Production }
	if night == nil || a.night.State == api.NightPromoted {
		night = a.night
		predictionOf = func(p *plan.Photograph) plan.Prediction { return a.evidence.Predictions[p] }
	}
	a.settings.Task.Draft(a.log, drawn, night, predictionOf)
}

// draw draws the photographs to label. It leaves out test images.
func (a *attempt) draw(ctx context.Context, tonight plan.Log) error {
	if a.loop.History.Standing.LastDecided() == nil { // the first model stands in for production
		for _, p := range tonight {
			p.Production = a.evidence.Predictions[p]
		}
	}

	candidates := a.log.Unasked(tonight, a.labelled)
	count := a.loop.History.LabelsToAsk(a.settings, a.night, a.log)
	for {
		ranked := plan.ByDoubt(candidates, a.doubtOf, plan.LostClasses(a.settings, a.night, &a.evidence))
		drawn := plan.Draw(a.night, candidates, ranked, count)
		usable, err := a.world.Photographs.WithoutTestImages(ctx, drawn)
		if err != nil {
			return err
		}
		if len(usable) == len(drawn) {
			for _, p := range drawn {
				p.IsDrawn = true
			}
			return nil
		}

		for _, p := range drawn {
			if !slices.Contains(usable, p) {
				p.Stratum = 0
			}
		}
		candidates = slices.DeleteFunc(candidates, func(p *plan.Photograph) bool { return p.Stratum == 0 })
	}
}

// doubtOf returns the prediction by whose margin a photograph is doubtful. A model that has trained on a guess is sure of it,
// and a refused model may be wrong anywhere, so neither chooses.
func (a *attempt) doubtOf(p *plan.Photograph) plan.Prediction {
	switch {
	case a.night.Model.Guesses > 0:
		return p.Teacher
	case a.night.State == api.NightRefused:
		return p.Production
	}
	return a.evidence.Predictions[p]
}

// Audit asks for the labels of up to count recent photographs, at random and outside the budget. It returns their number.
func (l *Loop) Audit(ctx context.Context, count int) (asked int, _ error) {
	last := l.History.Standing.LastDecided()
	if last == nil {
		return 0, loop.NotFound("", "the loop %s has finished no night on this server: run hone night", l.History.Name)
	}
	r, err := l.readRecent(ctx, l.History.Standing.Last())
	if err != nil {
		return 0, err
	}
	model, err := l.World.Production.Model(last)
	if err != nil {
		return 0, err
	}

	drawn := lists.Head(l.History.Auditable(r.log, r.labelled), count)
	if len(drawn) == 0 {
		return 0, loop.Conflict("", "the loop %s has no recent photograph left to label: wait for the next night", l.History.Name)
	}
	production := cmp.Or(l.History.Standing.Champion(), last)
	l.Settings.Task.Draft(r.log, drawn, production, func(p *plan.Photograph) plan.Prediction { return p.Production })
	for _, night := range l.History.LoggedNights(l.History.Standing.Last()) {
		own := drawn.Of(night.Day) // a request is for one night's photographs
		if len(own) == 0 {
			continue
		}
		name := fmt.Sprintf("%s%s-%.4x", promotion.AuditPrefix, night.Day, own[0].Digest[:])
		added, err := l.World.Labels.Ask(ctx, name, own, model)
		asked += added
		if err != nil {
			return asked, err
		}
	}
	return asked, nil
}
