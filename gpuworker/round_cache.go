package gpuworker

// roundKey names a round.
type roundKey struct {
	campaign string
	round    int
}

// maxCachedRounds is how many definitions both ends of a connection remember.
const maxCachedRounds = 64

// roundCache is a FIFO cache of the last maxCachedRounds rounds. Hub and agent insert the same rounds in the same
// order, so they evict the same ones without coordination.
type roundCache[T any] struct {
	order  []roundKey
	values map[roundKey]T
}

func (r *roundCache[T]) get(k roundKey) (T, bool) {
	v, ok := r.values[k]
	return v, ok
}

func (r *roundCache[T]) put(k roundKey, v T) {
	if r.values == nil {
		r.values = make(map[roundKey]T)
	}

	if _, ok := r.values[k]; !ok {
		if len(r.order) == maxCachedRounds {
			delete(r.values, r.order[0])
			r.order = append(r.order[:0], r.order[1:]...)
		}
		r.order = append(r.order, k)
	}
	r.values[k] = v
}
