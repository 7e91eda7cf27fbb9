package comparison

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/loop"
)

// Set is an evaluation set on which all models of a request have outcomes.
type Set struct {
	// Name is loop.NoEvalSet for outcomes that were posted without a set.
	Name string
	// Own is true if Name stands for the set that each model's own campaign generated.
	Own bool
	// Used says why the set is not held out; it is empty if the set is held out.
	Used string
	rows int
}

// Of returns the set's name for one model.
func (s *Set) Of(m Model) string {
	if s.Own {
		return loop.EvaluationSet(m.Campaign)
	}
	return s.Name
}

// setName removes the version from NAME@VERSION.
func setName(versioned string) string {
	name, _, _ := strings.Cut(versioned, "@")
	return name
}

// nameOfSet is the SQL for the name of a row's evaluation set. All versions of a set have one name.
const nameOfSet = `coalesce(nullif(split_part(eval_set, '@', 1), ''), '` + loop.NoEvalSet + `')`

// outcomes returns the query for a model's outcomes, with the column _failed.
func (r *Request) outcomes(m Model) string {
	table, failed, where := "outcomes", "NOT correct", ""
	if m.Campaign != "" {
		table, failed, where = "examined", "failed", fmt.Sprintf(" AND campaign = %s AND entry = %d", api.SQLText(m.Campaign), m.Entry)
	}
	if r.Task != nil {
		where += " AND coalesce(_task, '') = " + api.SQLText(*r.Task)
	}
	return fmt.Sprintf("SELECT *, (%s)::INTEGER AS _failed FROM %s.%s WHERE _failed IS NOT NULL AND model_line = %s AND model_version = %s%s",
		failed, api.SQLName(r.Schema), table, api.SQLText(m.Line), api.SQLText(m.Version), where)
}

// Sets returns the sets that match EvalSet and on which all models have outcomes, the best first: held-out sets, then
// those drawn from the target, then real ones, then the largest. If there is none, it returns a [*loop.Error].
//
// A set is not held out if it is training data of a model, or if a campaign that is involved names it in learn_from or
// had outcomes on it in the evidence of a round. A campaign is involved if it has one of the models or made their data.
func (r *Request) Sets(ctx context.Context) ([]Set, error) {
	models := r.models()
	var each, versions []string
	campaigns := []string{"''"}
	for _, name := range r.Involved {
		campaigns = append(campaigns, api.SQLText(name))
	}
	for i, m := range models {
		each = append(each, fmt.Sprintf(`SELECT %d AS model, %s AS name, name = %s AS own, count(*) AS n, bool_or(_source IS NULL) AS training,
	coalesce(bool_or(_source = 'target'), false) AS target, bool_and(origin = 'real') AS is_real, bool_or(%s) AS wanted FROM (%s) GROUP BY 2`,
			i, nameOfSet, api.SQLText(loop.EvaluationSet(m.Campaign)), r.wanted(), r.outcomes(m)))
		versions, campaigns = append(versions, api.SQLText(m.String())), append(campaigns, api.SQLText(m.Campaign))
	}
	table, err := r.Query(ctx, fmt.Sprintf(`WITH trained AS (SELECT unnest(trained_on) AS data FROM main.models WHERE model_line || '@' || model_version IN (%[1]s)),
involved AS (SELECT unnest([%[2]s]) AS campaign UNION SELECT campaign FROM main.contents JOIN trained ON data = dataset || '@' || version),
steering AS (SELECT %[3]s AS name, min(campaign) AS steered FROM (
	SELECT campaign, eval_set FROM main.learned_from WHERE eval_set <> '' UNION SELECT campaign, eval_set FROM main.evidence_models WHERE eval_set <> ''
	UNION SELECT campaign, m.eval_set FROM main.campaign_models m JOIN main.evidence_models USING (campaign, model_line, model_version) WHERE counts
) SEMI JOIN involved USING (campaign) GROUP BY 1),
s AS (SELECT *, CASE WHEN training OR name IN (SELECT split_part(data, '@', 1) FROM trained) THEN 'it contains training data'
	ELSE 'campaign ' || steered || ' learns from it' END AS used FROM (%[4]s) LEFT JOIN steering USING (name))
SELECT arg_max(name, model), joined::INTEGER, coalesce(max(used), ''), max(n), (count(*) = %[5]d AND if(joined, bool_or(wanted), bool_and(wanted)))::INTEGER, string_agg(model::VARCHAR, ' ')
FROM (SELECT *, false AS joined FROM s UNION ALL SELECT *, true FROM s WHERE own) GROUP BY joined, if(joined, '', name)
ORDER BY max(used) IS NOT NULL, bool_and(target) DESC, bool_and(is_real) DESC, min(n) DESC, 2, 1`,
		strings.Join(versions, ", "), strings.Join(campaigns, ", "), nameOfSet, strings.Join(each, "\nUNION ALL "), len(models)), r.Sequence)
	if err != nil {
		return nil, err
	}
	var sets []Set
	has := make([][]string, len(models))
	for _, row := range table.Rows {
		set := Set{Name: fmt.Sprint(row[0]), Own: number(row[1]) == 1, Used: fmt.Sprint(row[2]), rows: int(number(row[3]))}
		for model := range strings.FieldsSeq(fmt.Sprint(row[5])) {
			if i := int(number(model)); !set.Own {
				has[i] = append(has[i], describe(set.Name))
			}
		}
		if number(row[4]) == 1 {
			if !set.Own && r.EvalSet != "" {
				set.Name = r.EvalSet // with its version
			}
			sets = append(sets, set)
		}
	}
	if len(sets) > 0 {
		return sets, nil
	}
	problem := "the models have no evaluation set in common"
	if r.EvalSet != "" {
		problem = "not all models were evaluated on " + describe(r.EvalSet)
	}
	for i, m := range models {
		if len(has[i]) == 0 {
			has[i] = []string{"no set"}
		}
		problem += fmt.Sprintf("; %s has outcomes on %s", m, strings.Join(has[i], ", "))
	}
	return nil, &loop.Error{Field: "eval_set", Problem: problem, Remedy: evaluateAlike}
}

const evaluateAlike = "evaluate all models on the same examples of one set: hone outcomes push ... --eval-set NAME"

// wanted returns the condition that an outcome is on the requested set.
func (r *Request) wanted() string {
	if r.EvalSet == "" {
		return "true"
	}
	return "coalesce(" + api.OnEvalSet("eval_set", api.SQLText(r.EvalSet)) + ", false)"
}

// describe names an evaluation set in a sentence.
func describe(set string) string {
	if set == loop.NoEvalSet {
		return "the unnamed set"
	}
	return `"` + set + `"`
}
