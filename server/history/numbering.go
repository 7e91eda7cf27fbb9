package history

import "iter"

// number returns the number of a key. A new key gets the next one.
func number[K comparable](numbers map[K]int32, key K) (n int32, isNew bool) {
	n, exists := numbers[key]
	if !exists {
		n = int32(len(numbers))
		numbers[key] = n
	}
	return n, !exists
}

// mix combines two hashes. The result depends on their order.
func mix(a, b uint64) uint64 {
	h := (a*0x9e3779b97f4a7c15 + b) * 0xbf58476d1ce4e5b9
	return h ^ h>>29
}

// scratch maps small numbers to values. Emptying it costs only as much as filling it did.
type scratch[T any] struct {
	// positions has 1 plus the position of each number in keys and values, or 0.
	positions []int32
	keys      []int32
	values    []T
}

// at returns a number's value, which is zero at first. The pointer is valid until the next call.
func (s *scratch[T]) at(n int32) *T {
	if missing := int(n) + 1 - len(s.positions); missing > 0 {
		s.positions = append(s.positions, make([]int32, missing)...)
	}
	if s.positions[n] == 0 {
		var zero T
		s.keys = append(s.keys, n)
		s.values = append(s.values, zero)
		s.positions[n] = int32(len(s.keys))
	}
	return &s.values[s.positions[n]-1]
}

// get returns a number's value, or zero.
func (s *scratch[T]) get(n int32) (value T) {
	if int(n) < len(s.positions) && s.positions[n] > 0 {
		return s.values[s.positions[n]-1]
	}
	return value
}

func (s *scratch[T]) clear() {
	for _, n := range s.keys {
		s.positions[n] = 0
	}
	s.keys = s.keys[:0]
	s.values = s.values[:0]
}

// drain yields the numbers and their values in the order of their first use, and removes them.
func (s *scratch[T]) drain() iter.Seq2[int32, T] {
	return func(yield func(int32, T) bool) {
		for i, n := range s.keys {
			if !yield(n, s.values[i]) {
				break
			}
		}
		s.clear()
	}
}
