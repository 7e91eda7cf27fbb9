package campaigns

import (
	"context"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
)

// armModel is an arm's newest sealed model version. An arm is one of an experiment's campaigns, and a version is sealed
// once all its outcomes are posted.
type armModel struct {
	verdicts.Model
	arm *api.ExperimentArm
}

// addModels adds each arm's newest sealed model version of one learn_from entry, once per task.
func addModels(ctx context.Context, e *api.Experiment, source verdicts.Source, entry int, evalSet string) error {
	// Group the models by the tasks that they have outcomes for. An obstacle is an error that only says why models
	// cannot be compared. verdicts.Obstacle returns its sentence, and passes on any other error, which is fatal.
	tasks := map[string][]armModel{}
	for i := range e.Arms {
		m, err := source.Newest(ctx, e.Arms[i].Campaign, entry)
		if _, err := verdicts.Obstacle(err); err != nil {
			return err
		}
		if !m.Sealed {
			continue
		}

		names, err := source.Tasks(ctx, m)
		if err != nil {
			return err
		}
		for _, task := range names {
			tasks[task] = append(tasks[task], armModel{m, &e.Arms[i]})
		}
	}

	var lastErr error
	found := false
	for _, task := range lists.SortedKeys(tasks) {
		err := addTask(ctx, e, verdicts.Request{Source: source, EvalSet: evalSet, Task: &task}, tasks[task])
		if _, fatal := verdicts.Obstacle(err); fatal != nil {
			return fatal
		}
		lastErr = err
		found = found || err == nil
	}

	// An obstacle fails the request only if it prevents every task of the first entry.
	if found || entry > 0 {
		return nil
	}
	return lastErr
}

// addTask adds the models' results on one task. All are measured on one evaluation set, if they share one. It fails if
// they do not share the set that the request names.
func addTask(ctx context.Context, e *api.Experiment, request verdicts.Request, models []armModel) error {
	request.UseCriterion()

	// Choose a set for all models: the first is one side of the comparison, and all others are the second.
	for i, model := range models {
		request.Sides[min(i, 1)] = append(request.Sides[min(i, 1)], model.Model)
		request.Involved = append(request.Involved, model.Campaign)
	}
	shared, err := request.Choose(ctx)
	_, fatal := verdicts.Obstacle(err)
	if fatal != nil || (err != nil && request.EvalSet != "") {
		return err
	}

	for i, model := range models {
		// Sides[1] is the model, and Sides[0] its control, if any.
		pairwise := request
		pairwise.Sides = [2][]verdicts.Model{nil, {model.Model}}
		pairwise.BySeed = true
		pairwise.HasBefore = e.Summary.Training.Before != ""
		pairwise.EvalSet = shared.Of(model.Model)
		out := api.ExperimentModel{Model: model.String(), Task: *request.Task, Metric: model.Metric}
		set := shared

		// Compare each later model with the control's, if the control has one.
		if i > 0 && models[0].arm.Arm == e.Summary.Arms[0] {
			pairwise.Sides[0] = []verdicts.Model{models[0].Model}
			result, err := pairwise.Compare(ctx)
			obstacle, err := verdicts.Obstacle(err)
			if err != nil {
				return err
			}

			notes := []string{obstacle}
			if obstacle == "" {
				set = result.Set
				notes = append([]string{result.Scope()}, result.Warnings...)
				out.Verdict = result.Sentence(model.arm.Arm, models[0].arm.Arm)
				if sums := result.Overall; sums != nil {
					lower, expected, upper := sums.Interval(.05) // 95% confidence
					out.Difference = &evidence.Interval{Lower: lower, Expected: expected, Upper: upper}
					out.Paired = int64(sums.N[1])
				}
			}

			newNotes := slices.DeleteFunc(notes, func(note string) bool { return slices.Contains(e.Notes, note) })
			e.Notes = append(e.Notes, newNotes...)
		}

		// Without a shared set, measure the model on one of its own.
		if set.Name == "" {
			pairwise.Sides[0] = nil
			set, err = pairwise.Choose(ctx)
			if err != nil {
				return err
			}
		}

		out.EvalSet = set.Of(model.Model)
		out.HeldOut = set.Used == "" // Used says why the set is not held out
		if err := addRates(ctx, &request.Source, request.Outcomes(model.Model, request.Task), &out); err != nil {
			return err
		}
		model.arm.Models = append(model.arm.Models, out)
	}
	return nil
}

// groupSums is a row of the query groupSums.
type groupSums struct {
	Source space.Source
	evidence.Grouped
}

// addRates adds a model's failure rates: on its evaluation set's examples from the target, and on its arm's mixture.
func addRates(ctx context.Context, source *verdicts.Source, outcomes string, m *api.ExperimentModel) error {
	query := queries.Text("groupSums", outcomes, api.OnEvalSet("eval_set", api.SQLText(m.EvalSet)))
	rows, err := verdicts.Rows[groupSums](ctx, source, query)
	for _, row := range rows {
		rate := row.Rate()
		if row.Source == space.SourceTarget {
			m.Fails = &rate
			m.Rows = int64(row.N)
			m.Accuracy = &evidence.Interval{Expected: 1 - rate.Expected, Lower: 1 - rate.Upper, Upper: 1 - rate.Lower}
		} else {
			m.Yield = &rate // the failure rate on the arm's own mixture
		}
	}
	return err
}
