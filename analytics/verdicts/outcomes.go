package verdicts

import (
	"cmp"
	"fmt"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Outcomes returns the query for a model's outcomes, with the added column _failed. If the model has a campaign, the
// outcomes come from the view examined, which applies the campaign's definition of a failure, and they also have the
// column _counts. A nil task selects all tasks.
func (s *Source) Outcomes(m Model, task *string) string {
	if m.Campaign == "" {
		return queries.Text("outcomes", s.Schema, m.Line, m.Version, task, "NOT correct", "_failed")
	}
	return queries.Text("examined_outcomes",
		s.Schema, m.Line, m.Version, task, m.Campaign, m.Entry, s.examinedColumns())
}

// examinedColumns selects the columns of outcomes from the view examined, in which a factor that is named like one of
// the view's own columns has a suffix.
func (s *Source) examinedColumns() string {
	viewColumns := []string{"campaign", "entry", "age", "made", "trained_round", "training_parameters", "failed", "counts"}
	columns := "* EXCLUDE (" + sqlList(viewColumns) + ")"
	for _, name := range viewColumns {
		// The factor's column is NAME_n, with the first n that is not the name of another column of the space.
		for n := 1; s.Space.HasColumn(name); n++ {
			renamed := fmt.Sprintf("%s_%d", name, n)
			if !s.Space.HasColumn(renamed) {
				columns += ", " + renamed + " AS " + name
				break
			}
		}
	}
	return columns
}

// outcomes returns the query for those of a model's outcomes that the request's figure is computed from.
func (r *Request) outcomes(m Model) string {
	if r.OnlyReal {
		return queries.Text("real_outcomes", r.outcomesOfAnyOrigin(m))
	}
	return r.outcomesOfAnyOrigin(m)
}

func (r *Request) outcomesOfAnyOrigin(m Model) string {
	if r.gateTable != "" {
		required := "example"
		if r.Criterion != nil {
			required = r.Criterion.Metric
		}
		failed := cmp.Or(m.failureSQL, "NOT correct")
		onlyDated := slices.Contains(r.unsealed, m.String())
		return queries.Text("current_outcomes", r.Schema, r.gateTable, m.Line, m.Version, failed, required, onlyDated)
	}

	// Outcomes in which this column is NULL are left out. m.failed, if set, is the model's own SQL condition for a
	// failure.
	required := "_failed"
	if !r.measuresCorrectness() {
		required = r.Criterion.Metric
	} else if m.failureSQL == "" {
		return r.Outcomes(m, r.Task)
	}
	return queries.Text("outcomes", r.Schema, m.Line, m.Version, r.Task, cmp.Or(m.failureSQL, "NULL"), required)
}

// identifiedOutcomes returns the query for a model's outcomes on a set, with the column _example, which identifies an
// example in every version of the set. A generated sample is identified by its place in its campaign (see
// [api.PlaceOf]) and by the campaign's seed: campaigns with one seed draw the same scenario at the same place, even if
// the generator does not reproduce the bytes.
func (r *Request) identifiedOutcomes(m Model, set *Set) string {
	isExample := onSet(set.Of(m))
	if set.HasSummaries {
		isExample += " AND NOT " + isSummary
	}

	outcomes := queries.Text("outcomes_on_set", r.outcomes(m), r.rebinned(), isExample)
	campaign := loop.EvaluatedCampaign(set.Of(m))
	if campaign == "" {
		return queries.Text("identified_by_name", outcomes)
	}
	return queries.Text("identified_by_place", outcomes, r.Schema, campaign, api.PlaceOf("samples"))
}

// onSet returns the condition that an outcome is on a set, given as NAME or NAME@VERSION.
func onSet(set string) string { return api.OnEvalSet("eval_set", api.SQLText(set)) }

// object returns the SQL for the object of an outcome, such as one of the things that a detector must find in an image.
func (s *Source) object() string {
	if s.Space.HasColumn("object") { // the column belongs to the space, not to the outcome
		return "''"
	}
	return "coalesce(object, '')"
}

// rebinned returns a select list for all columns of a table. A later version of a space may change the bins of a
// numeric factor. A row that was stored with a bin that no longer exists gets the current bin of its value.
func (s *Source) rebinned() string {
	var replaced []string
	for i := range s.Space.Factors {
		f := &s.Space.Factors[i]
		if f.Kind != space.Numeric || len(f.Levels) == 0 || s.Space.Version == 1 {
			continue
		}

		bins := lists.Map(f.Levels, func(l loop.Level) string { return l.Name })
		edges := lists.Map(f.Levels, func(l loop.Level) string { return fmt.Sprint(l.Low) })
		edges = append(edges, fmt.Sprint(f.Levels[len(f.Levels)-1].High))
		replaced = append(replaced,
			queries.Text("rebinned", api.LevelColumn(f), f.Name, bins, "["+sqlList(edges)+"]", space.AbsentName))
	}

	if replaced == nil {
		return "*"
	}
	return "* REPLACE (" + sqlList(replaced) + ")"
}
