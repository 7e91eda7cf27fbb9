package state

import "iter"

// list is an append-only chunked list whose elements never move. Copying the struct takes a snapshot, and append never
// copies existing elements (C23).
type list[T any] struct {
	chunks []*[chunkLength]T
	n      int
}

const chunkLength = 1024

func (l *list[T]) len() int { return l.n }

// at returns a read-only pointer to element i.
func (l *list[T]) at(i int) *T { return &l.chunks[i/chunkLength][i%chunkLength] }

func (l *list[T]) append(x T) {
	if l.n%chunkLength == 0 {
		l.chunks = append(l.chunks, new([chunkLength]T))
	}
	l.chunks[l.n/chunkLength][l.n%chunkLength] = x
	l.n++
}

// slicesFrom iterates over the elements from position from on, in slices of at most one chunk.
func (l *list[T]) slicesFrom(from int) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for from < l.n {
			first := from % chunkLength
			chunk := l.chunks[from/chunkLength][first:min(chunkLength, first+l.n-from)]
			if !yield(chunk) {
				return
			}
			from += len(chunk)
		}
	}
}
