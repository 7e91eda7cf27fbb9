package comparison

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/loop"
)

// Evaluated is a model version with outcomes in a space.
type Evaluated struct {
	Model
	Space string
	// Sets names its evaluation sets, as [setDisplayName] does.
	Sets []string
}

// failureDefinitions is the query for the learn_from entry that defines a failure for each model version. If several
// campaigns learn from a version, the entry is that of the first by name.
const failureDefinitions = `SELECT space, model_line, model_version, unnest(min({entry: entry, campaign: campaign, metric: metric})) FROM main.campaign_models GROUP BY space, model_line, model_version`

// setDisplayName is the SQL for the name of a row's set with its version. The versions of a set that a campaign
// generates count together.
var setDisplayName = fmt.Sprintf("if(ends_with(%[1]s, '%[2]s') OR coalesce(eval_set, '') = '', %[1]s, eval_set)",
	nameOfSet, loop.EvaluationSet(""))

// OfModels returns the condition that a row belongs to one of some model versions, given as LINE@VERSION.
func OfModels(names ...string) string {
	// Each list starts with an empty string, so that IN (...) is valid SQL even without names.
	lines := []string{"''"}
	versions := []string{"''"}
	fullNames := []string{"''"}
	for _, name := range names {
		line, version, _ := strings.Cut(name, "@")
		lines = append(lines, api.SQLText(line))
		versions = append(versions, api.SQLText(version))
		fullNames = append(fullNames, api.SQLText(name))
	}

	// The first two terms let DuckDB skip row groups.
	return fmt.Sprintf("(model_line IN (%s) AND model_version IN (%s) AND model_line || '@' || model_version IN (%s))",
		sqlList(lines), sqlList(versions), sqlList(fullNames))
}

// Models returns the named model versions that have outcomes, plus the latest maxRecent versions. The latest comes
// first. It needs no space.
func (s *Source) Models(ctx context.Context, names []string, maxRecent int) ([]Evaluated, error) {
	table, err := s.Query(ctx,
		fmt.Sprintf(`SELECT model_line, model_version, coalesce(campaign, ''), coalesce(entry, 0), coalesce(metric, ''), coalesce(sealed, false), space, sets FROM (
	SELECT space, model_line, model_version, list(DISTINCT %[1]s ORDER BY %[1]s) AS sets, min(first_post) AS began FROM main.evaluated_on
	GROUP BY space, model_line, model_version QUALIFY %[2]s OR row_number() OVER (ORDER BY began DESC) <= %[3]d
) LEFT JOIN (%[4]s) USING (space, model_line, model_version) LEFT JOIN main.models USING (model_line, model_version) ORDER BY began DESC, sequence DESC`,
			setDisplayName, OfModels(names...), maxRecent, failureDefinitions), s.Sequence)
	out := make([]Evaluated, len(table.Rows))
	for i, row := range table.Rows {
		out[i].Model = Model{
			Line:     fmt.Sprint(row[0]),
			Version:  fmt.Sprint(row[1]),
			Campaign: fmt.Sprint(row[2]),
			Entry:    integer(row[3]),
			Metric:   fmt.Sprint(row[4]),
			Sealed:   row[5] == true,
		}

		out[i].Space = fmt.Sprint(row[6])
		sets, _ := row[7].([]any)
		for _, set := range sets {
			out[i].Sets = append(out[i].Sets, fmt.Sprint(set))
		}
	}

	return out, err
}

// Accuracy is a model version's accuracy on an evaluation set.
type Accuracy struct {
	Model, Set string
	Rows       int64
	Accuracy   float64
	// Loss is the mean loss, or nil.
	Loss *float64
}

// Accuracies counts the outcomes that meet an SQL condition, by model version and set, the latest version first. As in
// a comparison, only the examples that were drawn from the target count, if the set has any, and the repeated rows of
// a version that is not sealed count once, by their mean.
func (s *Source) Accuracies(ctx context.Context, where string, limit int) ([]Accuracy, error) {
	// o takes a row's failure from the campaign that defines it (judges), or else from the posted column correct.
	// counted has the rows n and failures k: a sealed version is counted in bulk, another one per outcome, to merge its
	// repeats.
	table, err := s.Query(ctx, fmt.Sprintf(`WITH judges AS (FROM (%[1]s) WHERE space = %[2]s), o AS (
	SELECT %[7]s, failed FROM %[3]s.examined SEMI JOIN judges USING (campaign, entry, model_line, model_version) WHERE %[4]s
	UNION ALL SELECT %[7]s, NOT correct FROM %[3]s.outcomes ANTI JOIN judges USING (model_line, model_version) WHERE %[4]s
), counted AS (SELECT model_line, model_version, eval_set, coalesce(_source = 'target', false) AS target, if(sealed, NULL, _outcome) AS repeated,
		if(repeated IS NULL, count(*), 1) AS n, n * avg(failed::INTEGER) AS k, sum(loss) AS loss, count(loss) AS losses, max(_sequence) AS latest
	FROM o LEFT JOIN main.models USING (model_line, model_version) WHERE failed IS NOT NULL GROUP BY 1, 2, 3, 4, 5)
SELECT model_line || '@' || model_version AS model, %[5]s AS name, sum(n)::BIGINT AS n, 1 - sum(k) / sum(n), sum(loss) / sum(losses), max(max(latest)) OVER (PARTITION BY model) AS latest
FROM counted GROUP BY model, name, target QUALIFY target = max(target) OVER (PARTITION BY model, name) ORDER BY 6 DESC, 1, 3 DESC, 2 LIMIT %[6]d`,
		failureDefinitions, api.SQLText(s.Space.Name), api.SQLName(s.Schema), where, setDisplayName, limit,
		"model_line, model_version, eval_set, _source, _sequence, loss, hash(example, _task, "+s.object()+
			") AS _outcome"), s.Sequence)
	out := make([]Accuracy, len(table.Rows))
	for i, row := range table.Rows {
		out[i] = Accuracy{
			Model:    fmt.Sprint(row[0]),
			Set:      fmt.Sprint(row[1]),
			Rows:     int64(number(row[2])),
			Accuracy: number(row[3]),
		}
		if row[4] != nil {
			out[i].Loss = new(number(row[4]))
		}
	}

	return out, err
}
