package workspace

import (
	"context"
	"embed"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// QueryRows runs a query on the tables of the campaigns' space, as of a sequence. query gets the space's schema.
func QueryRows[T any](
	ctx context.Context, w *Workspace, sequence uint64, query func(schema string) string,
) ([]T, error) {
	schema, err := api.Schema(ctx, w.Client.OwnSQL, w.BaseCampaign.Space, sequence)
	if err != nil {
		return nil, err
	}
	source := verdicts.Source{Query: w.Client.OwnSQL, Sequence: sequence}
	return verdicts.Rows[T](ctx, &source, query(schema))
}

// SetFigures returns a model's value of a metric on each of its evaluation sets, as of the model's Sequence.
func (w *Workspace) SetFigures(ctx context.Context, model api.Model, metric string) ([]SetFigure, error) {
	return QueryRows[SetFigure](ctx, w, model.Sequence, func(schema string) string {
		return queries.Text("set_figures", schema, model.ModelLine, model.Version, metric, loop.NoEvalSet,
			aggregate.WholeSet, aggregate.ClassPrefix)
	})
}

// SetFigure is a row of the query set_figures.
type SetFigure struct {
	EvalSet  string
	Examples int64
	Value    *float64
}
