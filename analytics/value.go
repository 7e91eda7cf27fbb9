package analytics

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// jsonValue converts a value from the DuckDB driver for encoding/json, as Result.Rows describes. kind is nil if
// the type is unknown.
func jsonValue(value any, kind duckdb.TypeInfo) any {
	switch x := value.(type) {
	case nil, bool, int8, int16, int32, int64, uint8, uint16, uint32, uint64, string, json.Number:
		return x
	case float32:
		// Format with 32-bit precision: 0.1 must not become 0.10000000149011612.
		if f := float64(x); !statistics.Finite(f) {
			return jsonFloat(f)
		}
		return json.Number(strconv.FormatFloat(float64(x), 'g', -1, 32))
	case float64:
		return jsonFloat(x)
	case *big.Int:
		switch {
		case x == nil:
			return nil
		case x.IsInt64():
			return x.Int64()
		case x.IsUint64():
			return x.Uint64()
		}
		return x.String()
	case duckdb.Decimal:
		return json.Number(x.String())
	case time.Time:
		return jsonTime(x, typeOf(kind))
	case duckdb.Interval:
		return iso8601(x)
	case []byte:
		if typeOf(kind) == duckdb.TYPE_UUID && len(x) == len(duckdb.UUID{}) {
			id := duckdb.UUID(x)
			return id.String()
		}
		return base64.StdEncoding.EncodeToString(x)
	case duckdb.UUID:
		return x.String()
	case duckdb.Bit:
		return x.String()
	case duckdb.Union:
		return jsonValue(x.Value, childType(kind, x.Tag))
	case []any:
		return lists.Map(x, func(item any) any { return jsonValue(item, childType(kind, "")) })
	case map[string]any:
		object := make(map[string]any, len(x))
		for key, field := range x {
			object[key] = jsonValue(field, childType(kind, key))
		}
		return object
	case duckdb.OrderedMap:
		return jsonMap(x, kind)
	default:
		return fmt.Sprint(x)
	}
}

// jsonTime formats a time as RFC 3339 in UTC. Types without a time zone get no offset.
func jsonTime(x time.Time, kind duckdb.Type) string {
	layout := time.RFC3339Nano
	switch kind {
	case duckdb.TYPE_DATE:
		layout = time.DateOnly
	case duckdb.TYPE_TIME:
		layout = "15:04:05.999999999"
	case duckdb.TYPE_TIME_TZ:
		return x.Format("15:04:05.999999999Z07:00")
	case duckdb.TYPE_TIMESTAMP, duckdb.TYPE_TIMESTAMP_S, duckdb.TYPE_TIMESTAMP_MS, duckdb.TYPE_TIMESTAMP_NS:
		layout = "2006-01-02T15:04:05.999999999"
	}
	return x.UTC().Format(layout)
}

func typeOf(kind duckdb.TypeInfo) duckdb.Type {
	if kind == nil {
		return duckdb.TYPE_INVALID
	}
	return kind.InternalType()
}

// plainTypes are the types whose name alone determines how a value is formatted.
var plainTypes = map[string]duckdb.Type{
	"DATE":         duckdb.TYPE_DATE,
	"TIME":         duckdb.TYPE_TIME,
	"TIMETZ":       duckdb.TYPE_TIME_TZ,
	"UUID":         duckdb.TYPE_UUID,
	"TIMESTAMP":    duckdb.TYPE_TIMESTAMP,
	"TIMESTAMP_S":  duckdb.TYPE_TIMESTAMP_S,
	"TIMESTAMP_MS": duckdb.TYPE_TIMESTAMP_MS,
	"TIMESTAMP_NS": duckdb.TYPE_TIMESTAMP_NS,
}

// plainType returns the type with that name, or nil if it is not one of plainTypes.
func plainType(name string) duckdb.TypeInfo {
	if t, ok := plainTypes[name]; ok {
		if info, err := duckdb.NewTypeInfo(t); err == nil {
			return info
		}
	}
	return nil
}

// childType returns the element type of a list or array, or the type of the named field of a struct or union.
func childType(kind duckdb.TypeInfo, name string) duckdb.TypeInfo {
	if kind == nil {
		return nil
	}

	switch d := kind.Details().(type) {
	case *duckdb.ListDetails:
		return d.Child
	case *duckdb.ArrayDetails:
		return d.Child
	case *duckdb.StructDetails:
		for _, e := range d.Entries {
			if e.Name() == name {
				return e.Info()
			}
		}
	case *duckdb.UnionDetails:
		for _, m := range d.Members {
			if m.Name == name {
				return m.Type
			}
		}
	}

	return nil
}

// jsonFloat returns x, or a string for NaN and the infinities, which JSON cannot write as numbers.
func jsonFloat(x float64) any {
	switch {
	case math.IsNaN(x):
		return "NaN"
	case math.IsInf(x, 1):
		return "Infinity"
	case math.IsInf(x, -1):
		return "-Infinity"
	}
	return x
}

// jsonMap returns a map as an object if its keys are strings, else as a list of key-value pairs.
func jsonMap(m duckdb.OrderedMap, kind duckdb.TypeInfo) any {
	var keyType, valueType duckdb.TypeInfo
	if kind != nil {
		if d, ok := kind.Details().(*duckdb.MapDetails); ok {
			keyType = d.Key
			valueType = d.Value
		}
	}

	// Build both forms. The object is complete only if every key is a string.
	keys := m.Keys()
	values := m.Values()
	object := make(map[string]any, len(keys))
	var list []any
	for i, key := range keys {
		value := jsonValue(values[i], valueType)
		if text, ok := key.(string); ok {
			object[text] = value
		}
		list = append(list, map[string]any{"key": jsonValue(key, keyType), "value": value})
	}

	if len(object) < len(keys) {
		return list
	}
	return object
}

// iso8601 formats an interval as P1M2DT3.5S. Months and days have no fixed length, so they stay separate.
func iso8601(x duckdb.Interval) string {
	var b strings.Builder
	b.WriteByte('P')
	if x.Months != 0 {
		fmt.Fprintf(&b, "%dM", x.Months)
	}
	if x.Days != 0 {
		fmt.Fprintf(&b, "%dD", x.Days)
	}
	if x.Micros != 0 || b.Len() == 1 { // a zero interval needs one component: PT0S
		seconds := new(big.Rat).SetFrac64(x.Micros, 1_000_000).FloatString(6)
		fmt.Fprintf(&b, "T%sS", strings.TrimSuffix(strings.TrimRight(seconds, "0"), "."))
	}
	return b.String()
}
