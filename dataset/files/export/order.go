package export

import (
	"math/bits"
	"math/rand/v2"

	"hone/internal/lists"
)

// Sample orders of an export.
const (
	// OrderShuffled is a seeded shuffle, so that any shard, or part of one, is representative of the dataset.
	OrderShuffled = "shuffled"
	// OrderManifest is manifest order: by round, component and index.
	OrderManifest = "made"
)

// Readers is the number of parallel readers among which the shards divide evenly at the default shard size.
const Readers = 8

// maxShardSamples caps the default number of samples per shard.
const maxShardSamples = 10_000

// shardSamples returns the default shard size for n samples. It aims at the smallest number of shards that is a
// multiple of Readers.
func shardSamples(n int64) int {
	shardsPerReader := max(1, (n+Readers*maxShardSamples-1)/(Readers*maxShardSamples))
	return int(max(1, (n+Readers*shardsPerReader-1)/(Readers*shardsPerReader)))
}

// shuffled returns a permutation of n row numbers that depends on the seed, but not on the machine or the Go version.
// The rows in first, which must be in ascending order, come before all others.
func shuffled(n int64, seed uint64, first []int64) []int64 {
	order := lists.Tabulate(int(n), func(i int) int64 { return int64(i) })
	for i, number := range first {
		order[i], order[number] = order[number], order[i]
	}

	random := rand.NewPCG(seed, 0)
	rest := order[len(first):]
	for i := len(rest) - 1; i > 0; i-- { // Fisher-Yates
		// The high half of the product is a random integer from 0 to i.
		j, _ := bits.Mul64(random.Uint64(), uint64(i)+1)
		rest[i], rest[j] = rest[j], rest[i]
	}
	return order
}
