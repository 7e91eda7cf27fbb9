package baseline

import (
	"fmt"
	"testing"

	"hone/internal/lists"
)

// rowsOf returns a sample for each letter, which is its class.
func rowsOf(classes string) []row {
	return lists.Tabulate(len(classes), func(i int) row { return row{position: uint64(i), class: classes[i : i+1]} })
}

func TestReplacingKeepsTheSizeAndTheQuotas(t *testing.T) {
	for name, c := range map[string]struct {
		before  string
		byClass bool
		want    string
	}{
		"the first of each class":       {"aaabbb", true, "[[2 3] [5 8]] [[0 2] [3 5]]"},
		"a class that runs out":         {"aaab", true, "[[2 3] [4 8]] [[0 2] [3 4]]"},
		"no class in common":            {"xyz", true, "[[0 8]] []"},
		"any samples without quotas":    {"xyzxyz", false, "[[4 8]] [[0 4]]"},
		"fewer than those that explore": {"x", false, "[[1 8]] [[0 1]]"},
	} {
		kept, taken := replace(rowsOf("aaabbbab"), rowsOf(c.before), 4, c.byClass)
		if got := fmt.Sprint(rangesOf(kept), rangesOf(taken)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestLargeBlocksExploreForLonger(t *testing.T) {
	for block, want := range map[int]int{1: 100, 3: 120, 10: 150} {
		rows := lists.Tabulate(200, func(i int) row { return row{scenarios: 1 + i/block} })
		if got := countExploring(rows, 40); got != want {
			t.Errorf("blocks of %d: %d samples explore, want %d", block, got, want)
		}
	}
}
