package experiments

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
)

// Find returns an experiment. The common prefix of any seed's campaigns names it too.
func Find(s *state.State, name string) (state.ExperimentView, error) {
	experimentOf := func(arm string) string { return s.MembershipOf(arms.Campaign(name, arm, 0)).Experiment }
	e, ok := s.Experiment(cmp.Or(experimentOf(arms.Control), experimentOf(arms.Before), name))
	if !ok {
		return e, loop.NotFound("experiment", "there is no experiment %q (hone experiment list)", name)
	}
	return e, nil
}

// subject is an experiment with the tables that hold its outcomes.
type subject struct {
	state.ExperimentView
	source verdicts.Source
}

// read returns an experiment as the context's caller sees it.
func (j *Judge) read(ctx context.Context, name string) (e subject, err error) {
	j.node.ViewAs(ctx, func(s *state.State) {
		e.ExperimentView, err = Find(s, name)
		if err == nil {
			e.source = verdicts.Source{
				Query:    j.queries.Query,
				Space:    SpaceOf(s, &e.ExperimentView),
				Sequence: s.Sequence(),
			}
		}
	})
	return e, err
}

// SpaceOf returns the latest version of an experiment's space, whose factors the tables have, with the experiment's
// criterion.
func SpaceOf(s *state.State, e *state.ExperimentView) *loop.Space {
	latest, _ := s.Space(e.Space, 0)
	space := *latest.Space
	space.Tasks = e.Tasks
	return &space
}

// compare compares an arm with the control, over some of the seeds.
func (e *subject) compare(ctx context.Context, arm int, seeds []int, evalSet string) (_ verdicts.Result, err error) {
	if len(seeds) == 0 {
		return verdicts.Result{}, invalid.Errorf("verdict", "arm %s and the control have no finished seed",
			e.Arms[arm].Name).
			WithRemedy("train both, post their outcomes, and seal the model versions")
	}

	e.source.Schema, err = api.Schema(ctx, e.source.Query, e.Space, e.source.Sequence)
	if err != nil {
		return verdicts.Result{}, err
	}

	request := verdicts.Request{Source: e.source, EvalSet: evalSet, Arms: e.Comparisons, HasBefore: e.HasBefore()}
	return request.Campaigns(ctx, lists.Map(seeds, func(seed int) verdicts.Pair {
		return verdicts.Pair{Campaign: e.Arms[arm].Campaigns[seed], Control: e.Arms[0].Campaigns[seed]}
	}))
}

// Verdict compares an arm of an experiment with its control, and explains the result (C41). If they cannot be compared,
// the error is a [verdicts.Obstacle].
func (j *Judge) Verdict(ctx context.Context, name string, o api.VerdictOptions) (api.Verdict, error) {
	e, err := j.read(ctx, name)
	if err != nil {
		return api.Verdict{}, err
	}
	arm := min(1, len(e.Arms)-1)
	if o.Arm != "" {
		arm = e.Arm(o.Arm)
	}
	if arm < 1 {
		return api.Verdict{}, loop.NotFound("arm", "experiment %s has no arm %q to compare with its control", e.Name, o.Arm)
	}

	finished := e.Finished[arm]
	seeds := lists.Head(finished, cmp.Or(o.Seeds, len(finished)))
	result, err := e.compare(ctx, arm, seeds, o.EvalSet)
	usesSamples := e.Arms[arm].Name != arms.LabelsAlone
	if err == nil && usesSamples {
		err = result.Explain(ctx)
	}
	if err != nil {
		return api.Verdict{}, err
	}

	verdict := result.Verdict(verdicts.ArmTitle(e.Arms[arm].Name), e.Arms[0].Name)
	verdict.Arm = e.Arms[arm].Name
	if e.Project != "" {
		verdict.Outlook = result.Outlook()
	}
	if len(seeds) < len(finished) {
		verdict.Warnings = append(verdict.Warnings, fmt.Sprintf("This compares only %d of %d finished seeds. "+
			"For the verdict of all: hone experiment show %s", len(seeds), len(finished), e.Name))
	}

	if e.HasBefore() {
		j.node.ViewAs(ctx, func(s *state.State) { e.describeData(s, &verdict) })
	}
	if !usesSamples {
		verdict.Findings = []string{verdicts.WorthOfSamples(verdict.Conclusion)}
		return verdict, nil
	}

	var histories []history
	j.node.ViewAs(ctx, func(s *state.State) {
		histories = lists.Map(verdict.Runs, func(run api.PairedRun) history { return readHistory(s, run.Campaign) })
	})
	verdict.Declared, err = result.InSlices(ctx, declaredSlices(e.source.Space, &histories[0].campaign))
	if err != nil {
		return api.Verdict{}, err
	}
	warning, err := result.ChanceWarning(ctx, histories[0].campaign.QuotaBy)
	if err != nil {
		return api.Verdict{}, err
	}
	if warning != "" {
		verdict.Warnings = append(verdict.Warnings, warning)
	}

	err = e.explainSteering(ctx, &verdict, histories)
	return verdict, err
}

// figures returns the part of the verdicts that the state stores. It omits the arms that cannot be compared.
func (e *subject) figures(ctx context.Context) (stored []state.ArmVerdict, _ error) {
	for arm, seeds := range e.Finished {
		result, err := e.compare(ctx, arm, seeds, "")
		if _, fatal := verdicts.Obstacle(err); fatal != nil {
			return nil, fatal
		}
		if err == nil {
			stored = append(stored, storedVerdict(e.Arms[arm].Name, seeds, &result))
		}
	}
	return stored, nil
}

func storedVerdict(arm string, seeds []int, result *verdicts.Result) state.ArmVerdict {
	v := result.Verdict(arm, arms.Control)
	stored := state.ArmVerdict{
		Arm:        arm,
		Conclusion: v.Conclusion,
		Mean:       state.Figures{Control: v.Control, Value: v.Accuracy, Gain: v.Gain},
		EvalSet:    v.EvalSet,
		HeldOut:    v.HeldOut,
	}
	if v.HasInterval {
		stored.Interval = &v.Interval
	}

	for i, run := range v.Runs {
		ofSeed := state.SeedRun{
			Seed:    seeds[i],
			Figures: state.Figures{Control: run.Control, Value: run.Value, Gain: run.Gain},
		}
		for side, models := range result.Sides {
			ofSeed.Models[side] = state.ModelName{Line: models[i].Line, Version: models[i].Version}
		}
		stored.Seeds = append(stored.Seeds, ofSeed)
	}
	return stored
}

// declaredSlices returns the slices that a campaign pins for evaluation, and the risks of its space.
func declaredSlices(s *loop.Space, c *loop.Campaign) (declared []loop.Slice) {
	pinned := lists.Map(c.Evaluation.Pinned, func(p space.Pinned) loop.Slice { return p.Slice })
	for _, slice := range append(pinned, lists.Map(s.Risks, func(r space.Risk) loop.Slice { return r.Slice })...) {
		if !slices.ContainsFunc(declared, func(other loop.Slice) bool { return slices.Equal(slice, other) }) {
			declared = append(declared, slice)
		}
	}
	return declared
}
