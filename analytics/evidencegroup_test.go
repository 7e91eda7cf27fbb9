package analytics

import (
	"math/rand/v2"
	"testing"

	"hone/internal/lists"
)

func TestHashes(t *testing.T) {
	rng, each := rand.New(rand.NewPCG(1, 1)), lists.ParallelFor(3)
	for _, n := range []int{0, 1, 2, 3, 1000, 200_000} {
		hashes := []uint64{0, 1<<64 - 1, 1}[:min(n, 3)]
		for len(hashes) < n {
			hashes = append(hashes, rng.Uint64()|2)
		}

		if partitionHashes(hashes, each).hasDuplicate(each) {
			t.Errorf("%d different hashes: one is there twice", n)
		}

		for range min(n, 20) {
			if again := append(hashes[:n:n], hashes[rng.IntN(n)]); !partitionHashes(again, each).hasDuplicate(each) {
				t.Errorf("%d hashes: the one that is there twice was not found", n+1)
			}
		}

		known := rng.Perm(n)[:n/2]
		list, want := make([]uint64, len(known)), make([]uint32, n)
		for i, at := range known {
			list[i], want[at] = hashes[at], uint32(i+1)
		}

		for i, number := range partitionHashes(hashes, each).numbers(list, each) {
			if number != want[i] {
				t.Fatalf("%d hashes: number %d has %d, want %d", n, i, number, want[i])
			}
		}
	}
}

// The group hashes in a view would be meaningless to a release whose DuckDB hashes differently.
func TestGroupHashStays(t *testing.T) {
	w := newWorld(t)
	var hash uint64
	if err := w.db.QueryRowContext(t.Context(), "SELECT hash('clip')").Scan(&hash); err != nil {
		t.Fatal(err)
	}
	if hash != 9941951474903521935 {
		t.Errorf("DuckDB's hash of a text is %d now: raise edition, so that views are built again, and change this test", hash)
	}
}
