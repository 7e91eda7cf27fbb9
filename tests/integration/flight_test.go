package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// askAsToolsDo asks a server that has the outcomes of space parts by Arrow Flight SQL: first what there is, then
// for rows, as the drivers of ADBC and JDBC do.
func askAsToolsDo(t *testing.T, address string) {
	t.Helper()
	ctx := t.Context()
	c, err := flightsql.NewClient(address, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	// rows reads an answer, each row as JSON.
	rows := func(from *flight.FlightInfo, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}

		r, err := c.DoGet(ctx, from.Endpoint[0].Ticket)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Release()

		var text strings.Builder
		for r.Next() {
			if err := array.RecordToJSON(r.RecordBatch(), &text); err != nil {
				t.Fatal(err)
			}
		}
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		return text.String()
	}
	pattern := "part_"
	if got := rows(c.GetDBSchemas(ctx, &flightsql.GetDBSchemasOpts{DbSchemaFilterPattern: &pattern})); got != `{"catalog_name":"hone","db_schema_name":"parts"}`+"\n" {
		t.Errorf("schemas: %s", got)
	}
	if got := rows(c.GetTables(ctx, &flightsql.GetTablesOpts{DbSchemaFilterPattern: &pattern, TableTypes: []string{"TABLE"}})); strings.Count(got, "\n") != 7 ||
		!strings.Contains(got, `{"catalog_name":"hone","db_schema_name":"parts","table_name":"outcomes","table_type":"TABLE"}`) {
		t.Errorf("tables: %s", got)
	}
	name := "outcomes"
	from, err := c.GetTables(ctx, &flightsql.GetTablesOpts{TableNameFilterPattern: &name, IncludeSchema: true})
	if err != nil {
		t.Fatal(err)
	}
	r, err := c.DoGet(ctx, from.Endpoint[0].Ticket)
	if err != nil || !r.Next() {
		t.Fatal(err)
	}
	schema, err := flight.DeserializeSchema(r.RecordBatch().Column(4).(*array.Binary).Value(0), memory.DefaultAllocator)
	r.Release()
	if err != nil {
		t.Fatal(err)
	}
	field, _ := schema.FieldsByName("posted_at")
	if len(field) != 1 || !slices.Contains(field[0].Metadata.Values(), "When the server accepted the row.") {
		t.Errorf("the columns of outcomes, which have comments: %v", schema)
	}

	p, err := c.Prepare(ctx, `select example, "select", iou from parts.outcomes where iou > ? order by example limit 1`)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close(ctx)
	values, _, err := array.RecordFromJSON(memory.DefaultAllocator, p.ParameterSchema(), strings.NewReader(fmt.Sprintf(`[{%q: 0.6}]`, p.ParameterSchema().Field(0).Name)))
	if err != nil {
		t.Fatal(err)
	}
	p.SetParameters(values)
	if got := rows(p.Execute(ctx)); got != `{"example":"001","iou":0.75,"select":"it's \"low\""}`+"\n" {
		t.Errorf("a prepared query: %s", got)
	}
	if _, err := c.Execute(ctx, "drop table parts.outcomes"); !strings.Contains(fmt.Sprint(err), `only queries are answered here, not "DROP"`) {
		t.Errorf("who wants to write is told: %v", err)
	}
}
