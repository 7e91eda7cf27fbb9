package steps

import (
	"context"
	"time"

	"hone/analytics/verdicts"
	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/runner/night/plan"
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

// train trains tonight's model on the samples, the labels so far and the guesses, and posts its results on the fixed set.
func (a *attempt) train(ctx context.Context) error {
	if isSealed, err := a.isSealed(ctx); err != nil || isSealed {
		return err
	}

	labels, err := a.world.Photographs.WithoutTestImages(ctx, a.labelled)
	if err != nil {
		return err
	}
	training := &Training{
		Night:      a.night,
		Production: a.loop.History.Standing.Champion(),
		Datasets:   a.terms.FurtherDatasets(),
		Labels:     labels,
		Answers:    a.datasets,
		Edition:    a.terms.TestVersion,
	}
	a.night.Teacher = nil
	if a.settings.HasTeacher {
		training.Unlabelled = a.log.ToTeach(a.night.Day, a.labelled)
		training.OnBeliefs = func(b *plan.Beliefs) (plan.Log, error) { return a.guess(ctx, training.Unlabelled, b) }
	}
	training.OnTrained = func(trained *api.NightModel, classes map[int]string, took time.Duration) (int64, error) {
		trained.Name = a.loop.History.ModelName(a.night)
		a.night.Model = trained
		a.night.TrainingSeconds += took.Seconds()
		model := Model{Night: a.night, Classes: classes}
		if err := a.world.Production.SaveClasses(model); err != nil {
			return 0, err
		}
		if err := a.record(ctx); err != nil || !a.evidence.Fixed.IsMeasured {
			return 0, err
		}
		return a.world.Evaluator.OnFixedSet(ctx, model, a.terms.TestVersion)
	}
	return a.world.Trainer.Train(ctx, training)
}

// measure notes the models' figures on the fixed set, and production's on the recent answers.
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
	if a.settings.IsScored {
		a.loop.History.MeasureProduction(a.settings, a.night, a.log, a.labelled)
	}
	return nil
}

// measureProduction measures the model in production on the fixed set. If predict fails on that model, its earlier
// results count, and without any a person decides.
func (a *attempt) measureProduction(ctx context.Context, evalSet string) error {
	production, err := a.world.Production.Model(a.loop.History.Standing.Champion())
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

// addFigure notes the figure of a night's model on a set, if it has one.
func (a *attempt) addFigure(ctx context.Context, night *api.Night, evalSet string) error {
	figures, err := a.world.Evaluator.Figures(ctx, night, evalSet)
	for _, figure := range figures {
		figure.Measured = a.evidence.Fixed.IsMeasured
		a.night.Figures = append(a.night.Figures, figure)
	}
	return err
}

// compare applies the gate to tonight's model and each of its rivals, and decides on the model.
func (a *attempt) compare(ctx context.Context) error {
	history := a.loop.History
	model, err := a.world.Production.Model(a.night)
	if err != nil {
		return err
	}
	own, err := a.world.Evaluator.Detections(ctx, model, a.terms.TestVersion)
	if err != nil {
		return err
	}
	if own != nil {
		a.evidence.Detections = map[string]*plan.Detections{a.night.Model.Name: own}
		own.Describe(a.night)
	}

	for _, rival := range history.Rivals(a.night, a.evidence.Fixed) {
		if err := a.readDetections(ctx, rival.Night); err != nil {
			return err
		}
		gate, err := a.world.Evaluator.Compare(ctx, [2]string{rival.Night.Model.Name, a.night.Model.Name}, rival.Scope)
		if _, isInvalid := invalid.As(err); isInvalid { // the rival's results were erased, or are of other data
			gate = &verdicts.Gate{WhyUndecided: err}
		} else if err != nil {
			return err
		}
		a.evidence.Gates = append(a.evidence.Gates, gate)
	}

	a.evidence.Classes = lists.SortedValues(model.Classes)
	a.evidence.Log = a.log
	history.Decide(a.settings, a.night, &a.evidence)
	return nil
}

// readDetections adds an earlier detector's results on the fixed set to the evidence. If predict fails on that model, its
// totals count.
func (a *attempt) readDetections(ctx context.Context, night *api.Night) error {
	if a.evidence.Detections == nil {
		return nil
	}
	model, err := a.world.Production.Model(night)
	if err != nil {
		return err
	}
	a.evidence.Detections[night.Model.Name], err = a.world.Evaluator.Detections(ctx, model, a.terms.TestVersion)
	if err != nil && ctx.Err() == nil {
		a.world.Warnf("The model %s is compared only by its totals: %v.", night.Model.Name, err)
	}
	return ctx.Err()
}
