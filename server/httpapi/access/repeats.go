package access

import "sync"

// repeatCounter counts equal events, so that only the first is logged at once. It is safe for concurrent use.
type repeatCounter[K comparable] struct {
	mu     sync.Mutex
	counts map[K]uint64
}

// isFirst counts an event, and reports whether it is the first of its kind since the last flush.
func (r *repeatCounter[K]) isFirst(event K) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = map[K]uint64{}
	}
	r.counts[event]++
	return r.counts[event] == 1
}

// exceedsLimit reports whether an event would be the first of its kind, and there are limit kinds already.
func (r *repeatCounter[K]) exceedsLimit(event K, limit int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts[event] == 0 && len(r.counts) >= limit
}

// flush forgets all events, and calls write for those that were repeated, with the number of repeats.
func (r *repeatCounter[K]) flush(write func(K, uint64)) {
	r.mu.Lock()
	counts := r.counts
	r.counts = nil
	r.mu.Unlock()
	for event, count := range counts {
		if count > 1 {
			write(event, count-1)
		}
	}
}
