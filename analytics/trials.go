package analytics

import (
	"context"
	"database/sql"

	"hone/api"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
	loopspace "hone/loop/space"
)

// trialsTable gives the views of campaigns what the state knows about their models.
var trialsTable = sqlTable{
	name:       "_trials",
	comment:    "Internal: the finished trainings of each campaign.",
	constraint: "PRIMARY KEY (campaign, model_line, model_version)",
	columns: []sqlColumn{
		campaignColumn, modelLineColumn, modelVersionColumn,
		integerColumn("trained_round", "Internal: the round that it was trained on, if that is known."),
		varcharColumn("training_parameters", "Internal: its parameters, if any."),
		booleanColumn("outranked", "Internal: whether another model of the same round is better, or was chosen."),
	},
}

// campaignTrialsView is campaign_models with the outranked trials, which have no age and do not count.
const campaignTrialsView = "_campaign_trials"

func (b *batch) applyTrial(ctx context.Context, t *loop.Trial) error {
	const upsert = "INSERT OR REPLACE INTO _trials VALUES (?, ?, ?, nullif(?::INTEGER, 0), nullif(?::VARCHAR, ''), ?)"
	return b.exec(ctx, upsert, t.Campaign, t.ModelLine, t.Version, t.Round, t.Parameters, t.IsOutranked)
}

// CompareTrials compares two versions of a line on the outcomes that count for an entry of learn_from. It uses the
// entry's metric. Without one, it uses the column correct, or else the metric of the space's verdict.
func (v *View) CompareTrials(
	ctx context.Context, space string, from *loop.LearnFrom, versions [2]string, atLeast uint64,
) (comparison loop.Comparison, err error) {
	fixedSuffix := literal(loop.EvaluationSet(loop.FixedCampaign("")) + "@")
	condition := "_source IN " + countedSources + " AND contains(eval_set, " + fixedSuffix + ") IS NOT TRUE"
	if from.EvalSet != "" {
		condition += " AND " + api.OnEvalSet("eval_set", literal(from.EvalSet))
	}
	if from.Task != "" {
		condition += " AND _task = " + literal(from.Task)
	}

	_, err = v.readSpace(ctx, space, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		metrics := []string{from.Metric}
		if task := loopspace.VerdictTask(l.current); task != nil && from.Metric == "" {
			metrics = append(metrics, task.Verdict.Metric)
		}

		for _, metric := range metrics {
			var row struct {
				First, Second float64
				Shared, Most  int64
			}
			query := queries.Text("compare_trials",
				l.schema, from.ModelLine, versions[0], versions[1], l.meritSQL(metric), condition, aggregate.WholeSet)
			if err := sqlfile.ScanRow(ctx, conn, &row, query); err != nil || row.Shared > 0 {
				comparison = loop.Comparison{Means: [2]float64{row.First, row.Second}, Shared: row.Shared, Most: row.Most}
				return err
			}
		}
		return nil
	})
	return comparison, err
}

// meritSQL returns an outcome's value of a metric, with the sign that makes a higher value better.
func (l *layout) meritSQL(name string) string {
	metric := loopspace.FindMetric(l.current, "", name)
	switch {
	case name == loop.MetricLoss:
		return "-loss"
	case metric == nil:
		return "correct::DOUBLE"
	case metric.Better == loopspace.Lower:
		return "-" + ident(l.metric(name).sqlName)
	}
	return ident(l.metric(name).sqlName)
}
