package analytics

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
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

func TestListingRepeatsChangesNoCurrentOutcome(t *testing.T) {
	long.Large(t)
	w := newWorld(t)
	s := shapes()
	w.addSpace(s)
	v := w.run(t.TempDir())

	const day = 86_400e6
	post := func(kind loop.PartKind, version string, capturedAt int64, examples ...string) uint64 {
		rows := lists.Map(examples, func(name string) loop.Outcome {
			return loop.Outcome{Example: name, Scenario: []loop.Code{0, 0, 0, space.Absent}, CapturedAt: capturedAt}
		})
		return w.addPart(kind, s.Name, w.outcomes(s, loop.Post{ModelLine: "net", Version: version}, rows...))
	}
	query := func(text string) []string {
		result, err := v.Query(t.Context(), text, uint64(len(w.changes)), 0)
		if err != nil {
			t.Fatal(err)
		}
		return lists.Map(result.Rows, func(row []any) string { return fmt.Sprint(row) })
	}
	check := func(current, repeats int) {
		t.Helper()

		// A query that selects versions leaves the list out of date.
		const all = "SELECT * FROM shapes.current_outcomes "
		sorted := query(all + "WHERE model_version <> '' ORDER BY ALL")
		if got := query(all + "ORDER BY ALL"); !slices.Equal(got, sorted) || len(got) != current {
			t.Errorf("the current outcomes are\n%q, want %d:\n%q", got, current, sorted)
		}
		listed := query("FROM _repeats SEMI JOIN shapes.outcomes ON reference = _reference AND position = _row")
		if len(listed) != repeats {
			t.Errorf("the list has %q, want %d rows", listed, repeats)
		}
	}

	first := post(loop.OutcomeParts, "1", day, "a", "b", "c")
	second := post(loop.OutcomeParts, "1", 2*day, "a", "b")
	check(5, 0)
	third := post(loop.OutcomeParts, "1", day, "a", "d")
	check(6, 2)
	w.compact(first, second, third)
	check(6, 2)
	post(loop.OutcomeParts, "2", 0, "a", "a", "b")
	check(8, 4)
	post(loop.CorrectionParts, "1", 2*day, "b")
	check(8, 5)
}
