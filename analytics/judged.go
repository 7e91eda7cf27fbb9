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
	"hone/internal/sqlfile"
	"hone/loop"
	loopspace "hone/loop/space"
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
// evaluated_on. campaignModelsView documents its columns.
func campaignModels(learnedFrom, evaluatedOn string) string {
	onNamedSet := api.OnEvalSet("evaluations.eval_set", "entries.eval_set")
	return queries.Text("campaign_models", evaluatedOn, loop.EvaluationSet(""), onNamedSet, learnedFrom)
}

// examinedDDL returns the statement that creates the view of the outcomes of all of a campaign's models.
func (l *layout) examinedDDL() string {
	// Each metric is a column of outcomes. metricValue selects the one that the model's learn_from entry names.
	metricValue := "CASE models.metric WHEN " + literal(loop.MetricLoss) + " THEN outcomes.loss"
	for _, metric := range l.metrics {
		metricValue += " WHEN " + literal(metric.name) + " THEN outcomes." + ident(metric.sqlName)
	}
	metricValue += " END"
	outcomeColumns := lists.Map(l.outcomeColumnsAfter(examinedView.columns), func(c sqlColumn) string {
		return "outcomes." + ident(c.selectExpr) + " AS " + ident(c.name)
	})
	return queries.Text("create_examined",
		l.schema, loopspace.Lower, metricValue, countedSources, l.isNotWithdrawnSQL(), sqlList(outcomeColumns), l.space)
}

// outcomeColumnsAfter returns the columns of outcomes for a view that starts with the columns leading. A factor, label
// or metric whose name collides with a leading column gets a numeric suffix. The source of each column is its name in
// the table.
func (l *layout) outcomeColumnsAfter(leading []sqlColumn) []sqlColumn {
	columns := l.tableColumns(loop.OutcomeParts)
	taken := usedNames{}
	for _, c := range columns {
		taken[strings.ToLower(c.name)] = true
	}

	for i := range columns {
		c := &columns[i]
		c.selectExpr = c.name
		if !slices.ContainsFunc(leading, func(other sqlColumn) bool { return strings.EqualFold(other.name, c.name) }) {
			continue
		}
		for n := 1; taken[strings.ToLower(c.name)]; n++ {
			c.name = c.selectExpr + "_" + strconv.Itoa(n)
		}
		taken[strings.ToLower(c.name)] = true
	}
	return columns
}

// storeLearnFrom replaces a campaign's rows of learned_from with the entries of its latest round.
func (b *batch) storeLearnFrom(
	ctx context.Context, campaign string, space *loop.Space, entries *[]loop.LearnFrom,
) error {
	err := b.exec(ctx, "DELETE FROM learned_from WHERE campaign = ?", campaign)
	if err != nil || entries == nil || len(*entries) == 0 {
		return err
	}
	return b.exec(ctx, "INSERT INTO learned_from "+learnFromValues(campaign, space, *entries))
}

// learnFromValues returns a campaign's rows of learned_from as a VALUES clause. The space supplies the direction and
// the failure threshold of each entry's metric.
func learnFromValues(campaign string, space *loop.Space, entries []loop.LearnFrom) string {
	rows := make([]string, len(entries))
	for i, entry := range entries {
		var failing loopspace.Metric // stays empty unless the metric has a threshold
		for _, metric := range space.Metrics() {
			if metric.Name == entry.Metric && metric.Fail != nil {
				failing = metric
			}
		}
		rows[i] = valuesRow(campaign, i, space.Name, entry.ModelLine, entry.EvalSet, entry.Task, entry.Metric,
			failing.Better, failing.Fail)
	}
	return "VALUES " + sqlList(rows)
}

// recordEvaluations adds to evaluated_on the model versions and evaluation sets of the outcomes that were added at
// sequence first or later.
func (b *batch) recordEvaluations(ctx context.Context, l *layout, first uint64) error {
	return b.exec(ctx, queries.Text("record_evaluations", l.schema), l.space, first)
}

// JudgedModels returns the model versions that a campaign is judged by, among the sealed versions, which are listed by
// model line. It waits until the view has applied atLeast. The campaign need not have a round yet.
func (v *View) JudgedModels(
	ctx context.Context, c *loop.Campaign, sealed map[string][]string, atLeast uint64,
) (judged []loop.JudgedModel, err error) {
	var sealedRows []string
	for line, versions := range sealed {
		for _, version := range versions {
			sealedRows = append(sealedRows, valuesRow(line, version))
		}
	}

	slices.Sort(sealedRows)
	_, err = v.readSpace(ctx, c.Space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		if len(sealedRows) == 0 {
			return nil
		}

		type modelRow struct {
			loop.JudgedModel
			AllSetsUsable bool
			UsableSets    duckdb.Composite[[]string] // NULL if no set is usable
		}

		// Apply the rule of campaign_models to two tables that judged_models defines, instead of the stored ones: the
		// campaign's present learn_from entries, and the evaluations of the sealed versions. The leader leaves out
		// outranked trials itself, so that a new ranking needs no lookup.
		entries := learnFromValues(c.Name, l.current, c.LearnFrom)
		models := campaignModels("current_entries", "sealed_evaluations")
		query := queries.Text("judged_models", sqlList(sealedRows), c.Name, entries, c.Space, loop.NoEvalSet, models)

		rows, err := sqlfile.Scan[modelRow](conn.QueryContext(ctx, query))
		for _, row := range rows {
			if !row.AllSetsUsable {
				row.EvalSets = append([]string{}, row.UsableSets.Get()...) // not nil, which would mean all sets
				slices.Sort(row.EvalSets)
			}
			judged = append(judged, row.JudgedModel)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("find the models that campaign %s is judged by: %w", c.Name, err)
	}
	return judged, nil
}
