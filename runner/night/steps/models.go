package steps

import (
	"context"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/runner/night/plan"
	"hone/verdicts"
	"hone/verdicts/promotion"
)

// This file trains tonight's model, measures it, and compares it with earlier ones.

// readRealData reads the project's own labelled data, and notices a new edition of the evaluation data.
func (a *attempt) readRealData(ctx context.Context) error {
	fixed, err := a.world.Project.ReadData(ctx)
	if err != nil {
		return err
	}

	terms, isEdited := a.terms.WithFixedSet(fixed)
	a.terms = terms
	a.evidence.Fixed = fixed
	if isEdited {
		a.night.Edit = "the evaluation data"
	}
	return nil
}

// isSealed reports whether an earlier attempt has finished the training.
func (a *attempt) isSealed(ctx context.Context) (bool, error) {
	if a.night.Model == nil { // the record precedes the seal
		return false, nil
	}
	return a.world.Trainer.IsSealed(ctx, a.night)
}

// train trains tonight's model on the samples and the labels so far, and posts its results on the fixed set.
func (a *attempt) train(ctx context.Context) error {
	if isSealed, err := a.isSealed(ctx); err != nil || isSealed {
		return err
	}

	training := &Training{
		Night:    a.night,
		Datasets: a.terms.FurtherDatasets(),
		Labels:   plan.TrainingLabels(a.labels),
		Answers:  a.answers,
		Edition:  a.terms.TestVersion,
	}
	training.OnTrained = func(trained *api.NightModel, classes map[int]string, took time.Duration) (int64, error) {
		trained.Name = a.loop.History.ModelName(a.night.Day)
		a.night.Model = trained
		a.night.TrainingSeconds += took.Seconds()
		model := Model{Night: a.night, Classes: classes}
		if err := a.world.Production.SaveClasses(model); err != nil {
			return 0, err
		}
		if err := a.record(ctx, a.terms); err != nil || !a.evidence.Fixed.IsMeasured {
			return 0, err
		}
		return a.world.Evaluator.OnFixedSet(ctx, model, a.terms.TestVersion)
	}
	return a.world.Trainer.Train(ctx, training)
}

// measure notes the models' figures on the fixed set and on the recent random labels.
func (a *attempt) measure(ctx context.Context) (err error) {
	edition := a.world.Evaluator.Edition(ctx, a.terms.TestVersion)
	a.evidence.IsTrainedOnFixed, err = a.world.Evaluator.IsTrainedOn(ctx, a.night, edition)
	if err == nil && !a.evidence.IsTrainedOnFixed {
		err = a.addFigure(ctx, a.night, edition)
	}
	if err != nil {
		return err
	}

	own := promotion.FixedFigure(a.night)
	if own != nil && a.loop.History.NeedsMeasuring(a.evidence.Fixed, own.EvalSet) {
		if err := a.measureProduction(ctx, own.EvalSet); err != nil {
			return err
		}
	}
	if !a.settings.HasPredict || a.night.Photographs == nil {
		return nil
	}
	return a.measureOnRandomLabels(ctx)
}

// measureProduction measures the model in production on the fixed set. If predict fails on that model, its earlier
// results count, and without any a person decides.
func (a *attempt) measureProduction(ctx context.Context, evalSet string) error {
	production, err := a.world.Production.Model(a.loop.History.Standing.Production())
	if err != nil {
		return err
	}
	if _, err := a.world.Evaluator.OnFixedSet(ctx, production, a.terms.TestVersion); err != nil {
		if ctx.Err() == nil {
			a.world.Warnf("The model in production is not measured on the fixed set: %v.", err)
		}
		return ctx.Err()
	}
	a.isProductionMeasured = true
	return a.addFigure(ctx, production.Night, evalSet)
}

func (a *attempt) measureOnRandomLabels(ctx context.Context) (err error) {
	labels := a.loop.History.MeasuringLabels(a.night, a.labels)

	// The model in production is first, so that the alerts watch its results.
	nights := []*api.Night{a.night}
	if production := a.loop.History.Standing.Production(); production != nil && len(labels) > 0 {
		if err := a.world.Production.Keep(production); err != nil {
			a.world.Warnf("The model in production is not measured on the random labels: %v.", err)
		} else {
			nights = []*api.Night{production, a.night}
		}
	}
	models := make([]Model, len(nights))
	for i, night := range nights {
		models[i], err = a.world.Production.Model(night)
		if err != nil {
			return err
		}
	}

	evalSet := humanize.Versioned(plan.RandomSet, a.night.Number)
	a.evidence.RandomCount, err = a.world.Evaluator.OnLabels(ctx, models, evalSet, labels)
	if err != nil || a.evidence.RandomCount == 0 {
		return err
	}
	for _, night := range nights {
		if err := a.addFigure(ctx, night, evalSet); err != nil {
			return err
		}
	}
	return nil
}

// addFigure notes the figure of a night's model on a set, if it has one.
func (a *attempt) addFigure(ctx context.Context, night *api.Night, evalSet string) error {
	figures, err := a.world.Evaluator.Figures(ctx, night, evalSet)
	for _, figure := range figures {
		figure.Random = humanize.Unversioned(figure.EvalSet) == plan.RandomSet
		figure.Measured = figure.Random || a.evidence.Fixed.IsMeasured
		if figure.Random { // a total has no examples of its own
			figure.Examples = a.evidence.RandomCount
		}
		a.night.Figures = append(a.night.Figures, figure)
	}
	return err
}

// compare applies the gate to tonight's model and each of its rivals, and decides on the model.
func (a *attempt) compare(ctx context.Context) error {
	history := a.loop.History
	for _, rival := range history.Rivals(a.night, a.evidence.Fixed, a.evidence.RandomCount) {
		gate, err := a.world.Evaluator.Compare(ctx, [2]string{rival.Night.Model.Name, a.night.Model.Name}, rival.Scope)
		if _, isInvalid := invalid.As(err); isInvalid { // the rival's results were erased, or are of other data
			gate = &verdicts.Gate{WhyUndecided: err}
		} else if err != nil {
			return err
		}
		a.evidence.Gates = append(a.evidence.Gates, gate)
	}

	model, err := a.world.Production.Model(a.night)
	if err != nil {
		return err
	}
	a.evidence.Classes = len(model.Classes)
	history.Decide(a.settings, a.night, &a.evidence)
	return nil
}
