package api

import (
	"context"
	"errors"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

func sqlSpace() *loop.Space {
	return &loop.Space{Name: "s", Factors: []loop.Factor{
		{Name: "light", Levels: []loop.Level{{Name: "low"}, {Name: "it's day"}}},
		{Name: "angle", Kind: space.Numeric, Levels: []loop.Level{{Name: "0..10", High: 10}, {Name: "10..20", Low: 10, High: 20}}},
	}}
}

// Names and texts of users stay what they are, whatever quotes are in them.
func TestSliceInSQL(t *testing.T) {
	s := sqlSpace()
	slice := loop.Slice{{Factor: 0, Level: 1}, {Factor: 1, Level: 0, Run: 1}}
	if got, want := InSlice(s, slice), `true AND "light" IN ('it''s day') AND "angle__level" IN ('0..10', '10..20')`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := StandsFor(s, slice, "class"), `list_has_all(['class', 'light', 'angle'], map_keys(_fixed)) AND coalesce(list_has_all(_fixed['angle'], list_value('0..10', '10..20')), true)`; got != want {
		t.Errorf("%s, want %s", got, want)
	}

	half := .5
	for want, m := range map[string]space.Metric{"false": {Name: "a"}, "x < '0.5'::DOUBLE": {Better: space.Higher, Fail: &half}, "x > '0.5'::DOUBLE": {Better: space.Lower, Fail: &half}} {
		if got := Fails(&m, "x"); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// The tables of a space are where the server says, not where its name does: of "parts" and
// "Parts", which SQL does not tell apart, one has another schema.
func TestSchema(t *testing.T) {
	resp := Table{Rows: [][]any{{"Parts_2"}}}
	ask := func(_ context.Context, query string, _ uint64) (Table, error) {
		if strings.Join(strings.Fields(query), " ") != `SELECT min(schema) FROM main.spaces WHERE space = 'Parts'` {
			t.Errorf("asked %s", query)
		}
		return resp, nil
	}
	if got, err := Schema(t.Context(), ask, "Parts", 7); got != "Parts_2" || err != nil {
		t.Errorf("%s, %v", got, err)
	}

	resp = Table{Rows: [][]any{{nil}}}
	if _, err := Schema(t.Context(), ask, "Parts", 7); !errors.Is(err, loop.ErrNotFound) {
		t.Errorf("of a space that is not there yet: %v", err)
	}
}
