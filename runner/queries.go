package runner

import (
	"context"
	"embed"

	"hone/api"
	"hone/internal/sqlfile"
	"hone/verdicts"
)

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// queryRows runs a query on the tables of a space, as of a sequence. query gets the space's schema.
func queryRows[T any](
	ctx context.Context, client *api.Client, space string, sequence uint64, query func(schema string) string,
) ([]T, error) {
	schema, err := api.Schema(ctx, client.OwnSQL, space, sequence)
	if err != nil {
		return nil, err
	}
	source := verdicts.Source{Query: client.OwnSQL, Sequence: sequence}
	return verdicts.Rows[T](ctx, &source, query(schema))
}
