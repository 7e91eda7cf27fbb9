//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// This file decides which outcomes count for a campaign, and which of them are failures. Several campaigns may learn
// from one model line, so each model version must first be assigned to campaigns. Three views do this, and users,
// reports and the evidence of decisions all read them:
//
//	campaign_models   the model versions of each campaign, with their evaluation sets
//	SPACE.examined    the outcomes of those versions, with the columns failed and counts
//	SPACE.judged      the rows of examined that count
//
// Their inputs are the tables learned_from and evaluated_on, which storeLearnFrom and recordEvaluations maintain.

// countedSources are the sources of the outcomes that affect a campaign's decisions.
const countedSources = "('target', 'mixture', 'probe')"

// campaignModels returns the rule of [loop.JudgedModel] as a query over two tables with the columns of learned_from and
// evaluated_on. The result has one row per campaign, learn_from entry, model version that the campaign is judged by,
// and evaluation set of that version. campaignModelsView documents its columns.
func campaignModels(learnedFrom, evaluatedOn string) string {
	// Find the campaign that generated each evaluation set. set_owner is NULL for other sets, such as real data.
	query := `WITH evaluations AS (
	SELECT posted.*, campaigns.campaign AS set_owner
	FROM ` + evaluatedOn + ` posted LEFT JOIN (SELECT DISTINCT campaign FROM main.rounds) campaigns
		ON campaigns.campaign || '` + loop.EvaluationSet("") + `' = split_part(posted.eval_set, '@', 1))`

	// Pair each learn_from entry with every evaluation of its model line. requested: the entry names the evaluation's
	// set. on_campaign_set: the set is the campaign's own, or it is another campaign's and requested.
	query += `, candidates AS (
	SELECT entries.*, model_version, evaluations.eval_set AS evaluated_set, set_owner, first_post,
		entries.eval_set <> '' AND ` + api.OnEvalSet("evaluations.eval_set", "entries.eval_set") + ` AS requested,
		coalesce(set_owner = campaign OR requested AND set_owner IS NOT NULL, false) AS on_campaign_set
	FROM ` + learnedFrom + ` entries JOIN evaluations USING (space, model_line))`

	// Compute each campaign's claim to each version. by_evaluation: the version was evaluated on such a set. by_request:
	// that set is another campaign's. name_length: the length of the campaign's name if the version is named after the
	// campaign, as night.3 is after night, and otherwise 0.
	query += `, claims AS (
	SELECT campaign, space, model_line, model_version,
		bool_or(on_campaign_set) AS by_evaluation, bool_or(on_campaign_set AND set_owner <> campaign) AS by_request,
		CASE WHEN regexp_matches(substr(model_version, length(campaign) + 1), '^($|[^0-9A-Za-z])') AND starts_with(model_version, campaign)
			THEN length(campaign) ELSE 0 END AS name_length
	FROM candidates GROUP BY ALL)`

	// Assign each version to the campaigns with the strongest claim: an evaluation beats a name, and a longer name beats
	// a shorter one. If no campaign has a claim, all tie. A claim by request always succeeds.
	query += `, assignments AS (
	SELECT * FROM claims
	QUALIFY by_request OR (by_evaluation, name_length) = max((by_evaluation, name_length)) OVER (PARTITION BY space, model_line, model_version))`

	// Keep the candidates of assigned versions. A set counts if the entry names it. If the entry names no set, every set
	// counts except those of other campaigns.
	query += `, assigned AS (
	SELECT campaign, entry, space, model_line, model_version, evaluated_set AS eval_set, task, metric, better, threshold,
		CASE WHEN candidates.eval_set = '' THEN set_owner IS NULL OR set_owner = campaign ELSE requested END AS counts,
		coalesce(set_owner, campaign) AS made, first_post
	FROM candidates JOIN assignments USING (campaign, space, model_line, model_version))`

	// Number each campaign's versions from the newest, which has age 0, by the time of their first outcome that counts.
	query += `, ages AS (
	SELECT campaign, model_line, model_version, row_number() OVER (PARTITION BY campaign, model_line
		ORDER BY min(first_post) FILTER (counts) DESC NULLS LAST, model_version DESC) - 1 AS age
	FROM assigned GROUP BY campaign, model_line, model_version)`

	return query + ` SELECT assigned.*, age FROM assigned JOIN ages USING (campaign, model_line, model_version)`
}

// examinedDDL returns the statement that creates the view of the outcomes of all of a campaign's models. An outcome has
// failed if the metric of the learn_from entry is beyond its threshold or, without a threshold, if it is not correct.
// Outcomes of another task, or without a value of that metric, are omitted.
func (l *layout) examinedDDL() string {
	metricValue := "CASE models.metric WHEN " + literal(loop.MetricLoss) + " THEN outcomes.loss"
	for _, metric := range l.metrics {
		metricValue += " WHEN " + literal(metric.name) + " THEN outcomes." + ident(metric.base)
	}
	metricValue += " END"
	outcomeColumns := lists.Map(l.outcomeColumnsAfter(examinedView.columns), func(c sqlColumn) string {
		return "outcomes." + ident(c.source) + " AS " + ident(c.name)
	})
	return `CREATE VIEW ` + l.table("examined") + ` AS SELECT models.campaign, models.entry, models.age, models.made,
	CASE WHEN models.threshold IS NULL THEN NOT outcomes.correct
		WHEN models.better = ` + literal(string(loop.Lower)) + ` THEN ` + metricValue + ` > models.threshold
		ELSE ` + metricValue + ` < models.threshold END AS failed,
	models.counts AND outcomes._source IN ` + countedSources + ` AS counts,
	` + sqlList(outcomeColumns) + `
FROM ` + l.table("outcomes") + ` outcomes JOIN main.campaign_models models ON models.model_line = outcomes.model_line
	AND models.model_version = outcomes.model_version AND models.eval_set = coalesce(outcomes.eval_set, '')
WHERE models.space = ` + literal(l.space) + ` AND (models.task = '' OR models.task = outcomes._task)
	AND (models.metric = '' OR ` + metricValue + ` IS NOT NULL)
	AND (outcomes.correct IS NOT NULL OR models.threshold IS NOT NULL)`
}

// judgedDDL returns the statement that creates the view of the outcomes that count for a campaign.
func (l *layout) judgedDDL() string {
	return fmt.Sprintf("CREATE VIEW %s AS SELECT * EXCLUDE (counts) FROM %s WHERE counts", l.table("judged"), l.table("examined"))
}

// outcomeColumnsAfter returns the columns of outcomes for a view that starts with the columns leading. A factor, label
// or metric whose name collides with a leading column gets a numeric suffix. The source of each column is its name in
// the table.
func (l *layout) outcomeColumnsAfter(leading []sqlColumn) []sqlColumn {
	columns, taken := l.tableColumns(loop.OutcomeParts), names{}
	for _, c := range columns {
		taken[strings.ToLower(c.name)] = true
	}
	for i := range columns {
		c := &columns[i]
		c.source = c.name
		if !slices.ContainsFunc(leading, func(other sqlColumn) bool { return strings.EqualFold(other.name, c.name) }) {
			continue
		}
		for n := 1; taken[strings.ToLower(c.name)]; n++ {
			c.name = c.source + "_" + strconv.Itoa(n)
		}
		taken[strings.ToLower(c.name)] = true
	}
	return columns
}

// storeLearnFrom replaces a campaign's rows of learned_from with the entries of its latest round.
func (b *batch) storeLearnFrom(ctx context.Context, campaign string, space *loop.Space, entries *[]loop.LearnFrom) error {
	if err := b.exec(ctx, "DELETE FROM learned_from WHERE campaign = ?", campaign); err != nil || entries == nil || len(*entries) == 0 {
		return err
	}
	return b.exec(ctx, "INSERT INTO learned_from "+learnFromValues(campaign, space, *entries))
}

// learnFromValues returns a campaign's rows of learned_from as a VALUES clause. The space supplies the direction and
// the failure threshold of each entry's metric.
func learnFromValues(campaign string, space *loop.Space, entries []loop.LearnFrom) string {
	rows := make([]string, len(entries))
	for i, entry := range entries {
		better, threshold := "", "NULL"
		for _, metric := range space.Metrics() {
			if metric.Name == entry.Metric && metric.Fail != nil {
				better, threshold = string(metric.Better), fmt.Sprintf("'%v'", *metric.Fail)
			}
		}
		rows[i] = fmt.Sprintf("(%s, %d, %s, %s, %s, %s, %s, %s, %s::DOUBLE)", literal(campaign), i, literal(space.Name), literal(entry.ModelLine),
			literal(entry.EvalSet), literal(entry.Task), literal(entry.Metric), literal(better), threshold)
	}
	return "VALUES " + sqlList(rows)
}

// recordEvaluations adds to evaluated_on the model versions and evaluation sets of the outcomes that were added at
// sequence first or later.
func (b *batch) recordEvaluations(ctx context.Context, l *layout, first uint64) error {
	return b.exec(ctx, `INSERT INTO evaluated_on SELECT ?, model_line, model_version, coalesce(eval_set, ''), min(posted_at)
FROM `+l.table(string(loop.OutcomeParts))+` WHERE _reference >= ?::UBIGINT GROUP BY ALL
ON CONFLICT DO UPDATE SET first_post = least(first_post, excluded.first_post)`, l.space, first)
}

// JudgedModels returns the model versions that a campaign is judged by, among the sealed versions, which are listed by
// model line. It waits until the view has applied atLeast. The campaign need not have a round yet.
func (v *View) JudgedModels(ctx context.Context, c *loop.Campaign, sealed map[string][]string, atLeast uint64) (judged []loop.JudgedModel, err error) {
	var sealedRows []string
	for line, versions := range sealed {
		for _, version := range versions {
			sealedRows = append(sealedRows, "("+literal(line)+", "+literal(version)+")")
		}
	}
	slices.Sort(sealedRows)
	_, err = v.readSpace(ctx, c.Space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		if len(sealedRows) == 0 {
			return nil
		}
		return eachRow(ctx, conn, judgedModelsQuery(c, l.current, sealedRows), nil, func(rows *sql.Rows) error {
			var model loop.JudgedModel
			var allSetsUsable bool
			var usableSets duckdb.Composite[[]string] // NULL if no set is usable
			if err := rows.Scan(&model.ModelLine, &model.Version, &allSetsUsable, &usableSets); err != nil {
				return err
			}
			if !allSetsUsable {
				model.EvalSets = append([]string{}, usableSets.Get()...) // not nil, which would mean all sets
				slices.Sort(model.EvalSets)
			}
			judged = append(judged, model)
			return nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("find the models that campaign %s is judged by: %w", c.Name, err)
	}
	return judged, nil
}

// judgedModelsQuery returns the query of [View.JudgedModels], which has a row for each of the campaign's model
// versions. An evaluation set is usable unless another campaign generated it.
//
// The view campaign_models cannot answer this, so the query applies the same rule to two adjusted inputs. The campaign's
// entries are its current ones, which no round may have stored yet. The evaluations are those of sealed versions only,
// and a sealed version without outcomes gets one on the empty set.
func judgedModelsQuery(c *loop.Campaign, space *loop.Space, sealedRows []string) string {
	return `WITH sealed(model_line, model_version) AS (VALUES ` + sqlList(sealedRows) + `),
current_entries AS (
	SELECT * FROM main.learned_from WHERE campaign <> ` + literal(c.Name) + ` UNION ALL ` + learnFromValues(c.Name, space, c.LearnFrom) + `),
sealed_evaluations AS (
	SELECT * FROM main.evaluated_on SEMI JOIN sealed USING (model_line, model_version) UNION ALL
	SELECT ` + literal(c.Space) + `, model_line, model_version, '', NULL FROM sealed ANTI JOIN main.evaluated_on USING (model_line, model_version)),
models AS (` + campaignModels("current_entries", "sealed_evaluations") + `)
SELECT model_line, model_version, bool_and(made = campaign) AS all_sets_usable,
	list_distinct(list(CASE eval_set WHEN '' THEN '` + loop.NoEvalSet + `' ELSE split_part(eval_set, '@', 1) END ORDER BY eval_set)
		FILTER (made = campaign))::VARCHAR[] AS usable_sets
FROM models WHERE campaign = ` + literal(c.Name) + ` GROUP BY ALL ORDER BY ALL`
}
