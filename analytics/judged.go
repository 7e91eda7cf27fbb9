//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/loop"
)

// A single rule defines which outcomes count for a campaign and which of them failed. This file implements it as views,
// which users and the coordinator query and from which evidence is built.

// countedSources are the sources of the outcomes that affect a campaign's decisions.
const countedSources = "('target', 'mixture', 'probe')"

// campaignModels returns the rule of [loop.JudgedModel] as SQL. It has one row per campaign, learn_from entry, model
// version that the campaign is judged by, and evaluation set of that version. campaignModelsView documents the columns.
func campaignModels(learned, evaluated string) string {
	return fmt.Sprintf(`WITH e AS (
	SELECT e.*, r.campaign AS owner FROM %[2]s e LEFT JOIN (SELECT DISTINCT campaign FROM main.rounds) r
		ON r.campaign || '%[3]s' = split_part(e.eval_set, '@', 1)
), l AS (SELECT * FROM %[1]s
), named AS (
	SELECT l.*, e.model_version, e.eval_set AS on_set, e.owner, e.first_post,
		l.eval_set <> '' AND %[4]s AS asked,
		coalesce(e.owner = l.campaign OR asked AND e.owner IS NOT NULL, false) AS own
	FROM l JOIN e USING (space, model_line)
), claims AS (
	SELECT campaign, space, model_line, model_version, bool_or(own) AS evaluated, bool_or(own AND owner <> campaign) AS chosen,
		CASE WHEN regexp_matches(substr(model_version, length(campaign) + 1), '^($|[^0-9A-Za-z])') AND starts_with(model_version, campaign)
			THEN length(campaign) ELSE 0 END AS called
	FROM named GROUP BY ALL
), whose AS (
	SELECT *, (evaluated, called) = max((evaluated, called)) OVER (PARTITION BY space, model_line, model_version) AS strongest FROM claims
), judged AS (
	SELECT n.campaign, n.entry, n.space, n.model_line, n.model_version, n.on_set AS eval_set, n.task, n.metric, n.better, n.threshold,
		CASE WHEN n.eval_set = '' THEN n.owner IS NULL OR n.owner = n.campaign ELSE n.asked END AS counts,
		coalesce(n.owner, n.campaign) AS made, n.first_post
	FROM named n JOIN whose w USING (campaign, space, model_line, model_version) WHERE w.strongest OR w.chosen
), began AS (
	SELECT campaign, model_line, model_version, min(first_post) FILTER (counts) AS began FROM judged GROUP BY ALL
)
SELECT j.*, a.age FROM judged j JOIN (
	SELECT * EXCLUDE (began), row_number() OVER (PARTITION BY campaign, model_line ORDER BY began DESC NULLS LAST, model_version DESC) - 1 AS age FROM began
) a USING (campaign, model_line, model_version)`, learned, evaluated, loop.EvaluationSet(""), api.OnEvalSet("e.eval_set", "l.eval_set"))
}

// beside returns the columns of outcomes for a view in which others precede them. A factor, label or metric whose name
// collides with one of others gets a numeric suffix. The source of each column is its name in the table.
func (l *layout) beside(others []sqlColumn) []sqlColumn {
	columns, taken := l.all(loop.OutcomeParts), names{}
	for _, c := range columns {
		taken[strings.ToLower(c.name)] = true
	}
	for i := range columns {
		c := &columns[i]
		c.source = c.name
		if !slices.ContainsFunc(others, func(other sqlColumn) bool { return strings.EqualFold(other.name, c.name) }) {
			continue
		}
		for n := 1; taken[strings.ToLower(c.name)]; n++ {
			c.name = c.source + "_" + strconv.Itoa(n)
		}
		taken[strings.ToLower(c.name)] = true
	}
	return columns
}

// examined returns the statement that creates the view of the outcomes of all of a campaign's models.
func (l *layout) examined() string {
	value := "CASE m.metric WHEN " + literal(loop.MetricLoss) + " THEN o.loss"
	for _, m := range l.metrics {
		value += " WHEN " + literal(m.name) + " THEN o." + ident(m.base)
	}
	value += " END"
	columns := l.beside(examinedView.columns)
	outcomes := make([]string, len(columns))
	for i, c := range columns {
		outcomes[i] = "o." + ident(c.source) + " AS " + ident(c.name)
	}
	return fmt.Sprintf(`CREATE VIEW %s AS SELECT m.campaign, m.entry, m.age, m.made,
	CASE WHEN m.threshold IS NULL THEN NOT o.correct WHEN m.better = '%s' THEN %[3]s > m.threshold ELSE %[3]s < m.threshold END AS failed,
	m.counts AND o._source IN %[4]s AS counts,
	%[7]s
FROM %[5]s o JOIN main.campaign_models m ON m.model_line = o.model_line AND m.model_version = o.model_version AND m.eval_set = coalesce(o.eval_set, '')
WHERE m.space = %[6]s AND (m.task = '' OR m.task = o._task) AND (m.metric = '' OR %[3]s IS NOT NULL)`,
		l.table("examined"), loop.Lower, value, countedSources, l.table("outcomes"), literal(l.space), strings.Join(outcomes, ", "))
}

// judged returns the statement that creates the view of the outcomes that count for a campaign.
func (l *layout) judged() string {
	return fmt.Sprintf("CREATE VIEW %s AS SELECT * EXCLUDE (counts) FROM %s WHERE counts", l.table("judged"), l.table("examined"))
}

// learn stores a campaign's learn_from entries as of its latest round.
func (b *batch) learn(ctx context.Context, campaign string, space *loop.Space, learn *[]loop.LearnFrom) error {
	if err := b.exec(ctx, "DELETE FROM learned_from WHERE campaign = ?", campaign); err != nil || learn == nil || len(*learn) == 0 {
		return err
	}
	return b.exec(ctx, "INSERT INTO learned_from "+learning(campaign, space, *learn))
}

// learning returns a campaign's rows of learned_from as a VALUES clause.
func learning(campaign string, space *loop.Space, learn []loop.LearnFrom) string {
	rows := make([]string, len(learn))
	for i, from := range learn {
		better, threshold := "", "NULL"
		for _, m := range space.Metrics() {
			if m.Name == from.Metric && m.Fail != nil {
				better, threshold = string(m.Better), fmt.Sprintf("'%v'", *m.Fail)
			}
		}
		rows[i] = fmt.Sprintf("(%s, %d, %s, %s, %s, %s, %s, %s, %s::DOUBLE)", literal(campaign), i, literal(space.Name), literal(from.ModelLine),
			literal(from.EvalSet), literal(from.Task), literal(from.Metric), literal(better), threshold)
	}
	return "VALUES " + strings.Join(rows, ", ")
}

// evaluated records the evaluation sets of model versions, for the outcomes added at sequence first or later.
func (b *batch) evaluated(ctx context.Context, l *layout, first uint64) error {
	return b.exec(ctx, `INSERT INTO evaluated_on SELECT ?, model_line, model_version, coalesce(eval_set, ''), min(posted_at)
FROM `+l.table(string(loop.OutcomeParts))+` WHERE _reference >= ?::UBIGINT GROUP BY ALL
ON CONFLICT DO UPDATE SET first_post = least(first_post, excluded.first_post)`, l.space, first)
}

// Judged returns the model versions that a campaign is judged by, among the sealed versions of the lines that it learns
// from. It waits until the view has applied atLeast. The campaign need not have a round yet.
func (v *View) Judged(ctx context.Context, c *loop.Campaign, sealed map[string][]string, atLeast uint64) (judged []loop.JudgedModel, err error) {
	_, err = v.readSpace(ctx, c.Space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		var versions []string
		for line, of := range sealed {
			for _, version := range of {
				versions = append(versions, "("+literal(line)+", "+literal(version)+")")
			}
		}
		if len(versions) == 0 {
			return nil
		}
		slices.Sort(versions)
		// A version without posted outcomes gets the empty evaluation set.
		return eachRow(ctx, conn, `WITH v(model_line, model_version) AS (VALUES `+strings.Join(versions, ", ")+`),
learned AS (SELECT * FROM main.learned_from WHERE campaign <> `+literal(c.Name)+` UNION ALL `+learning(c.Name, l.current, c.LearnFrom)+`),
evaluated AS (SELECT * FROM main.evaluated_on SEMI JOIN v USING (model_line, model_version)
	UNION ALL SELECT `+literal(c.Space)+`, model_line, model_version, '', NULL FROM v ANTI JOIN main.evaluated_on USING (model_line, model_version)),
m AS (`+campaignModels("learned", "evaluated")+`)
SELECT model_line, model_version, bool_and(made = campaign), list_distinct(list(
	CASE eval_set WHEN '' THEN '`+loop.NoEvalSet+`' ELSE split_part(eval_set, '@', 1) END ORDER BY eval_set) FILTER (made = campaign))::VARCHAR[]
FROM m WHERE campaign = `+literal(c.Name)+` GROUP BY ALL ORDER BY ALL`, nil, func(rows *sql.Rows) error {
			var one loop.JudgedModel
			var whole bool
			var sets []any
			if err := rows.Scan(&one.ModelLine, &one.Version, &whole, &sets); err != nil {
				return err
			}
			if !whole {
				one.EvalSets = []string{}
				for _, set := range sets {
					one.EvalSets = append(one.EvalSets, fmt.Sprint(set))
				}
				slices.Sort(one.EvalSets)
			}
			judged = append(judged, one)
			return nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("find the models that campaign %s is judged by: %w", c.Name, err)
	}
	return judged, nil
}
