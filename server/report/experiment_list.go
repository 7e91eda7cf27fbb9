package report

import (
	"bytes"
	"context"
	"html/template"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// Run is a row in a list of experiments: one arm, compared with its control.
type Run struct {
	api.ArmSummary
	Experiment *api.ExperimentSummary
}

// Status returns the conclusion, or why there is none.
func (r Run) Status() string { return verdicts.Status(r.Experiment, &r.ArmSummary) }

// FormatOf returns the precision of a criterion in the list of runs.
func (e *Experiment) FormatOf(criterion string) precision {
	var values []float64
	for _, run := range e.History {
		if run.Experiment.Criterion == criterion {
			values = append(values, run.Control, run.Value)
		}
	}
	return precisionOf(criterion, values...)
}

func runsOf(experiments ...api.ExperimentSummary) (runs []Run) {
	for i := range experiments {
		for _, arm := range experiments[i].Results {
			runs = append(runs, Run{arm, &experiments[i]})
		}
	}
	return runs
}

// RunsHTML renders a list of experiments, each linked to its page in the web UI.
func RunsHTML(experiments []api.ExperimentSummary) (template.HTML, error) {
	var out bytes.Buffer
	err := experimentLayout.ExecuteTemplate(&out, "runs", &Experiment{History: runsOf(experiments...), Linked: true})
	return template.HTML(out.String()), err
}

// FindExperiment returns an experiment's entry in the list.
func FindExperiment(ctx context.Context, client *api.Client, name string) (api.ExperimentSummary, error) {
	list, err := client.Experiments(ctx, api.ListQuery{Search: name})
	summary, found := lists.First(list.Experiments, func(e api.ExperimentSummary) bool { return e.Experiment == name })
	if err == nil && !found {
		err = loop.NotFound("experiment", "there is no experiment %q", name)
	}
	return summary, err
}

// historyOf returns the runs of an experiment's project, the newest first, if there are several.
func historyOf(ctx context.Context, client *api.Client, e *api.ExperimentSummary) ([]Run, error) {
	if e.Project == "" {
		return nil, nil
	}

	list, err := client.Experiments(ctx, api.ListQuery{Search: e.Project})
	ofProject := lists.Filter(list.Experiments, func(other api.ExperimentSummary) bool {
		return other.Project == e.Project && other.Owner == e.Owner
	})
	if len(ofProject) < 2 {
		return nil, err
	}
	return runsOf(ofProject...), nil
}
