package verdicts

import (
	"context"
	"fmt"
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// Evaluated is a model version with outcomes in a space.
type Evaluated struct {
	Model
	Space string
	// Sets names its evaluation sets, as [setDisplayName] does.
	Sets []string
}

var failureDefinitions = queries.Text("failure_definitions")

// setDisplayName is the SQL for the name of a row's set with its version. The versions of a set that a campaign
// generates count together.
var setDisplayName = fmt.Sprintf("if(ends_with(%[1]s, '%[2]s') OR coalesce(eval_set, '') = '', %[1]s, eval_set)",
	nameOfSet, loop.EvaluationSet(""))

// OfModels returns the condition that a row belongs to one of some model versions, given as LINE@VERSION.
func OfModels(names ...string) string {
	// The empty name keeps IN (...) valid without other names.
	names = append([]string{""}, names...)

	var lines, versions []string
	for _, name := range names {
		line, version, _ := strings.Cut(name, "@")
		lines = append(lines, line)
		versions = append(versions, version)
	}
	return queries.Text("of_models", inList(lines), inList(versions), inList(names))
}

// OutcomesOfModels is OfModels for outcomes. It also bounds their time, so that DuckDB skips those of older versions.
func OutcomesOfModels(names ...string) string {
	return queries.Text("outcomes_of_models", OfModels(names...))
}

// Models returns the named model versions that have outcomes, plus the latest maxRecent versions. The latest comes
// first. It needs no space.
func (s *Source) Models(ctx context.Context, names []string, maxRecent int) ([]Evaluated, error) {
	query := queries.Text("evaluated_models", OfModels(names...), maxRecent, setDisplayName, failureDefinitions)

	type evaluatedRow struct {
		modelRow
		Space string
		Sets  []string
	}
	rows, err := Rows[evaluatedRow](ctx, s, query)
	return lists.Map(rows, func(row evaluatedRow) Evaluated {
		return Evaluated{Model: row.model(), Space: row.Space, Sets: row.Sets}
	}), err
}

// Accuracy is a model version's accuracy on an evaluation set.
type Accuracy struct {
	Model, Set string
	// Origin is [Real] or [Synthetic].
	Origin   string
	Rows     int64
	Accuracy float64
	// Loss is the mean loss, or nil.
	Loss *float64
}

// Accuracies counts the outcomes that meet an SQL condition, by model version, set and origin: the latest version
// first, and its real examples first. As in a comparison, only the examples that were drawn from the target count, if
// the set has any, and the repeated rows of a version that is not sealed count once, by their mean.
func (s *Source) Accuracies(ctx context.Context, where string, limit int) ([]Accuracy, error) {
	return Rows[Accuracy](ctx, s, queries.Text("accuracies",
		s.Schema, s.Space.Name, where, limit, s.object(), setDisplayName, failureDefinitions))
}
