package export

import (
	"fmt"
	"slices"
	"testing"
)

// The seed decides the order, for good: an export that is gone on with by a later
// version has the samples where the first one put them.
func TestShuffled(t *testing.T) {
	if got := fmt.Sprint(shuffled(12, 3, nil)); got != "[0 10 2 7 11 8 5 4 6 1 9 3]" {
		t.Errorf("the order of seed 3 is another: %s", got)
	}
	if got := shuffled(12, 3, []int64{1, 2, 11}); !slices.Equal(got[:3], []int64{1, 2, 11}) {
		t.Errorf("the first rows are %v", got)
	}

	for n := range int64(40) {
		order := shuffled(n, 1, nil)
		slices.Sort(order)
		for i, number := range order {
			if number != int64(i) {
				t.Fatalf("of %d rows, %d is missing", n, i)
			}
		}
	}
}

// Eight readers get as many shards each, and none is larger than it need be.
func TestShardSamples(t *testing.T) {
	for n, want := range map[int64]int{0: 1, 1: 1, 8: 1, 9: 2, 1500: 188, 80_000: 10_000, 80_001: 5001, 1_000_000: 9616} {
		if got := shardSamples(n); got != want {
			t.Errorf("%d samples: %d per shard, want %d", n, got, want)
		}
	}
}
