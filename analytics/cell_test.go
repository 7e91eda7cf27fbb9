package analytics

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"hone/api"
)

// A streamed value equals the value in a JSON result, for every type.
func TestStreamedValues(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)
	values := []string{
		"true", "1::TINYINT", "-300::SMALLINT", "7", "1::BIGINT << 62", "255::UTINYINT", "65535::USMALLINT", "4294967295::UINTEGER", "18446744073709551615::UBIGINT",
		"170141183460469231731687303715884105727::HUGEINT", "sum(3::INTEGER)", "340282366920938463463374607431768211455::UHUGEINT",
		"0.1::FLOAT", "1e300", "'nan'::DOUBLE", "'-inf'::FLOAT", "12.340::DECIMAL(9,3)", "-5::DECIMAL(4,0)",
		"'ä,\"x\"'", "''", "'\\x00\\xff'::BLOB", "'101'::BIT", "'a'::ENUM('b', 'a')", "uuid '5f2b3c4d-0000-4000-8000-000000000001'",
		"DATE '1969-12-31'", "TIME '23:59:59.000001'", "TIMESTAMP '2026-01-02 03:04:05.6'", "TIMESTAMPTZ '2026-01-02 03:04:05+01'",
		"TIMESTAMP_S '2026-01-02 03:04:05'", "TIMESTAMP_MS '2026-01-02 03:04:05.006'", "TIMESTAMP_NS '2026-01-02 03:04:05.000000007'",
		"INTERVAL '14 months 3 days 1.5 seconds'", "[1, NULL, 3]", "[1, 2]::INTEGER[2]", "[]::INTEGER[]", "[[DATE '2026-01-02'], NULL]",
		"{'a': 1, 'b': {'c': TIMESTAMPTZ '2026-01-02 03:04:05+00'}}", "MAP {'x': 1.5, 'y': NULL}", "MAP {1: 'a'}", "MAP {}::MAP(VARCHAR, INTEGER)",
		"union_value(n := 1)", "'{\"a\": [1, 2.5]}'::JSON", "NULL", "NULL::DATE", "NULL::INTEGER[]",
	}

	var query strings.Builder
	for i, value := range values {
		fmt.Fprintf(&query, ", %s AS v%d", value, i)
	}

	text := "SELECT " + query.String()[2:]
	answer, err := v.Query(t.Context(), text, 0, 0)
	if err != nil {
		t.Fatal(err)
	}

	var line bytes.Buffer
	if err := v.Stream(t.Context(), text, 0, api.NDJSON, &line); err != nil {
		t.Fatal(err)
	}

	var row map[string]any
	d := json.NewDecoder(&line)
	d.UseNumber()
	if err := d.Decode(&row); err != nil {
		t.Fatal(err)
	}

	for i, value := range values {
		if said, streamed := answer.Rows[0][i], row[fmt.Sprintf("v%d", i)]; !reflect.DeepEqual(said, streamed) {
			t.Errorf("%s: an answer says %#v, a stream %#v", value, said, streamed)
		}
	}
}
