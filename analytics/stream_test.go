package analytics

import (
	"bytes"
	"database/sql"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet/file"

	"hone/api"
	"hone/loop"
	"hone/tests/long"
)

func TestCSVHeadersAreNoFormulas(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)

	var out bytes.Buffer
	err := v.Stream(t.Context(), `SELECT 1 AS "@SUM(A1)", 2 AS "-3", 4 AS "+a()", '-10dB' AS "'=b"`, 0, api.CSV, &out)
	if want := "'@SUM(A1),-3,'+a(),''=b\n1,2,4,-10dB\n"; err != nil || out.String() != want {
		t.Errorf("%q, %v; want %q", &out, err, want)
	}
}

func TestABareNullIsAnEmptyCSVField(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)

	var out bytes.Buffer
	err := v.Stream(t.Context(), "SELECT NULL AS a, [NULL] AS b", 0, api.CSV, &out)
	if want := "a,b\n,[null]\n"; err != nil || out.String() != want {
		t.Errorf("%q, %v; want %q", &out, err, want)
	}
}

// A stream has all rows, of which an answer has but so many, in an order that the query gives them.
func TestStreamsHaveAllRows(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)
	const query = "SELECT i, 'a,' || i AS i, CASE WHEN i = 1 THEN '=1+1' END AS text, [i, 2] AS list FROM range(25000) r(i) ORDER BY r.i DESC"
	ask := func(format string) string {
		var out bytes.Buffer
		if err := v.Stream(t.Context(), query, 0, format, &out); err != nil {
			t.Fatalf("%s: %v", format, err)
		}
		return out.String()
	}
	lines, err := csv.NewReader(strings.NewReader(ask(api.CSV))).ReadAll()
	if err != nil || len(lines) != 25_001 || strings.Join(lines[0], "|") != "i|i_1|text|list" ||
		strings.Join(lines[1], "|") != "24999|a,24999||[24999,2]" || strings.Join(lines[24_999], "|") != "1|a,1|'=1+1|[1,2]" {
		t.Errorf("%d lines, %v: %q ... %q", len(lines), err, lines[:min(2, len(lines))], lines[max(0, len(lines)-2):])
	}

	objects := strings.Split(strings.TrimSuffix(ask(api.NDJSON), "\n"), "\n")
	if len(objects) != 25_000 || objects[24_998] != `{"i":1,"i_1":"a,1","text":"=1+1","list":[1,2]}` {
		t.Errorf("%d objects, the last %s", len(objects), objects[len(objects)-1])
	}
	batches, err := ipc.NewReader(strings.NewReader(ask(api.Arrow)))
	if err != nil {
		t.Fatal(err)
	}
	defer batches.Release()

	rows := int64(0)
	for batches.Next() {
		rows += batches.RecordBatch().NumRows()
	}
	if batches.Err() != nil || rows != 25_000 || batches.Schema().Field(0).Type.Name() != "int64" {
		t.Errorf("%d rows, %v, %v", rows, batches.Err(), batches.Schema())
	}
}

// A file of Parquet has what its format can say, and the rest as text.
func TestStreamOfParquet(t *testing.T) {
	long.Large(t)
	if testing.Short() {
		t.Skip("under the race detector, shadow memory exceeds the query process's limit on address space")
	}

	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)
	path := filepath.Join(t.TempDir(), "rows.parquet")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}

	err = v.Stream(t.Context(), `SELECT i, ['x', NULL] AS list, {'a': i} AS struct, MAP {'k': i} AS map, (i % 2 = 0)::VARCHAR::ENUM('true', 'false') AS even,
		INTERVAL 3 DAY AS long, union_value(n := i) AS either, now() AS seen, NULL AS nothing, sum(i) OVER () AS s FROM range(200000) r(i)`, 0, api.Parquet, f)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}

	db, err := sql.Open("duckdb", "")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	var got string
	err = db.QueryRowContext(t.Context(), `SELECT concat_ws(' ', count(*), sum(i), max(list)::VARCHAR, max(struct.a), max(map['k']), count(*) FILTER (WHERE even = 'true'),
		max(long), max(either), max(s), typeof(any_value(seen))) FROM '`+path+`'`).Scan(&got)
	if want := "200000 19999900000 [x, NULL] 199999 199999 100000 3 days 99999 19999900000 TIMESTAMP WITH TIME ZONE"; err != nil || got != want {
		t.Errorf("%v\ngot  %s\nwant %s", err, got, want)
	}
}

// An error that is known in advance is reported before any output.
func TestStreamsSayWhatIsWrong(t *testing.T) {
	long.Large(t)
	t.Parallel()
	w := newWorld(t)

	v := w.run(t.TempDir()).latest(w)
	for _, format := range []string{api.Arrow, api.CSV, api.NDJSON, api.Parquet} {
		for _, query := range []string{"selec 1", "select * from nowhere", "copy (select 1) to 'x'", "select 1; select 2", "with x as (select 1) insert into y select 1"} {
			var out bytes.Buffer
			err := v.Stream(t.Context(), query, 0, format, &out)
			if _, refused := errors.AsType[*loop.Error](err); !refused || out.Len() > 0 {
				t.Errorf("%s, %s: %v after %d bytes", format, query, err, out.Len())
			}
		}

		if err := v.Stream(t.Context(), "select * from range(10000000)", 0, format, full{}); !errors.Is(err, errFull) {
			t.Errorf("%s: to somebody who reads nothing: %v", format, err)
		}
	}
}

func TestAStreamThatFailsLateSaysWhyAndHasNoEnd(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)

	const query = "SELECT if(i < 400000, md5(i::VARCHAR), error('row ' || i || repeat('!', 100000))) FROM range(400001) r(i)"
	ends := map[string]string{api.Arrow: "\xff\xff\xff\xff\x00\x00\x00\x00", api.Parquet: "PAR1"}
	for _, format := range []string{api.Arrow, api.CSV, api.NDJSON, api.Parquet} {
		var out bytes.Buffer
		err := v.Stream(t.Context(), query, 0, format, &out)
		if refusal, ok := errors.AsType[*loop.Error](err); !ok || !strings.Contains(refusal.Problem, "row 400000") {
			t.Errorf("%s: %.200v", format, err)
		}
		if end := ends[format]; out.Len() == 0 || (end != "" && strings.HasSuffix(out.String(), end)) {
			t.Errorf("%s: %d bytes, which should be rows without the format's end", format, out.Len())
		}
	}
}

// Wide rows make a row group of Parquet large long before it has many rows.
func TestAWideParquetExportFitsInLittleMemory(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir(), func(o *Options) { o.Queries.Memory = 50 << 20 }).latest(w)

	const query = "SELECT concat(i, repeat('x', 3000)) AS text FROM range(140000) r(i)"
	var out bytes.Buffer
	if err := v.Stream(t.Context(), query, 0, api.Parquet, &out); err != nil {
		t.Fatal(err)
	}
	f, err := file.NewParquetReader(bytes.NewReader(out.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	if size := f.MetaData().RowGroup(0).TotalByteSize(); f.NumRows() != 140000 || size > 2*rowGroupBytes {
		t.Errorf("%d rows, and %d bytes in the first row group", f.NumRows(), size)
	}
}

var errFull = errors.New("full")

// full takes nothing.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, errFull }

// Drivers of databases show a level within a list as its number, so they get texts.
func TestLevelsWithinLists(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)
	columns, _, err := v.Schemas(t.Context(), []string{"SELECT [e] AS l, [[e]] AS ll, {'a': e} AS s, map {e: 1} AS m, [1] AS n FROM (SELECT 'x'::ENUM('x', 'y') AS e)"}, 0)
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, f := range columns[0].Fields() {
		got = append(got, f.Type.String())
	}
	if want := "list<l: utf8, nullable>|list<l: list<l: utf8, nullable>, nullable>|utf8|utf8|list<l: int32, nullable>"; strings.Join(got, "|") != want {
		t.Errorf("%s\nnot %s", strings.Join(got, "|"), want)
	}
}

// Polars breaks down at a column of intervals, such as the difference of two moments.
func TestIntervalsAreTexts(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)
	var out bytes.Buffer
	if err := v.Stream(t.Context(), "SELECT TIMESTAMP '2026-01-02 03:00:00' - TIMESTAMP '2026-01-01' AS took", 0, api.Arrow, &out); err != nil {
		t.Fatal(err)
	}

	r, err := ipc.NewReader(&out)
	if err != nil || !r.Next() {
		t.Fatal(err)
	}
	defer r.Release()

	if got := r.RecordBatch().Column(0).ValueStr(0); got != "1 day 03:00:00" {
		t.Error(got)
	}
}

// A query of which values are left open is asked with them.
func TestParameters(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := newWorld(t)
	v := w.run(t.TempDir()).latest(w)
	const query = "SELECT i, ?::VARCHAR AS name FROM range(5) r(i) WHERE i >= ? AND ? = 0.5"
	untyped := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.Null, Nullable: true}}, nil)
	columns, parameters, err := v.Schemas(t.Context(), []string{query, "FROM main.spaces", "SHOW TABLES"}, 0)
	if err != nil || len(columns) != 3 || len(parameters) != 3 {
		t.Fatalf("%d, %d, %v", len(columns), len(parameters), err)
	}
	if got := fmt.Sprint(columns[0].Field(0).Type, columns[0].Field(1).Type, parameters[0].Field(0).Type, parameters[0].Field(1).Type, parameters[0].Field(2).Type); got != "int64 utf8 utf8 int64 decimal(2, 1)" {
		t.Error(got)
	}

	if !columns[1].HasField("document") || parameters[1].NumFields() != 0 {
		t.Errorf("%v, %v", columns[1], parameters[1])
	}

	values := func(row string) []byte {
		r, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.BinaryTypes.String, Nullable: true}, {Name: "b", Type: arrow.PrimitiveTypes.Int32}, {Name: "c", Type: arrow.PrimitiveTypes.Float64}}, nil), strings.NewReader(row))
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		to := ipc.NewWriter(&out, ipc.WithSchema(r.Schema()))
		if err := errors.Join(to.Write(r), to.Close()); err != nil {
			t.Fatal(err)
		}
		return out.Bytes()
	}

	var nothing, answer bytes.Buffer
	row, to := array.NewRecordBatch(untyped, []arrow.Array{array.NewNull(1)}, 1), ipc.NewWriter(&nothing, ipc.WithSchema(untyped))
	if err := errors.Join(to.Write(row), to.Close(), v.Records(t.Context(), "SELECT 1 WHERE ? IS NULL", nothing.Bytes(), 0, &answer)); err != nil {
		t.Errorf("NULL of no type: %v", err)
	} else if r, err := ipc.NewReader(&answer); err != nil || !r.Next() || r.RecordBatch().NumRows() != 1 {
		t.Errorf("NULL of no type: no row, %v", err)
	}

	if columns, _, err := v.Schemas(t.Context(), []string{"SELECT ?"}, 0); err != nil || columns[0].Field(0).Type.ID() != arrow.STRING {
		t.Errorf("a column that is a parameter: %v, %v", columns, err)
	}

	for _, c := range []struct {
		parameters []byte
		rows       int64
		problem    string
	}{
		{values(`[{"a": "x", "b": 2, "c": 0.5}]`), 3, ""},
		{values(`[{"a": null, "b": 4, "c": 0.5}]`), 1, ""},
		{values(`[{"a": "x", "b": 2, "c": 0.5}, {"a": "y", "b": 1, "c": 0.5}]`), 0, "more than one row"},
		{values(`[]`), 0, "none was sent"},
		{nil, 0, "none was sent"},
		{[]byte("x"), 0, "not an Arrow stream"},
	} {
		var out bytes.Buffer
		err := v.Records(t.Context(), query, c.parameters, 0, &out)
		if c.problem != "" {
			if _, refused := errors.AsType[*loop.Error](err); !refused || !strings.Contains(err.Error(), c.problem) {
				t.Errorf("%v, not %s", err, c.problem)
			}
			continue
		}

		r, failed := ipc.NewReader(&out)
		if err := errors.Join(err, failed); err != nil {
			t.Error(err)
			continue
		}
		if !r.Next() || r.RecordBatch().NumRows() != c.rows {
			t.Errorf("%v", r.RecordBatch())
		}
		r.Release()
	}
}
