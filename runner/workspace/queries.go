package workspace

import (
	"context"
	"embed"

	"hone/api"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/verdicts"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// QueryRows runs a query on the tables of a space, as of a sequence. query gets the space's schema.
func QueryRows[T any](
	ctx context.Context, client *api.Client, space string, sequence uint64, query func(schema string) string,
) ([]T, error) {
	schema, err := api.Schema(ctx, client.OwnSQL, space, sequence)
	if err != nil {
		return nil, err
	}
	source := verdicts.Source{Query: client.OwnSQL, Sequence: sequence}
	return verdicts.Rows[T](ctx, &source, query(schema))
}

// SetFigures returns a model's value of a metric on each of its evaluation sets, as of the model's Sequence.
func (w *Workspace) SetFigures(ctx context.Context, space string, model api.Model, metric string) ([]SetFigure, error) {
	return QueryRows[SetFigure](ctx, w.Client, space, model.Sequence, func(schema string) string {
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
