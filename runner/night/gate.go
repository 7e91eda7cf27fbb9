package night

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
	"hone/runner/workspace"
	"hone/verdicts"
	"hone/verdicts/promotion"
)

// This file measures a night's model, and decides whether it is promoted.

const (
	// maxWorseSlices bounds the slices that the record names for a comparison.
	maxWorseSlices = 5
	// A total has no test, and varies too much on fewer than minForTotals random labels to refuse a model.
	minForTotals = auditLabels
)

// measure evaluates the models on the recent random labels, and notes their figures on these and on the fixed set.
func (r *nightRun) measure(ctx context.Context) error {
	if err := r.noticeChange(ctx); err != nil {
		return err
	}
	if r.night.Photographs != nil {
		r.night.Photographs.CanMeasure = r.ws.Predict != ""
	}

	r.night.Figures = nil
	edition := r.ws.Trainer.ProjectSet(ctx, r.fixed.name, r.terms.TestVersion).EvalSet
	if err := r.addFixedFigure(ctx, edition); err != nil {
		return err
	}
	if own := promotion.FixedFigure(&r.night); own != nil {
		isNew, err := r.remeasureProduction(ctx, own.EvalSet)
		if isNew && err == nil {
			err = r.addFigure(ctx, r.standing.Production(), own.EvalSet)
		}
		if err != nil {
			return err
		}
	}

	measured, err := r.postRandomResults(ctx)
	if err != nil {
		return err
	}
	for _, night := range measured {
		if err := r.addFigure(ctx, night, r.randomSetVersion()); err != nil {
			return err
		}
	}
	return nil
}

// addFixedFigure notes the figure of tonight's model on the fixed set, unless the model was trained on its examples.
func (r *nightRun) addFixedFigure(ctx context.Context, edition string) error {
	model, err := r.sealedModel(ctx)
	if err != nil || model == nil {
		return err
	}
	copied, err := workspace.QueryRows[string](ctx, r.ws.Client, r.name, model.Sequence, func(string) string {
		return queries.Text("overlapping_sets", r.name, r.night.Day)
	})
	if err != nil {
		return err
	}

	if slices.Contains(copied, humanize.Unversioned(edition)) {
		r.fixed.doubt = "its training data have examples of the fixed set: remove them from what the generator reads"
		return nil
	}
	return r.addFigure(ctx, &r.night, edition)
}

// predict applies a night's model to a folder of images, and returns the path of the predictions. It uses the copy that
// production would get, beside which the training's other files are missing.
func (r *nightRun) predict(ctx context.Context, night *api.Night, images string) (predictions string, err error) {
	if err := r.results.Keep(night); err != nil {
		return "", err
	}
	model := r.results.Promoted(night)
	absolute := func(path string) string {
		path, _ = filepath.Abs(path) // the working directory is the project's
		return path
	}

	results := absolute(filepath.Join(r.stateDir, "predictions"))
	stamps := r.ws.Sources.BeforeJob()
	defer r.ws.Sources.AfterJob(stamps)
	return r.ws.Trainer.RunPredict(ctx, absolute(model), absolute(images), results)
}

// addFigure notes the figure of a night's model on a set, if it has one. A set without a version matches any.
func (r *nightRun) addFigure(ctx context.Context, night *api.Night, set string) error {
	status, err := r.ws.Client.Status(ctx)
	if err != nil {
		return err
	}

	for _, metric := range r.headlineMetrics() {
		model := api.Model{ModelLine: r.name, Version: night.Day, Sequence: status.Sequence}
		rows, err := r.ws.SetFigures(ctx, r.name, model, metric.Name)
		if err != nil {
			return err
		}

		row, found := lists.First(rows, func(row workspace.SetFigure) bool {
			return row.Value != nil && (set == row.EvalSet || set == humanize.Unversioned(row.EvalSet))
		})
		if found {
			r.night.Figures = append(r.night.Figures, r.newFigure(night.Model.Name, metric, row))
			break
		}
	}
	return nil
}

// headlineMetrics returns the metrics that may give a figure, in order of preference.
func (r *nightRun) headlineMetrics() []space.Metric {
	metrics := slices.Concat([]space.Metric{{Name: space.CriterionCorrect}}, r.ws.ReportedMetrics())
	if task := space.VerdictTask(&r.ws.Space); task != nil && task.Verdict.Metric != space.CriterionCorrect {
		criterion, _ := lists.First(metrics, func(m space.Metric) bool { return m.Name == task.Verdict.Metric })
		if task.Verdict.Metric == loop.MetricLoss {
			criterion = space.Metric{Name: loop.MetricLoss, Better: space.Lower}
		}
		if criterion.Name != "" {
			metrics = slices.Insert(metrics, 0, criterion)
		}
	}
	return metrics
}

func (r *nightRun) newFigure(model string, metric space.Metric, row workspace.SetFigure) api.ModelFigure {
	figure := api.ModelFigure{
		Model:    model,
		EvalSet:  row.EvalSet,
		Random:   humanize.Unversioned(row.EvalSet) == randomSet,
		Value:    *row.Value,
		Examples: row.Examples,
	}
	if metric.Name != space.CriterionCorrect {
		figure.Metric = metric.Name
		figure.LowerIsBetter = metric.Better == space.Lower
	} else if examples := float64(row.Examples); examples > 0 {
		lower, upper := statistics.Wilson(figure.Value*examples, examples)
		figure.Interval = &[2]float64{lower, upper}
	}
	figure.Measured = figure.Random || r.fixed.examples != nil
	if figure.Random { // a total has no examples of its own
		figure.Examples = r.randomCount
	}
	return figure
}

// compare applies the gate to the night's model, against that in production and against the best earlier one.
func (r *nightRun) compare(ctx context.Context) error {
	r.night.Comparisons = nil
	undecided := ""
	production := r.standing.Production()
	if production != nil {
		var err error
		undecided, err = r.compareWith(ctx, production, "" /* all real sets */)
		if err != nil {
			return err
		}
	}

	if fixed := promotion.FixedFigure(&r.night); fixed != nil {
		if best := r.standing.Best(fixed); best != nil && best != production {
			if _, err := r.compareWith(ctx, best, fixed.EvalSet); err != nil {
				return err
			}
		}
	}
	doubt := cmp.Or(r.fixed.doubt, humanize.Optional("it cannot be compared with the model in production: %s", undecided))
	r.standing.Decide(&r.night, promotion.Conditions{Doubt: doubt, Classes: len(r.local.Classes), NeedsApproval: r.ws.Nightly.Approve})
	return nil
}

// compareWith adds the evidence of one gate to the night. undecided says why it allows no decision, or is "".
func (r *nightRun) compareWith(ctx context.Context, earlier *api.Night, evalSet string) (undecided string, _ error) {
	// The random labels change from night to night, and a night cannot evaluate its model on a person's further sets.
	isRequired := func(set string) bool { return set == humanize.Unversioned(r.fixed.name) }
	names := [2]string{earlier.Model.Name, r.modelName()}
	scope := verdicts.Scope{Space: r.name, EvalSet: evalSet, IsRequired: isRequired}
	gate, err := verdicts.Versions(ctx, r.ws.Client, names, scope)
	if err == nil {
		r.night.Comparisons = append(r.night.Comparisons, lists.Map(gate.Sets, r.newComparison)...)
		err = gate.WhyUndecided

		// Such a total cannot pass a model either.
		isOfFixedSet := func(set verdicts.GatedSet) bool { return humanize.Unversioned(set.EvalSet) != randomSet }
		if err == nil && r.randomCount < minForTotals && !slices.ContainsFunc(gate.Sets, isOfFixedSet) {
			return "the two share only a few random labels", nil
		}
	}

	// The earlier model's results may have been erased, or the evaluation data replaced.
	if _, isInvalid := invalid.As(err); isInvalid {
		return strings.TrimSuffix(err.Error(), "."), nil
	}
	return "", err
}

func (r *nightRun) newComparison(set verdicts.GatedSet) api.NightComparison {
	// Without a metric, the gate has the failure rates. Rounding makes the accuracy equal to that of the figures.
	figure := func(value float64) float64 {
		if set.Metric != "" {
			return value
		}
		return math.Round((1-value)*1e12) / 1e12
	}

	c := api.NightComparison{
		Against:      set.A,
		EvalSet:      set.EvalSet,
		Metric:       set.Metric,
		Examples:     set.Everything.Examples,
		Old:          figure(set.Everything.A),
		New:          figure(set.Everything.B),
		Worse:        lists.Map(lists.Head(set.Worse, maxWorseSlices), humanize.Printable),
		PossibleLoss: set.PossibleLoss,
	}
	isRandomTotal := humanize.Unversioned(c.EvalSet) == randomSet && c.Examples == 0
	if isRandomTotal && r.randomCount < minForTotals {
		c.Worse = nil
	}
	if len(c.Worse) > 0 && len(set.Slices) > 0 && slices.Contains(set.Worse, set.Slices[0].Name) {
		worst := set.Slices[0]
		c.WorstSlice = fmt.Sprintf("%s has %s instead of %s", humanize.Printable(worst.Name),
			promotion.Format(c.Metric, figure(worst.B)), promotion.Format(c.Metric, figure(worst.A)))
	}
	return c
}
