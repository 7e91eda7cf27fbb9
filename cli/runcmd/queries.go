package runcmd

import (
	"context"
	"embed"

	"hone/api"
	"hone/internal/sqlfile"
	"hone/server/comparison"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// queryRows runs a query on the tables of the project's space, as of a sequence. query gets the space's schema.
func queryRows[T any](ctx context.Context, r *run, sequence uint64, query func(schema string) string) ([]T, error) {
	schema, err := api.Schema(ctx, r.client.OwnSQL, r.BaseCampaign.Space, sequence)
	if err != nil {
		return nil, err
	}
	source := comparison.Source{Query: r.client.OwnSQL, Sequence: sequence}
	return comparison.Rows[T](ctx, &source, query(schema))
}
