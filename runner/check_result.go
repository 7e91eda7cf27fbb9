package runner

import (
	"context"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/console"
	"hone/runner/experiment"
	"hone/runner/project"
)

// CheckResult is the output of `run --check --output json`.
type CheckResult struct {
	// RealSets has the line that was printed for each set of real data.
	RealSets []string `json:"real_sets"`
	// Before describes the samples of that key.
	Before string `json:"before,omitempty"`
	// Files says which files a run would send to a fleet, and which would stay.
	Files []project.FileGroup `json:"files,omitempty"`
	// Samples are the first of those that were generated.
	Samples   []console.Sample `json:"samples"`
	Generated int64            `json:"generated_samples"`
	Results   []SetResult      `json:"results"`
	Warnings  []string         `json:"warnings"`
}

// SetResult is what Hone has read of a model's results on an evaluation set.
type SetResult struct {
	EvalSet string `json:"eval_set"`
	HeldOut bool   `json:"held_out"`
	// Examples is 0 if the results have only totals.
	Examples int64 `json:"examples"`
	// Metrics has each metric's value for the whole set, or else its mean.
	Metrics map[string]float64 `json:"metrics"`
}

// tryTrainer trains on the check's campaign, summarises the model's outcomes, and warns if they could give no verdict.
func (r *checkRun) tryTrainer(ctx context.Context) ([]SetResult, error) {
	model, overlapping, err := experiment.TryTraining(ctx, r.ws, r.data)
	if err != nil {
		return nil, err
	}

	metrics := lists.Map(r.ws.Space.Metrics(), func(m space.Metric) string { return m.Name })
	ownSets := []string{model.ModelLine, loop.EvaluationSet(model.ModelLine)}
	bySet := map[string]SetResult{}
	for _, metric := range append(metrics, space.CriterionCorrect, loop.MetricLoss) {
		figures, err := r.ws.SetFigures(ctx, model, metric)
		if err != nil {
			return nil, err
		}

		for _, figure := range figures {
			set := figure.EvalSet
			if bySet[set].Metrics == nil {
				isOwn := slices.Contains(ownSets, humanize.Unversioned(set))
				bySet[set] = SetResult{
					EvalSet:  set,
					HeldOut:  !isOwn && !r.ws.LearnsFrom(set) && !slices.Contains(overlapping, set),
					Examples: figure.Examples,
					Metrics:  map[string]float64{},
				}
			}
			if figure.Value != nil {
				bySet[set].Metrics[metric] = *figure.Value
			}
		}
	}

	results := lists.SortedValues(bySet)
	r.warnOfNoVerdict(results)
	return results, nil
}

func (r *checkRun) warnOfNoVerdict(results []SetResult) {
	metric := space.CriterionCorrect
	if task := space.VerdictTask(&r.ws.Space); task != nil && task.Verdict.Metric != "" {
		metric = task.Verdict.Metric
	}

	givesVerdict := func(result SetResult) bool {
		_, hasMetric := result.Metrics[metric]
		return hasMetric && result.HeldOut
	}
	if !slices.ContainsFunc(results, givesVerdict) {
		r.ws.Warnf("A verdict needs %q on a held-out set, and these results have no such set. See docs/before.md.", metric)
	}
}
