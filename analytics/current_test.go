//go:build duckdb_arrow && cgo

package analytics

import (
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/space"
)

// Otherwise, reading one version or day would sort all results of the space.
func TestFiltersOnCurrentOutcomesPrecedeItsWindow(t *testing.T) {
	w := newWorld(t)
	s := shapes()
	s.Factors[0].Name = "captured_at" // the hidden column must exist all the same
	w.addSpace(s)
	for i, name := range []string{"a", "b", "c", "d"} {
		row := loop.Outcome{Example: "e", Scenario: []loop.Code{0, 0, 0, space.Absent}, CapturedAt: int64(i+1) * 86_400e6}
		w.addPart(loop.OutcomeParts, s.Name, w.outcomes(s, loop.Post{ModelLine: name, Version: name}, row))
	}
	v := w.run(t.TempDir()).latest(w)

	for _, filter := range []string{
		"model_line = 'b'", "model_version = 'b'", "model_version IN ('a', 'c')", "_captured_at >= '1970-01-03'",
	} {
		plan := strings.Join(v.table("EXPLAIN (FORMAT json) SELECT correct FROM shapes.current_outcomes WHERE "+filter), "")
		_, scanFilters, _ := strings.Cut(plan, `"Filters":`)
		scanFilters, _, _ = strings.Cut(scanFilters, "}")
		if !strings.Contains(scanFilters, strings.Fields(filter)[0]) {
			t.Errorf("the scan does not apply %s:\n%s", filter, plan)
		}
	}
}
