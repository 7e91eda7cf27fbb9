package comparison

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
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
	// rows is the largest number of outcomes that one of the models has on the set.
	rows int
	// simple is true if each model has exactly one outcome for each of the same examples, and none names a group.
	// Listing them then needs no grouping, and joins only the control's failures.
	simple bool
}

// Of returns the set's name for one model.
func (s *Set) Of(m Model) string {
	if s.Own {
		return loop.EvaluationSet(m.Campaign) + versionOf(s.Name)
	}
	return s.Name
}

// versionOf returns the @VERSION that a set's name ends with, if any.
func versionOf(set string) string { return set[strings.Index(set+"@", "@"):] }

// nameOfSet is the SQL for the name of a row's evaluation set. All versions of a set have one name.
const nameOfSet = `coalesce(nullif(split_part(eval_set, '@', 1), ''), '` + loop.NoEvalSet + `')`

// Outcomes returns the query for a model's outcomes, with the column _failed and, if it has a campaign, _counts. task
// is as in [Request].
func (s *Source) Outcomes(m Model, task *string) string {
	columns := "*"
	table := "outcomes"
	failed := "NOT correct"
	where := ""
	if m.Campaign != "" {
		columns = s.examinedColumns()
		table = "examined"
		failed = "failed"
		where = fmt.Sprintf(" AND campaign = %s AND entry = %d", api.SQLText(m.Campaign), m.Entry)
	}

	if task != nil {
		where += " AND coalesce(_task, '') = " + api.SQLText(*task)
	}
	return fmt.Sprintf(
		"SELECT %s, (%s)::INTEGER AS _failed FROM %s.%s WHERE _failed IS NOT NULL AND model_line = %s AND model_version = %s%s",
		columns, failed, api.SQLName(s.Schema), table, api.SQLText(m.Line), api.SQLText(m.Version), where)
}

// examinedColumns selects the columns of outcomes from the view examined, in which a factor that is named like one of
// the view's own columns has a suffix.
func (s *Source) examinedColumns() string {
	viewColumns := []string{"campaign", "entry", "age", "made", "failed", "counts"}
	columns := "* EXCLUDE (" + sqlList(viewColumns) + "), counts AS _counts"
	for _, name := range viewColumns {
		// The factor's column is NAME_n, with the first n that is not the name of another column of the space.
		for n := 1; s.Space.HasColumn(name); n++ {
			if renamed := fmt.Sprintf("%s_%d", name, n); !s.Space.HasColumn(renamed) {
				columns += ", " + renamed + " AS " + name
				break
			}
		}
	}
	return columns
}

// Choose returns the set that [Request.Compare] uses or, if the models cannot be compared, the best set that all have
// outcomes on.
func (r *Request) Choose(ctx context.Context) (Set, error) {
	sets, err := r.sets(ctx)
	if err != nil {
		return Set{}, err
	}
	if len(sets) > 1 && len(r.Sides[0]) > 0 && len(r.Sides[1]) > 0 {
		if result, err := r.compare(ctx, sets); err == nil {
			return result.Set, nil
		}
	}
	return sets[0], nil
}

// sets returns the sets that match EvalSet and on which all models have outcomes, the best first: held-out sets, then
// those drawn from the target, then real ones, then the largest. If there is none, it returns a [*loop.Error].
//
// A set is not held out if it is training data of a model, or if an involved campaign names it in learn_from or had it
// in the evidence of a round. A campaign is involved if it has one of the models or made their data. The versions of a
// set share their examples, except in a set that a campaign generates: each of those versions is held out until a
// decision uses it. If the models have outcomes on several versions of another set, only the latest that all of them
// have counts, because the same example may differ between versions.
func (r *Request) sets(ctx context.Context) ([]Set, error) {
	models := r.models()
	var perModel, versions []string
	campaigns := append([]string{"''"}, lists.Map(r.Involved, api.SQLText)...)
	for i, m := range models {
		perModel = append(perModel,
			fmt.Sprintf("SELECT %d AS model, %s AS own_set, eval_set, _source, origin, posted_at FROM (%s)",
				i, api.SQLText(loop.EvaluationSet(m.Campaign)), r.outcomes(m)))
		versions = append(versions, api.SQLText(m.String()))
		campaigns = append(campaigns, api.SQLText(m.Campaign))
	}
	bySet := fmt.Sprintf(
		`SELECT model, %s AS name, name = min(own_set) AS own, count(*) AS n, bool_or(_source IS NULL) AS training,
	coalesce(bool_or(_source = 'target'), false) AS target, bool_and(origin = 'real') AS is_real, bool_or(%s) AS wanted,
	list(DISTINCT eval_set) FILTER (ends_with(eval_set, %s)) AS versions, min(posted_at) AS posted FROM (%s) GROUP BY 1, 2`,
		nameOfSet, r.requestedSetCondition(), api.SQLText(versionOf(r.EvalSet)), strings.Join(perModel, "\nUNION ALL "))

	// The steps of the query:
	//   - trained has the models' training data, and involved the involved campaigns;
	//   - steering has the sets that those campaigns learn from, and when a round used them;
	//   - evaluated marks the sets that a campaign generates as fresh;
	//   - s adds the reason why a set is not held out;
	//   - the final SELECT merges the models' rows by set. It adds one joined row for the campaigns' own sets.
	table, err := r.Query(ctx,
		fmt.Sprintf(`WITH trained AS (SELECT unnest(trained_on) AS data FROM main.models WHERE model_line || '@' || model_version IN (%[1]s)),
involved AS (SELECT unnest([%[2]s]) AS campaign UNION SELECT campaign FROM main.contents JOIN trained ON data = dataset || '@' || version),
steering AS (SELECT *, %[3]s AS steers FROM (
	SELECT campaign, eval_set, NULL AS decided_at FROM (SELECT campaign, eval_set FROM main.learned_from UNION SELECT campaign, eval_set FROM main.evidence_models) WHERE eval_set <> ''
	UNION SELECT campaign, m.eval_set, decided_at FROM main.campaign_models m JOIN main.evidence_models USING (campaign, model_line, model_version) JOIN main.rounds USING (campaign, round) WHERE counts
) SEMI JOIN involved USING (campaign)),
evaluated AS (SELECT *, name IN (SELECT campaign || '%[6]s' FROM main.rounds) AS fresh FROM (%[4]s)),
s AS (SELECT *, CASE WHEN training OR EXISTS (FROM trained WHERE split_part(data, '@', 1) = name AND (NOT fresh OR list_has_any(versions, [data, name]))) THEN 'it contains training data'
	ELSE (SELECT 'campaign ' || min(campaign) || ' learns from it' FROM steering WHERE steers = name
		AND (NOT fresh OR decided_at <= posted AND (eval_set = name OR list_has_any(versions, [eval_set, name])))) END AS used FROM evaluated)
SELECT arg_max(name, model), joined::INTEGER, coalesce(max(used), ''), max(n), (count(*) = %[5]d AND if(joined, bool_or(wanted), bool_and(wanted)))::INTEGER, string_agg(model::VARCHAR, ' '),
	if(NOT bool_or(fresh) AND list_unique(flatten(list(versions))) > 1, list_reduce(list(versions), lambda a, b: list_intersect(a, b)), [])
FROM (SELECT *, false AS joined FROM s UNION ALL SELECT *, true FROM s WHERE own) GROUP BY joined, if(joined, '', name)
ORDER BY max(used) IS NOT NULL, bool_and(target) DESC, bool_and(is_real) DESC, min(n) DESC, 2, 1`,
			sqlList(versions), sqlList(campaigns), nameOfSet, bySet, len(models), loop.EvaluationSet("")), r.Sequence)
	if err != nil {
		return nil, err
	}
	// The columns are: name, whether it is the joined row, Used, rows, whether the set is requested and all models have
	// it, the models that have it, and the versions that they share.
	var sets []Set
	setsByModel := make([][]string, len(models))
	for _, row := range table.Rows {
		set := Set{Name: fmt.Sprint(row[0]), Own: number(row[1]) == 1, Used: fmt.Sprint(row[2]), rows: integer(row[3])}
		for model := range strings.FieldsSeq(fmt.Sprint(row[5])) {
			if i := integer(model); !set.Own {
				setsByModel[i] = append(setsByModel[i], describe(set.Name))
			}
		}
		if number(row[4]) == 1 {
			set.Name += cmp.Or(versionOf(r.EvalSet), latestVersion(row[6]))
			sets = append(sets, set)
		}
	}
	if len(sets) > 0 {
		return sets, nil
	}
	// No set qualifies: say which sets each model has.
	problem := "the models have no evaluation set in common"
	if r.EvalSet != "" {
		problem = "not all models were evaluated on " + describe(r.EvalSet)
	}
	if r.Criterion != nil {
		problem += " (only outcomes with " + r.Criterion.Metric + " count)"
	}
	for i, m := range models {
		if len(setsByModel[i]) == 0 {
			setsByModel[i] = []string{"no set"}
		}
		problem += fmt.Sprintf("; %s has outcomes on %s", m, humanize.List(setsByModel[i]))
	}
	return nil, &loop.Error{Field: "eval_set", Problem: problem, Remedy: sameSetRemedy}
}

// latestVersion returns the @VERSION of the latest in a list of NAME@VERSION, or "".
func latestVersion(cell any) (latest string) {
	sets, _ := cell.([]any)
	for _, set := range sets {
		// Versions are decimal numbers, so a longer one is later.
		if v := versionOf(fmt.Sprint(set)); cmp.Or(len(v)-len(latest), strings.Compare(v, latest)) > 0 {
			latest = v
		}
	}
	return latest
}

const sameSetRemedy = "evaluate all models on the same examples of one set: hone outcomes push ... --eval-set NAME"

// requestedSetCondition returns the condition that an outcome is on the requested set.
func (r *Request) requestedSetCondition() string {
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
