package baseline

import (
	"fmt"
	"testing"

	"hone/api"
	"hone/internal/lists"
)

func TestAProductionKeepsTheBaselinesShareOfEachClass(t *testing.T) {
	rows := lists.Tabulate(5, func(i int) (row api.Row) {
		row.Key = fmt.Sprint(i)
		row.Scenario = map[string]any{"kind": "aabab"[i : i+1], "pitch": nil}
		return row
	})
	recipe := Recipe{generated: 4, byClass: map[string]int{"[a]": 1, "[b]": 3}}

	taken, repeats, err := choose(rows, recipe.due(8))

	keys := lists.Map(repeats, func(row *api.Row) string { return row.Key })
	if got := fmt.Sprint(taken, keys, err); got != "[0 1 2 4] [2 4 2 4] <nil>" {
		t.Errorf("got %s", got)
	}
}
