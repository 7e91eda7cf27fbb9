package analytics

import (
	"encoding/json"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	duckdb "github.com/duckdb/duckdb-go/v2"
)

// This file converts the cells of Arrow batches, which a cursor returns, to Go values and to JSON. A cell is one
// column's value in one row. An accessor is a function that returns a column's cell, given the row's index.

// accessors returns an accessor per column of the batch, which yields a row's value as Result.Rows describes.
func (r *rows) accessors(b arrow.RecordBatch) []func(row int) any {
	columns := make([]func(int) any, b.NumCols())
	for i, column := range b.Columns() {
		valueAt := columnAccessor(column)
		if r.IsJSON[i] {
			getText := valueAt
			valueAt = func(row int) any { return decodeJSON(getText(row)) }
		}
		columns[i] = valueAt
	}
	return columns
}

// jsonEncoders returns an encoder per column of the batch, which appends a row's value as JSON. Common types take a
// fast path.
func (r *rows) jsonEncoders(b arrow.RecordBatch) []func(to []byte, row int) ([]byte, error) {
	columns := make([]func([]byte, int) ([]byte, error), b.NumCols())
	getters := r.accessors(b)
	for i, column := range b.Columns() {
		fast := fastEncoder(column)
		if r.IsJSON[i] {
			fast = nil
		}

		columns[i] = func(to []byte, row int) ([]byte, error) {
			switch {
			case column.IsNull(row):
				return append(to, "null"...), nil
			case fast != nil:
				return fast(to, row), nil
			}
			text, err := json.Marshal(getters[i](row))
			return append(to, text...), err
		}
	}

	return columns
}

// fastEncoder returns a JSON encoder for a column of a simple type, and nil for other types.
func fastEncoder(column arrow.Array) func(to []byte, row int) []byte {
	switch c := column.(type) {
	case *array.Boolean:
		return func(to []byte, row int) []byte { return strconv.AppendBool(to, c.Value(row)) }
	case *array.Int32:
		return func(to []byte, row int) []byte { return strconv.AppendInt(to, int64(c.Value(row)), 10) }
	case *array.Int64:
		return func(to []byte, row int) []byte { return strconv.AppendInt(to, c.Value(row), 10) }
	case *array.Uint64:
		return func(to []byte, row int) []byte { return strconv.AppendUint(to, c.Value(row), 10) }
	case *array.Float64:
		return func(to []byte, row int) []byte {
			x := c.Value(row)
			size := math.Abs(x)
			if size == 0 || (size >= 1e-6 && size < 1e21) { // the range in which encoding/json uses no exponent
				return strconv.AppendFloat(to, x, 'f', -1, 64)
			}
			text, _ := json.Marshal(jsonFloat(x))
			return append(to, text...)
		}
	case *array.String:
		return func(to []byte, row int) []byte { return appendJSONString(to, c.Value(row)) }
	case *array.Dictionary: // an ENUM: encode each level once
		levels := make([][]byte, c.Dictionary().Len())
		valueAt := columnAccessor(c.Dictionary())
		for i := range levels {
			levels[i], _ = json.Marshal(valueAt(i))
		}
		return func(to []byte, row int) []byte { return append(to, levels[c.GetValueIndex(row)]...) }
	}

	return nil
}

// appendJSONString appends a JSON string. Only text that may need escaping goes through json.Marshal.
func appendJSONString(to []byte, text string) []byte {
	for i := range len(text) {
		c := text[i]
		// json.Marshal also escapes the characters that are special in HTML.
		if c < ' ' || c >= utf8.RuneSelf || strings.IndexByte(`"\<>&`, c) >= 0 {
			escaped, _ := json.Marshal(text)
			return append(to, escaped...)
		}
	}
	return append(append(append(to, '"'), text...), '"')
}

// decodeJSON decodes a JSON string value. It returns any other value, and invalid JSON, unchanged.
func decodeJSON(text any) any {
	s, ok := text.(string)
	if !ok {
		return text
	}

	var value any
	d := json.NewDecoder(strings.NewReader(s))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return text
	}
	return value
}

// columnAccessor returns an accessor for an Arrow column. It yields the same values as jsonValue does for the driver's
// rows.
func columnAccessor(column arrow.Array) func(row int) any {
	valueAt := nonNullAccessor(column)
	return func(row int) any {
		if column.IsNull(row) {
			return nil
		}
		return valueAt(row)
	}
}

// nonNullAccessor is columnAccessor for rows that are not NULL. jsonValue, jsonFloat and jsonTime convert a Go value to
// the form that a JSON result shows. A type without a case yields Arrow's text for the value.
func nonNullAccessor(column arrow.Array) func(row int) any {
	switch c := column.(type) {
	case *array.Null: // the type of a bare NULL, for which IsNull is false
		return func(int) any { return nil }
	case *array.Boolean, *array.Int8, *array.Int16, *array.Int32, *array.Int64,
		*array.Uint8, *array.Uint16, *array.Uint32, *array.Uint64:
		return column.GetOneForMarshal
	case *array.Float32:
		return func(row int) any { return jsonValue(c.Value(row), nil) }
	case *array.Float64:
		return func(row int) any { return jsonFloat(c.Value(row)) }
	case *array.String:
		return func(row int) any { return strings.Clone(c.Value(row)) } // DuckDB owns the memory
	case *array.Binary:
		return func(row int) any { return jsonValue(c.Value(row), nil) }
	case *array.Decimal128:
		return func(row int) any { return exactDecimal(c.Value(row).BigInt(), c.DataType()) }
	case *array.Date32:
		return func(row int) any { return jsonTime(c.Value(row).ToTime(), duckdb.TYPE_DATE) }
	case *array.Time64:
		unit := c.DataType().(*arrow.Time64Type).Unit
		return func(row int) any { return jsonTime(c.Value(row).ToTime(unit), duckdb.TYPE_TIME) }
	case *array.Timestamp:
		dataType := c.DataType().(*arrow.TimestampType)
		kind := duckdb.TYPE_TIMESTAMP
		if dataType.TimeZone != "" {
			kind = duckdb.TYPE_TIMESTAMP_TZ
		}
		return func(row int) any { return jsonTime(c.Value(row).ToTime(dataType.Unit), kind) }
	case *array.MonthDayNanoInterval:
		return func(row int) any {
			v := c.Value(row)
			return iso8601(duckdb.Interval{
				Months: v.Months,
				Days:   v.Days,
				Micros: v.Nanoseconds / int64(time.Microsecond),
			})
		}
	case *array.Dictionary:
		levelAt := columnAccessor(c.Dictionary())
		return func(row int) any { return levelAt(c.GetValueIndex(row)) }
	case *array.Map:
		return mapAccessor(c)
	case array.ListLike:
		// The elements of all rows are in one array, of which each row has a range.
		elementAt := columnAccessor(c.ListValues())
		return func(row int) any {
			from, to := c.ValueOffsets(row)
			list := make([]any, 0, to-from)
			for i := from; i < to; i++ {
				list = append(list, elementAt(int(i)))
			}
			return list
		}
	case *array.Struct:
		fields := c.DataType().(*arrow.StructType).Fields()
		children := make([]func(int) any, len(fields))
		for i := range fields {
			children[i] = columnAccessor(c.Field(i))
		}

		return func(row int) any {
			object := make(map[string]any, len(fields))
			for i, f := range fields {
				object[f.Name] = children[i](row)
			}
			return object
		}
	case *array.SparseUnion:
		children := make([]func(int) any, c.NumFields())
		for i := range children {
			children[i] = columnAccessor(c.Field(i))
		}
		return func(row int) any { return children[c.ChildID(row)](row) }
	}

	return func(row int) any { return column.ValueStr(row) }
}

// exactDecimal converts a decimal without loss. HUGEINT arrives as a decimal of scale 0.
func exactDecimal(x *big.Int, kind arrow.DataType) any {
	decimalType := kind.(arrow.DecimalType)
	if decimalType.GetScale() == 0 {
		return jsonValue(x, nil)
	}
	return jsonValue(duckdb.Decimal{
		Width: uint8(decimalType.GetPrecision()),
		Scale: uint8(decimalType.GetScale()),
		Value: x,
	}, nil)
}

// mapAccessor returns an accessor that yields a map as an object if its keys are strings, else as a list of pairs.
func mapAccessor(c *array.Map) func(row int) any {
	keys := columnAccessor(c.Keys())
	values := columnAccessor(c.Items())
	stringKeys := arrow.IsBaseBinary(c.Keys().DataType().ID())
	return func(row int) any {
		from, to := c.ValueOffsets(row)
		object := map[string]any{}
		list := []any{}
		for i := int(from); i < int(to); i++ {
			if stringKeys {
				object[keys(i).(string)] = values(i)
			} else {
				list = append(list, map[string]any{"key": keys(i), "value": values(i)})
			}
		}

		if stringKeys || len(list) == 0 {
			return object
		}
		return list
	}
}
