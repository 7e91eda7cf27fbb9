package analytics

import (
	"bytes"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	bindings "github.com/duckdb/duckdb-go-bindings"

	"hone/loop"
)

// bind binds the statement's parameters from an Arrow stream of one row, with one column per parameter, in order.
func (q *prepared) bind(stream []byte) error {
	wanted := int(bindings.NParams(q.statement))
	invalid := func(format string, args ...any) error {
		return &loop.Error{
			Field:   "parameters",
			Problem: fmt.Sprintf(format, args...),
			Remedy:  "send one row, with a value for each ? of the query",
		}
	}

	if len(stream) == 0 {
		if wanted > 0 {
			return invalid("the query has %d, and none was sent", wanted)
		}
		return nil
	}

	reader, err := ipc.NewReader(bytes.NewReader(stream))
	if err != nil {
		return invalid("not an Arrow stream: %v", err)
	}
	defer reader.Release()

	// The stream may have empty batches around its one row.
	bound := false
	for reader.Next() {
		row := reader.RecordBatch()
		switch {
		case row.NumRows() == 0:
			continue
		case bound || row.NumRows() > 1:
			return invalid("the stream has more than one row")
		case int(row.NumCols()) != wanted:
			return invalid("the query has %d, and %d were sent", wanted, row.NumCols())
		}

		bound = true
		for i, column := range row.Columns() {
			if q.bindValue(bindings.IdxT(i+1), column, 0) == bindings.StateError {
				return invalid("parameter %d has the unsupported type %s", i+1, column.DataType())
			}
		}
	}

	if err := reader.Err(); err != nil {
		return invalid("not an Arrow stream: %v", err)
	}
	if !bound && wanted > 0 {
		return invalid("the query has %d, and none was sent", wanted)
	}
	return nil
}

// bindValue binds a column's value in one row to parameter i, counted from 1.
// It returns StateError for an unsupported type.
func (q *prepared) bindValue(i bindings.IdxT, column arrow.Array, row int) bindings.State {
	if _, untyped := column.(*array.Null); untyped || column.IsNull(row) { // IsNull is false for an array of type Null
		return bindings.BindNull(q.statement, i)
	}

	bindText := func(s string) bindings.State {
		return bindings.BindVarcharLength(q.statement, i, s, bindings.IdxT(len(s)))
	}
	switch c := column.(type) {
	case *array.Boolean:
		return bindings.BindBoolean(q.statement, i, c.Value(row))
	case *array.Int8:
		return bindings.BindInt8(q.statement, i, c.Value(row))
	case *array.Int16:
		return bindings.BindInt16(q.statement, i, c.Value(row))
	case *array.Int32:
		return bindings.BindInt32(q.statement, i, c.Value(row))
	case *array.Int64:
		return bindings.BindInt64(q.statement, i, c.Value(row))
	case *array.Uint8:
		return bindings.BindUInt8(q.statement, i, c.Value(row))
	case *array.Uint16:
		return bindings.BindUInt16(q.statement, i, c.Value(row))
	case *array.Uint32:
		return bindings.BindUInt32(q.statement, i, c.Value(row))
	case *array.Uint64:
		return bindings.BindUInt64(q.statement, i, c.Value(row))
	case *array.Float32:
		return bindings.BindFloat(q.statement, i, c.Value(row))
	case *array.Float64:
		return bindings.BindDouble(q.statement, i, c.Value(row))
	case array.StringLike:
		return bindText(c.Value(row))
	case *array.Binary:
		return bindings.BindBlob(q.statement, i, c.Value(row))
	case *array.Date32:
		return bindings.BindDate(q.statement, i, bindings.NewDate(int32(c.Value(row))))
	case *array.Time64:
		return bindings.BindTime(q.statement, i,
			bindings.NewTime(c.Value(row).ToTime(c.DataType().(*arrow.Time64Type).Unit).UnixMicro()))
	case *array.Timestamp:
		dataType := c.DataType().(*arrow.TimestampType)
		at := bindings.NewTimestamp(c.Value(row).ToTime(dataType.Unit).UnixMicro())
		if dataType.TimeZone == "" {
			return bindings.BindTimestamp(q.statement, i, at)
		}
		return bindings.BindTimestampTZ(q.statement, i, at)
	case *array.Decimal128:
		dataType := c.DataType().(*arrow.Decimal128Type)
		v := c.Value(row)
		return bindings.BindDecimal(q.statement, i, bindings.NewDecimal(uint8(dataType.Precision),
			uint8(dataType.Scale), bindings.NewHugeInt(v.LowBits(), v.HighBits())))
	case *array.Dictionary:
		return q.bindValue(i, c.Dictionary(), c.GetValueIndex(row))
	}

	return bindings.StateError
}
