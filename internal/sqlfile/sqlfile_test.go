package sqlfile_test

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"hone/internal/sqlfile"
)

func parse(text string) sqlfile.Queries {
	return sqlfile.MustParse(fstest.MapFS{"a.sql": {Data: []byte(text)}})
}

func TestTheQueryDecidesHowAnArgumentIsInserted(t *testing.T) {
	queries := parse(`-- A comment on the file.

-- name: first(schema, model, condition)
-- The outcomes of $model.
SELECT * FROM "$schema".outcomes
	-- Other placeholders are left alone.
WHERE model = $model AND {condition} AND n = $1 AND regexp_matches(s, 'a{2}$')

-- name: second
SELECT 2
`)

	// Arguments that contain quotes or placeholders stay text.
	got := queries.Text("first", `a"$model`, "it's {condition}\n-- x", "ok")
	want := `SELECT * FROM "a""$model".outcomes
WHERE model = 'it''s {condition}
-- x' AND ok AND n = $1 AND regexp_matches(s, 'a{2}$')`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := queries.Text("second"); got != "SELECT 2" {
		t.Errorf("got %q", got)
	}
}

func TestLiterals(t *testing.T) {
	type name string
	text := "a"
	for want, value := range map[string]any{
		"'o''clock'":     name("o'clock"),
		"'a'":            &text,
		"NULL":           (*string)(nil),
		"true":           true,
		"-3":             -3,
		"10":             uint64(10),
		"1000":           time.Microsecond,
		"'0.1'::DOUBLE":  0.1,
		"'+Inf'::DOUBLE": math.Inf(1),
		"['a', '''']":    []string{"a", "'"},
		"[]":             []int(nil),
	} {
		if got := sqlfile.Literal(value); got != want {
			t.Errorf("%#v is %s, not %s", value, got, want)
		}
	}
}

func TestDecodeMatchesColumnsByName(t *testing.T) {
	type Counts struct{ Rows int64 }
	type row struct {
		Counts
		ModelLine string
		Loss      *float64
		Versions  []string
	}

	got, err := sqlfile.Decode[row]([]string{"versions", "_loss", "rows", "model_line"}, [][]any{
		{[]any{"1", "2"}, 0.5, json.Number("9007199254740993"), "a"},
		{nil, nil, nil, nil},
	})
	want := []row{{Counts{9007199254740993}, "a", new(0.5), []string{"1", "2"}}, {}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}

	names, err := sqlfile.Decode[string]([]string{"name"}, [][]any{{"a"}, {"b"}})
	if err != nil || !reflect.DeepEqual(names, []string{"a", "b"}) {
		t.Errorf("a single column: got %q, %v", names, err)
	}
}

func TestDecodeReadsNaNAndInfinities(t *testing.T) {
	type row struct {
		Mean float64
		Loss *float64
		Name string
	}

	got, err := sqlfile.Decode[row]([]string{"mean", "loss", "name"}, [][]any{{"-Infinity", "NaN", "NaN"}})
	if err != nil || !math.IsInf(got[0].Mean, -1) || !math.IsNaN(*got[0].Loss) || got[0].Name != "NaN" {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := sqlfile.Decode[row]([]string{"loss"}, [][]any{{"high"}}); err == nil {
		t.Error("a word was read as a number")
	}
}

// BenchmarkDecode decodes a result at the server's default row limit.
func BenchmarkDecode(b *testing.B) {
	type row struct {
		Digest string
		Round  int
		Weight float64
	}
	rows := slices.Repeat([][]any{{strings.Repeat("a", 71), json.Number("12"), json.Number("0.123456789")}}, 10_000)

	for b.Loop() {
		if _, err := sqlfile.Decode[row]([]string{"digest", "round", "weight"}, rows); err != nil {
			b.Fatal(err)
		}
	}
}

func TestDecodeRejectsAColumnThatDoesNotFit(t *testing.T) {
	type row struct{ Rows int }
	for column, cell := range map[string]any{"other": 1, "rows": "many"} {
		_, err := sqlfile.Decode[row]([]string{column}, [][]any{{cell}})
		if err == nil || !strings.Contains(err.Error(), "column "+column) {
			t.Errorf("%s: got %v", column, err)
		}
	}
}

func TestDecodeRejectsSeveralColumnsForOneValue(t *testing.T) {
	if _, err := sqlfile.Decode[string]([]string{"a", "b"}, nil); err == nil {
		t.Error("two columns were accepted for a string")
	}
}
