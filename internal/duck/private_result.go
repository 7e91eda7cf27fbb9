package duck

import (
	"database/sql/driver"
	"fmt"
	"reflect"

	bindings "github.com/duckdb/duckdb-go-bindings"
)

// nativeResult returns the C result behind the driver's rows. It is valid until the rows are closed.
//
// This is Hone's only use of a private field of the driver, which exposes its connection but not its result. A query
// through the bindings alone would have to repeat how the driver binds Go values, interrupts a query, and classifies
// errors.
func nativeResult(rows driver.Rows) (*bindings.Result, error) {
	field := reflect.ValueOf(rows).Elem().FieldByName("res")
	if !field.IsValid() || field.Type() != reflect.TypeFor[bindings.Result]() {
		return nil, fmt.Errorf("DuckDB's driver has changed: %T has no field res with the result; "+
			"adapt internal/duck/private_result.go", rows)
	}
	return (*bindings.Result)(field.Addr().UnsafePointer()), nil
}
