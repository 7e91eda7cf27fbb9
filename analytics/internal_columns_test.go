package analytics

import (
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/long"
)

func TestAResultHasOnlyTheInternalColumnsThatItsQueryNames(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	w := firstParts(t)
	v := w.run(t.TempDir()).latest(w)

	for query, want := range map[string][]string{
		"SELECT * FROM parts.outcomes": nil,
		"FROM parts.judged":            nil,
		"FROM parts.gaps":              nil,
		"FROM parts.outcomes a JOIN parts.outcomes b USING (example)":         nil,
		"SELECT * FROM parts.samples WHERE _row = 0":                          {"_row"},
		"SELECT 1 AS n, unnest(from_json('{}', '{\"\\u005fown\": \"INT\"}'))": {"_own"},
	} {
		result, err := v.Query(t.Context(), query, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		columns := lists.Map(result.Columns, func(c Column) string { return c.Name })
		equalLines(t, query, lists.Filter(columns, isInternal), want)
		if len(result.Rows) == 0 || len(result.Rows[0]) != len(columns) {
			t.Errorf("%s: the rows do not have the %d columns", query, len(columns))
		}

		var exported strings.Builder
		if err := v.Stream(t.Context(), query, 0, api.CSV, &exported); err != nil {
			t.Fatal(err)
		}
		header, _, _ := strings.Cut(exported.String(), "\n")
		equalLines(t, "the export of "+query, strings.Split(header, ","), columns)
	}
}
