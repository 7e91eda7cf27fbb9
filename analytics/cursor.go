package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	bindings "github.com/duckdb/duckdb-go-bindings"
	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/duck"
	"hone/internal/invalid"
)

// cursor is a DuckDB connection that streams results. DuckDB's Go driver materializes the whole result before it
// returns the first row, so this file calls DuckDB's C API directly. Each C object must be destroyed explicitly.
type cursor struct {
	db   bindings.Database
	conn bindings.Connection
}

// openCursor connects to a DuckDB instance that this process has already opened through the driver. It finds the
// instance in the driver's cache, so limits must yield the settings with which the instance was opened.
func openCursor(path string, limits QueryLimits) (*cursor, error) {
	var config bindings.Config
	defer bindings.DestroyConfig(&config)

	if bindings.CreateConfig(&config) == bindings.StateError {
		return nil, errors.New("no configuration")
	}

	settings := sandboxSettings(limits)
	settings.Set("duckdb_api", "go") // must match the driver's setting
	for name := range settings {
		if bindings.SetConfig(config, name, settings.Get(name)) == bindings.StateError {
			return nil, fmt.Errorf("setting %s", name)
		}
	}

	c := new(cursor)
	var problem string
	if bindings.GetOrCreateFromCache(duckdb.GetInstanceCache(), path, &c.db, config, &problem) == bindings.StateError {
		return nil, errors.New(problem)
	}
	if bindings.Connect(c.db, &c.conn) == bindings.StateError {
		c.close()
		return nil, errors.New("no connection")
	}
	return c, nil
}

func (c *cursor) close() {
	bindings.Disconnect(&c.conn)
	bindings.Close(&c.db)
}

// ExecContext runs a statement and discards its rows, like [sql.Conn.ExecContext]. The result is always nil, and
// arguments are bound as strings.
func (c *cursor) ExecContext(_ context.Context, text string, args ...any) (sql.Result, error) {
	if len(args) == 0 {
		var r bindings.Result
		defer bindings.DestroyResult(&r)
		if bindings.Query(c.conn, text, &r) == bindings.StateError {
			return nil, duckError(bindings.ResultError(&r))
		}
		return nil, nil
	}

	q, err := c.prepare(text)
	if err != nil {
		return nil, err
	}
	defer q.close()

	for i, a := range args {
		s := fmt.Sprint(a)
		bindings.BindVarcharLength(q.statement, bindings.IdxT(i+1), s, bindings.IdxT(len(s)))
	}
	return nil, q.execute()
}

// duckError wraps a DuckDB message in the driver's error type.
func duckError(text string) error { return &duckdb.Error{Msg: text} }

// prepared is a prepared statement on a cursor.
type prepared struct {
	conn      bindings.Connection
	statement bindings.PreparedStatement
}

// prepare prepares one statement. Like checkSingleStatement, it accepts a PIVOT, which DuckDB expands into several
// statements; it runs all but the last of those.
func (c *cursor) prepare(text string) (*prepared, error) {
	var statements bindings.ExtractedStatements
	n := bindings.ExtractStatements(c.conn, text, &statements)
	defer bindings.DestroyExtracted(&statements)

	if n == 0 {
		return nil, duckError(bindings.ExtractStatementsError(statements))
	}
	// Several statements without a semicolon are not the user's, but the expansion of a PIVOT.
	if n > 1 && strings.Contains(text, ";") {
		return nil, errMultipleStatements
	}

	for i := range n {
		q := &prepared{conn: c.conn}
		if bindings.PrepareExtractedStatement(c.conn, statements, i, &q.statement) == bindings.StateError {
			err := duckError(bindings.PrepareError(q.statement))
			q.close()
			return nil, err
		}

		if i == n-1 {
			return q, nil
		}

		// Run an earlier statement.
		err := q.execute()
		q.close()
		if err != nil {
			return nil, err
		}
	}
	panic("unreachable")
}

func (q *prepared) close() { bindings.DestroyPrepare(&q.statement) }

// execute runs the statement, and discards its result.
func (q *prepared) execute() error {
	var r bindings.Result
	defer bindings.DestroyResult(&r)
	if bindings.ExecutePrepared(q.statement, &r) == bindings.StateError {
		return duckError(bindings.ResultError(&r))
	}
	return nil
}

// columnNames returns the names of the result's columns.
func (q *prepared) columnNames() (names []string) {
	for i := range bindings.PreparedStatementColumnCount(q.statement) {
		names = append(names, bindings.PreparedStatementColumnName(q.statement, i))
	}
	return names
}

// castExpressions returns REPLACE expressions that convert the result columns whose types the client cannot read. casts
// maps such a type to an SQL template, in which %s stands for the column. If ENUMs are cast, so are nested ENUMs.
func (q *prepared) castExpressions(casts map[bindings.Type]string) []string {
	var columns []string
	for i := range bindings.PreparedStatementColumnCount(q.statement) {
		name := ident(bindings.PreparedStatementColumnName(q.statement, i))
		kind := bindings.PreparedStatementColumnType(q.statement, i)
		cast := cmp.Or(casts[kind], unsupportedTypes[kind])
		if cast == "" && casts[bindings.TypeEnum] != "" {
			columnType := bindings.PreparedStatementColumnLogicalType(q.statement, i)
			cast = nestedEnumCast(columnType)
			bindings.DestroyLogicalType(&columnType)
		}

		if cast != "" {
			columns = append(columns, fmt.Sprintf(cast, name)+" AS "+name)
		}
	}

	return columns
}

// nestedEnumCast returns the cast for a list or other nested type that contains ENUMs, which clients would show as
// integers. A cast is an SQL template, as in castExpressions. It returns "" if no cast is needed.
func nestedEnumCast(logicalType bindings.LogicalType) string {
	var children []bindings.LogicalType
	switch bindings.GetTypeId(logicalType) {
	case bindings.TypeEnum:
		return textCast
	case bindings.TypeList:
		children = []bindings.LogicalType{bindings.ListTypeChildType(logicalType)}
	case bindings.TypeMap:
		children = []bindings.LogicalType{bindings.MapTypeKeyType(logicalType), bindings.MapTypeValueType(logicalType)}
	case bindings.TypeStruct:
		for i := range bindings.StructTypeChildCount(logicalType) {
			children = append(children, bindings.StructTypeChildType(logicalType, i))
		}
	}

	cast := ""
	for i := range children {
		if childCast := nestedEnumCast(children[i]); childCast != "" {
			// A list stays a list, of its cast elements. A map or a struct becomes text as a whole.
			cast = textCast
			if bindings.GetTypeId(logicalType) == bindings.TypeList {
				cast = childCast + "[]"
			}
		}
		bindings.DestroyLogicalType(&children[i])
	}
	return cast
}

const textCast = "%s::VARCHAR"

var (
	// unsupportedTypes has the casts for types that Arrow lacks or that its readers misinterpret.
	unsupportedTypes = map[bindings.Type]string{
		bindings.TypeVariant:  textCast,
		bindings.TypeBit:      textCast,
		bindings.TypeBigNum:   textCast,
		bindings.TypeTimeTZ:   textCast,
		bindings.TypeUHugeInt: textCast,
		bindings.TypeGeometry: textCast,
	}
	// driverCasts has the casts for the JDBC driver, which shows an ENUM as its index and cannot read
	// timestamps with a time zone.
	driverCasts = map[bindings.Type]string{
		bindings.TypeEnum:        textCast,
		bindings.TypeTimestampTZ: "timezone('UTC', %s)",
		bindings.TypeInterval:    textCast,
	}
	// arrowCasts has the casts for types that crash Polars.
	arrowCasts = map[bindings.Type]string{bindings.TypeInterval: textCast}
	// parquetCasts has the casts for types that Parquet cannot store.
	parquetCasts = map[bindings.Type]string{bindings.TypeInterval: textCast, bindings.TypeUnion: textCast}
)

// parameters returns the schema of the statement's placeholders. Untyped and ENUM parameters become strings.
func (q *prepared) parameters() (*arrow.Schema, error) {
	n := bindings.NParams(q.statement)
	types := make([]bindings.LogicalType, n)
	names := make([]string, n)
	for i := range n {
		names[i] = bindings.ParameterName(q.statement, i+1)
		types[i] = bindings.ParamLogicalType(q.statement, i+1)
		switch bindings.ParamType(q.statement, i+1) {
		case bindings.TypeInvalid, bindings.TypeAny, bindings.TypeSQLNull, bindings.TypeEnum:
			bindings.DestroyLogicalType(&types[i])
			types[i] = bindings.CreateLogicalType(bindings.TypeVarchar)
		}
	}
	return q.schema(types, names)
}

// columns returns the schema of the result.
func (q *prepared) columns() (*arrow.Schema, error) {
	n := bindings.PreparedStatementColumnCount(q.statement)
	types := make([]bindings.LogicalType, n)
	names := make([]string, n)
	for i := range n {
		names[i] = bindings.PreparedStatementColumnName(q.statement, i)
		types[i] = bindings.PreparedStatementColumnLogicalType(q.statement, i)
		switch bindings.GetTypeId(types[i]) {
		case bindings.TypeInvalid, bindings.TypeAny: // the type depends on a parameter's value
			bindings.DestroyLogicalType(&types[i])
			types[i] = bindings.CreateLogicalType(bindings.TypeVarchar)
		}
	}
	return q.schema(types, names)
}

// schema converts types to an Arrow schema, and destroys them.
func (q *prepared) schema(types []bindings.LogicalType, names []string) (*arrow.Schema, error) {
	defer func() {
		for i := range types {
			bindings.DestroyLogicalType(&types[i])
		}
	}()

	return duck.ArrowSchema(q.conn, types, names)
}

// run starts executing the statement in streaming mode.
func (q *prepared) run() (*rows, error) {
	r := new(rows)
	if bindings.ExecutePreparedStreaming(q.statement, &r.result) == bindings.StateError {
		err := duckError(bindings.ResultError(&r.result))
		bindings.DestroyResult(&r.result)
		return nil, err
	}

	var err error
	r.Batches, err = duck.NewBatches(q.conn, &r.result)
	if err != nil {
		bindings.DestroyResult(&r.result)
		return nil, err
	}
	return r, nil
}

// rows is a streaming result.
type rows struct {
	*duck.Batches
	result bindings.Result
}

func (r *rows) close() {
	r.Close()
	bindings.DestroyResult(&r.result)
}

var errMultipleStatements = invalid.Errorf("query", "there are several statements").
	WithRemedy("send them one at a time; with a PIVOT that does not list its values, use no semicolon at all")
