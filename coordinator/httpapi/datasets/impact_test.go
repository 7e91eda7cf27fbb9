package datasets

import (
	"context"
	"fmt"
	"testing"

	"hone/api"
	"hone/coordinator/httpapi/route"
	"hone/coordinator/state"
	"hone/loop"
)

// halves answers each turn of a count with what a hundred groups add to it.
type halves struct {
	route.Queries
	asked []string
}

func (h *halves) Query(_ context.Context, query string, _ uint64) (api.Table, error) {
	h.asked = append(h.asked, query)
	row := []any{0, 1, 100, 200, 30, 100, 200, 10} // everything, drawn as deployment is, then the sums of both sides
	for range 10 {
		row = append(row, 5) // products
	}
	return api.Table{Rows: [][]any{append(row, 200, 30, 200, 10)}}, nil
}

// Examples beyond what one query can count are counted in several, each of which takes other groups.
func TestImpactOfManyExamples(t *testing.T) {
	for _, rows := range []uint64{1000, 3 * impactRows} {
		x := &modelComparison{space: &loop.Space{}}
		for side := range x.models {
			x.models[side] = []trained{{line: "detector", ModelVersion: state.ModelVersion{Version: fmt.Sprint(side), Rows: rows}}}
		}
		partitions := 1 + int(rows/impactRows)
		queries := &halves{}
		all, err := x.count(t.Context(), queries, "space", true)
		if err != nil {
			t.Fatal(err)
		}
		different := map[string]bool{}
		for _, query := range queries.asked {
			different[query] = true
		}
		if len(different) != partitions || len(queries.asked) != partitions {
			t.Errorf("%d rows took %d queries, %d of them different; want %d", rows, len(queries.asked), len(different), partitions)
		}
		if d := all[0].target; d.Groups[0] != float64(100*partitions) || d.K[0] != float64(30*partitions) || d.Runs[1][0].K != float64(10*partitions) || d.Products[3][0] != float64(5*partitions) {
			t.Errorf("%d rows: counted %+v", rows, d)
		}
	}
}
