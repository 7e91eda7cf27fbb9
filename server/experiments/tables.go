package experiments

import (
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
)

// row is a row of an SQL table, by column name. A missing column is NULL.
type row = map[string]any

// Tables returns the rows of the SQL tables experiments, experiment_arms and experiment_runs.
func Tables(s *state.State) (experiments, arms, runs []row) {
	for _, name := range s.ExperimentNames() {
		e, ok := s.Experiment(name)
		if !ok {
			continue
		}

		summary := Summary(s, &e)
		experiments = append(experiments, experimentRow(&summary))
		for _, arm := range summary.Results {
			arms = append(arms, withVerdict(row{"experiment": name, "arm": arm.Arm, "differs": arm.Differs}, &arm))
		}
		for _, member := range e.Members {
			runs = append(runs, runRow(s, &e, member))
		}
	}
	return experiments, arms, runs
}

func experimentRow(e *api.ExperimentSummary) row {
	r := row{
		"experiment":    e.Experiment,
		"project":       e.Project,
		"owner":         e.Owner,
		"space":         e.Space,
		"arms":          e.Arms,
		"planned_seeds": e.Seeds,
		"criterion":     e.Criterion,
		"state":         e.State,
		"comparing":     e.Comparing,
		"samples":       e.Samples,
		"trainings":     e.Trainings,
		"seconds":       e.Cost.GPUSeconds,
		"spent":         e.Cost.Money,
		"currency":      e.Cost.Currency,
		"began_at":      e.CreatedAt,
	}
	if len(e.Results) == 0 {
		return r
	}
	return withVerdict(r, &e.Results[0])
}

// withVerdict adds an arm's figures to a row.
func withVerdict(r row, arm *api.ArmSummary) row {
	r["seeds"] = arm.Seeds
	if arm.Seeds > 0 {
		r["verdict"] = arm.Conclusion
		r["value"] = arm.Value
		r["control_value"] = arm.Control
		r["gain"] = arm.Gain
		r["eval_set"] = arm.EvalSet
		r["held_out"] = arm.HeldOut
	}
	if arm.Interval != nil {
		r["gain_low"] = arm.Interval[0]
		r["gain_high"] = arm.Interval[1]
	}
	return r
}

func runRow(s *state.State, e *state.ExperimentView, member state.Member) row {
	c, _ := s.Campaign(member.Campaign)
	arm := e.Arms[member.Arm].Name
	r := row{
		"experiment":  e.Name,
		"arm":         arm,
		"seed_number": member.Seed + 1,
		"campaign":    member.Campaign,
		"samples":     samplesOf(s, e, member),
		"trainings":   member.Trainings,
	}
	if len(c.Campaign.LearnFrom) > 0 {
		r["model_line"] = c.Campaign.LearnFrom[0].ModelLine
	}

	// The control has the value of its first comparison.
	for _, verdict := range e.Verdicts {
		run, isCompared := lists.First(verdict.Seeds, func(run state.SeedRun) bool { return run.Seed == member.Seed })
		switch {
		case isCompared && member.Arm == 0:
			r["model_version"] = run.Models[0].Version
			r["value"] = run.Figures.Control
			return r
		case isCompared && verdict.Arm == arm:
			r["model_version"] = run.Models[1].Version
			r["value"] = run.Figures.Value
			r["gain"] = run.Figures.Gain
		}
	}
	return r
}
