package ingest

import "github.com/apache/arrow-go/v18/arrow/memory"

// limitedAllocator caps Arrow's allocations for one post. It panics at the limit, or when the server cannot grant the
// memory; the decoder recovers and reads the cause from err.
type limitedAllocator struct {
	// budget is the remaining budget for cumulative allocations. Freeing does not restore it.
	budget int64
	// charge charges the post for more memory; nil charges nothing.
	charge func(bytes int64) error
	// allocated is the number of bytes currently allocated, and peak its maximum so far.
	allocated, peak int64
	err             error
}

// account records an allocation of n bytes, and charges the post for any increase of the peak.
func (a *limitedAllocator) account(n int) {
	a.budget -= int64(n)
	if n < 0 || a.budget < 0 {
		a.err = errTooLarge
		panic(a.err)
	}

	a.allocated += int64(n)
	if a.allocated <= a.peak {
		return
	}

	if a.charge != nil {
		a.err = a.charge(a.allocated - a.peak)
		if a.err != nil {
			panic(a.err)
		}
	}
	a.peak = a.allocated
}

// Allocate implements memory.Allocator.
func (a *limitedAllocator) Allocate(size int) []byte {
	a.account(size)
	return memory.DefaultAllocator.Allocate(size)
}

// Reallocate implements memory.Allocator.
func (a *limitedAllocator) Reallocate(size int, b []byte) []byte {
	a.allocated -= int64(len(b))
	a.account(size)
	return memory.DefaultAllocator.Reallocate(size, b)
}

// Free implements memory.Allocator.
func (a *limitedAllocator) Free(b []byte) {
	a.allocated -= int64(len(b))
	memory.DefaultAllocator.Free(b)
}
