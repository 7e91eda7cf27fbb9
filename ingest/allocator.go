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
func (p *limitedAllocator) account(n int) {
	p.budget -= int64(n)
	if n < 0 || p.budget < 0 {
		p.err = errTooLarge
		panic(p.err)
	}

	p.allocated += int64(n)
	if p.allocated <= p.peak {
		return
	}

	if p.charge != nil {
		p.err = p.charge(p.allocated - p.peak)
		if p.err != nil {
			panic(p.err)
		}
	}
	p.peak = p.allocated
}

// Allocate implements memory.Allocator.
func (p *limitedAllocator) Allocate(size int) []byte {
	p.account(size)
	return memory.DefaultAllocator.Allocate(size)
}

// Reallocate implements memory.Allocator.
func (p *limitedAllocator) Reallocate(size int, b []byte) []byte {
	p.allocated -= int64(len(b))
	p.account(size)
	return memory.DefaultAllocator.Reallocate(size, b)
}

// Free implements memory.Allocator.
func (p *limitedAllocator) Free(b []byte) {
	p.allocated -= int64(len(b))
	memory.DefaultAllocator.Free(b)
}
