package report

import (
	"context"
	"testing"

	"hone/api"
	"hone/loop"
)

// A generator's failures are verdicts whose gate is empty. The samples that passed have no gate at all.
func TestPassRatesIncludeTheGeneratorsFailures(t *testing.T) {
	result := api.Table{
		Columns: []string{"gate", "attempts", "reason"},
		Rows:    [][]any{{nil, 8, nil}, {"", 2, "the generator fails at index 3"}},
	}
	q := &querier{
		arm:    &arm{space: &loop.Space{}},
		runSQL: func(context.Context, string, uint64) (api.Table, error) { return result, nil },
	}

	rates, err := q.byGate(t.Context(), nil)
	if err != nil || len(rates) != 1 {
		t.Fatalf("got %+v, %v", rates, err)
	}
	if got := rates[0]; got.Attempts != 10 || got.Rejected != 2 || got.Reason != "the generator fails at index 3" {
		t.Errorf("got %+v", got)
	}
}
