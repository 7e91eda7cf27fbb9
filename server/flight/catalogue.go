package flight

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql/schema_ref"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
)

// stringTable returns a result built from columns of strings.
func stringTable(
	ctx context.Context, schema *arrow.Schema, columns ...[]string,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	defer b.Release()

	for i, values := range columns {
		for _, v := range values {
			switch builder := b.Field(i).(type) {
			case *array.StringBuilder:
				builder.Append(v)
			case *array.BinaryBuilder:
				builder.AppendString(v)
			}
		}
	}
	return singleBatch(ctx, b.NewRecordBatch())
}

// singleBatch returns a result of one batch.
func singleBatch(ctx context.Context, batch arrow.RecordBatch) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	schema := batch.Schema()
	chunks := make(chan flight.StreamChunk)
	go func() {
		defer close(chunks)
		if !wait.Send(ctx, chunks, flight.StreamChunk{Data: batch}) {
			batch.Release()
		}
	}()
	return schema, chunks, nil
}

// queryStrings runs a query whose small result has only string columns, and returns it by column.
func (s *server) queryStrings(ctx context.Context, query string, columns int) ([][]string, error) {
	var stream bytes.Buffer
	if err := s.o.Queries.Records(ctx, query, nil, &stream); err != nil {
		return nil, s.grpcError(err)
	}

	r, err := ipc.NewReader(&stream)
	if err != nil {
		return nil, s.grpcError(err)
	}
	defer r.Release()

	values := make([][]string, columns)
	for r.Next() {
		for i, column := range r.RecordBatch().Columns() {
			for row := range column.Len() {
				text, _ := column.(*array.String)
				values[i] = append(values[i], strings.Clone(text.Value(row)))
			}
		}
	}
	return values, s.grpcError(r.Err())
}

// like returns the SQL condition for a driver's filter pattern, or "" if there is no pattern.
func like(column string, pattern *string) string {
	if pattern == nil || *pattern == "" {
		return ""
	}
	return " AND " + column + " LIKE " + api.SQLText(*pattern) + ` ESCAPE '\'`
}

// catalogFilter returns the SQL condition for a catalog, or "" if none is given.
func catalogFilter(catalog *string) string {
	if catalog == nil || *catalog == "" {
		return ""
	}
	return " AND catalog = " + api.SQLText(*catalog)
}

func (s *server) GetFlightInfoCatalogs(
	_ context.Context, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.Catalogs, request), nil
}

func (s *server) DoGetCatalogs(ctx context.Context) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return stringTable(ctx, schema_ref.Catalogs, []string{s.o.Catalog, tempCatalog})
}

// tempCatalog is the catalog of the tables that are sent along with each query and are stored in no file.
const tempCatalog = "temp"

func (s *server) GetFlightInfoSchemas(
	_ context.Context, _ flightsql.GetDBSchemas, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.DBSchemas, request), nil
}

// tables returns a SQL fragment that lists all tables and views except internal ones.
func (s *server) tables() string {
	return `(SELECT database_name AS catalog, schema_name AS schema, table_name AS name, 'TABLE' AS kind FROM duckdb_tables()
UNION ALL SELECT database_name, schema_name, view_name, 'VIEW' FROM duckdb_views() WHERE NOT internal)
WHERE catalog IN (` + api.SQLText(s.o.Catalog) + ", " + api.SQLText(tempCatalog) + `) AND NOT starts_with(name, '_')`
}

func (s *server) DoGetDBSchemas(
	ctx context.Context, request flightsql.GetDBSchemas,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	columns, err := s.queryStrings(ctx, "SELECT DISTINCT catalog, schema FROM "+s.tables()+
		catalogFilter(request.GetCatalog())+like("schema", request.GetDBSchemaFilterPattern())+" ORDER BY ALL", 2)
	if err != nil {
		return nil, nil, err
	}
	return stringTable(ctx, schema_ref.DBSchemas, columns...)
}

func (s *server) GetFlightInfoTables(
	_ context.Context, tables flightsql.GetTables, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	if tables.GetIncludeSchema() {
		return flightInfo(request.Cmd, schema_ref.TablesWithIncludedSchema, request), nil
	}
	return flightInfo(request.Cmd, schema_ref.Tables, request), nil
}

func (s *server) DoGetTables(
	ctx context.Context, request flightsql.GetTables,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	query := "SELECT catalog, schema, name, kind FROM " + s.tables() + catalogFilter(request.GetCatalog()) +
		like("schema", request.GetDBSchemaFilterPattern()) + like("name", request.GetTableNameFilterPattern())
	if kinds := request.GetTableTypes(); len(kinds) > 0 {
		query += " AND kind IN (" + humanize.List(lists.Map(kinds, api.SQLText)) + ")"
	}

	columns, err := s.queryStrings(ctx, query+" ORDER BY ALL", 4)
	if err != nil {
		return nil, nil, err
	}
	if !request.GetIncludeSchema() {
		return stringTable(ctx, schema_ref.Tables, columns...)
	}

	schemas, err := s.schemas(ctx, columns[0], columns[1], columns[2])
	if err != nil {
		return nil, nil, err
	}
	return stringTable(ctx, schema_ref.TablesWithIncludedSchema, append(columns, schemas)...)
}

// schemas returns the serialised Arrow schema of each table, including column comments.
func (s *server) schemas(ctx context.Context, catalogs, schemas, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}

	tables := make([]string, len(names))
	queries := make([]string, len(names))
	for i := range names {
		tables[i] = api.SQLName(catalogs[i]) + "." + api.SQLName(schemas[i]) + "." + api.SQLName(names[i])
		queries[i] = "SELECT * FROM " + tables[i]
	}

	shapes, _, err := s.o.Queries.Shapes(ctx, queries)
	if err != nil {
		return nil, s.grpcError(err)
	}

	// The Arrow schemas lack the columns' SQL types and comments: look those up, and attach them as field metadata.
	columnInfo, err := s.queryStrings(ctx,
		`SELECT database_name, schema_name, table_name, column_name, data_type, coalesce(comment, '') FROM duckdb_columns()`, 6)
	if err != nil {
		return nil, err
	}

	type column struct{ kind, comment string }
	columnsByName := map[[4]string]column{}
	for i := range columnInfo[0] {
		columnsByName[[4]string{columnInfo[0][i], columnInfo[1][i], columnInfo[2][i], columnInfo[3][i]}] = column{
			columnInfo[4][i], columnInfo[5][i],
		}
	}

	serialised := make([]string, len(names))
	for i, shape := range shapes {
		fields := slices.Clone(shape.Fields())
		for j := range fields {
			c := columnsByName[[4]string{catalogs[i], schemas[i], names[i], fields[j].Name}]
			kind, _, _ := strings.Cut(c.kind, "(")
			fields[j].Metadata = arrow.MetadataFrom(map[string]string{
				flightsql.CatalogNameKey: catalogs[i],
				flightsql.SchemaNameKey:  schemas[i],
				flightsql.TableNameKey:   names[i],
				flightsql.TypeNameKey:    kind,
				flightsql.RemarksKey:     c.comment,
				flightsql.IsReadOnlyKey:  "1",
			})
		}
		serialised[i] = string(flight.SerializeSchema(arrow.NewSchema(fields, nil), memory.DefaultAllocator))
	}

	return serialised, nil
}

func (s *server) GetFlightInfoTableTypes(
	_ context.Context, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.TableTypes, request), nil
}

func (s *server) DoGetTableTypes(ctx context.Context) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return stringTable(ctx, schema_ref.TableTypes, []string{"TABLE", "VIEW"})
}

// The DuckDB tables declare no primary or foreign keys, so the key listings are empty.

func (s *server) GetFlightInfoPrimaryKeys(
	_ context.Context, _ flightsql.TableRef, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.PrimaryKeys, request), nil
}

func (s *server) DoGetPrimaryKeys(
	ctx context.Context, _ flightsql.TableRef,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return stringTable(ctx, schema_ref.PrimaryKeys)
}

func (s *server) GetFlightInfoExportedKeys(
	_ context.Context, _ flightsql.TableRef, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.ExportedKeys, request), nil
}

func (s *server) DoGetExportedKeys(
	ctx context.Context, _ flightsql.TableRef,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return stringTable(ctx, schema_ref.ExportedKeys)
}

func (s *server) GetFlightInfoImportedKeys(
	_ context.Context, _ flightsql.TableRef, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.ImportedKeys, request), nil
}

func (s *server) DoGetImportedKeys(
	ctx context.Context, _ flightsql.TableRef,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return stringTable(ctx, schema_ref.ImportedKeys)
}

func (s *server) GetFlightInfoCrossReference(
	_ context.Context, _ flightsql.CrossTableRef, request *flight.FlightDescriptor,
) (*flight.FlightInfo, error) {
	return flightInfo(request.Cmd, schema_ref.CrossReference, request), nil
}

func (s *server) DoGetCrossReference(
	ctx context.Context, _ flightsql.CrossTableRef,
) (*arrow.Schema, <-chan flight.StreamChunk, error) {
	return stringTable(ctx, schema_ref.CrossReference)
}
