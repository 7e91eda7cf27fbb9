package gate

import "golang.org/x/sync/semaphore"

// This file divides Options.Memory:
//
//	1/2   decoded images of the samples that are being judged
//	1/8   decoded images that samples keep while they wait for a slotted gate
//	1/5   the bytes of samples, from when they are read until they are rejected or their pack is durable
//	1/8   the same for the campaigns with a slotted gate, for each such gate
//	1/20  the bytes of samples that get a second opinion, which must not queue behind deliveries
//
// Slotted gates have separate budgets, so that a slow gate program never blocks the gates of other campaigns. Small
// files can decode to large images, and an out-of-memory crash would repeat on each new leader.

// defaultMemory is the default of Options.Memory.
const defaultMemory = 2 << 30

// The divisors of Options.Memory. A pack takes at most half of the budget of a slotted gate, and a chunk an eighth.
const (
	imageDivisor   = 2
	parkedDivisor  = 8
	sampleDivisor  = 5
	recheckDivisor = 20
	slottedDivisor = 8
	packDivisor    = 16
	chunkDivisor   = 64
)

// memoryBudget is a semaphore of bytes.
type memoryBudget struct {
	*semaphore.Weighted
	size int64
}

func newMemoryBudget(size int64) *memoryBudget {
	return &memoryBudget{Weighted: semaphore.NewWeighted(size), size: size}
}

// cost returns what to acquire for a number of bytes. Something larger than the budget takes all of it.
func (b *memoryBudget) cost(bytes int64) int64 { return min(bytes, b.size) }

// heldSample is the bytes of a sample, for which their cost has been acquired from a budget.
type heldSample struct {
	bytes  []byte
	budget *memoryBudget
}

func (h heldSample) release() { h.budget.Release(h.budget.cost(int64(len(h.bytes)))) }
