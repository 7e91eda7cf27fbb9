package night

import (
	"context"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
	"hone/runner/project"
	"hone/runner/workspace"
)

// figuresOf returns a model's figure on a set, if it has one. A set without a version matches any version.
func figuresOf(ctx context.Context, ws *workspace.Workspace, model api.Model, evalSet string) ([]api.ModelFigure, error) {
	status, err := ws.Client.Status(ctx)
	if err != nil {
		return nil, err
	}

	model.Sequence = status.Sequence
	for _, metric := range headlineMetrics(ws.Project) {
		rows, err := ws.SetFigures(ctx, model, metric.Name)
		if err != nil {
			return nil, err
		}
		row, found := lists.First(rows, func(row workspace.SetFigure) bool {
			return row.Value != nil && (evalSet == row.EvalSet || evalSet == humanize.Unversioned(row.EvalSet))
		})
		if found {
			return []api.ModelFigure{newFigure(model.ModelLine+"@"+model.Version, metric, row)}, nil
		}
	}
	return nil, nil
}

// headlineMetrics returns the metrics that may give a figure, in order of preference.
func headlineMetrics(p *project.Project) []space.Metric {
	metrics := slices.Concat([]space.Metric{{Name: space.CriterionCorrect}}, p.ReportedMetrics())
	if task := space.VerdictTask(&p.Space); task != nil && task.Verdict.Metric != space.CriterionCorrect {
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

func newFigure(model string, metric space.Metric, row workspace.SetFigure) api.ModelFigure {
	figure := api.ModelFigure{
		Model:    model,
		EvalSet:  row.EvalSet,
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
	return figure
}
