package steps

import (
	"context"

	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/plan"
)

// readLabels reads the answers to the earlier nights' requests.
func (a *attempt) readLabels(ctx context.Context) error {
	if err := a.world.Labels.Collect(ctx); err != nil {
		return err
	}
	answers, err := a.world.Labels.Answers(ctx)
	if err != nil {
		return err
	}
	a.labels = a.loop.History.Labelled(a.night, answers.Chosen, answers.Drawn)
	a.answers = answers.Dataset
	return nil
}

// askForLabels adds tonight's request to the label queue, unless an earlier attempt has.
func (a *attempt) askForLabels(ctx context.Context) error {
	if !plan.HasPhotographs(a.night) {
		return nil
	}
	photographs, err := a.world.Labels.Photographs(ctx, a.night)
	if err != nil {
		return err
	}
	chosen, random := a.loop.History.LabelsToAsk(a.settings, a.night, len(photographs))
	if chosen+random == 0 {
		return nil
	}

	question := &Question{Photographs: photographs, Chosen: chosen, Random: random}
	question.Tonight, err = a.world.Production.Model(a.night)
	if err != nil {
		return err
	}
	question.Chooser, err = a.world.Production.Model(a.chooser())
	if err != nil {
		return err
	}
	question.Urgent = plan.LostClasses(a.settings, a.night, question.Chooser.Classes)

	request, err := a.world.Labels.Ask(ctx, question)
	if request.Total > 0 {
		a.night.Photographs.AskedLabels = request.Total
		a.night.Photographs.RandomLabels = lists.Count(request.Examples, func(e api.LabelledItem) bool { return e.Random })
	}
	return err
}

// chooser returns the night of the model that chooses the photographs. Tonight's model stands in for one whose files
// this copy of the project lacks.
func (a *attempt) chooser() *api.Night {
	chooser := a.loop.History.Chooser(a.night)
	if chooser != a.night && a.world.Production.Keep(chooser) != nil {
		return a.night
	}
	return chooser
}
