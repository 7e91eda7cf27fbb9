package lists

import (
	"cmp"
	"maps"
	"slices"
)

// Map returns f of each element. The result is never nil.
func Map[T, U any](s []T, f func(T) U) []U {
	out := make([]U, len(s))
	for i := range s {
		out[i] = f(s[i])
	}
	return out
}

// Tabulate returns f(0) to f(n-1). The result is never nil.
func Tabulate[T any](n int, f func(int) T) []T {
	out := make([]T, n)
	for i := range out {
		out[i] = f(i)
	}
	return out
}

// Indices returns 0 to n-1.
func Indices(n int) []int { return Tabulate(n, func(i int) int { return i }) }

// Filter returns a new slice of the elements that keep accepts, or nil if there are none.
func Filter[T any](s []T, keep func(T) bool) (out []T) {
	for i := range s {
		if keep(s[i]) {
			out = append(out, s[i])
		}
	}
	return out
}

// Prefer returns the elements that match, or all of them if none does.
func Prefer[T any](s []T, match func(T) bool) []T {
	if matching := Filter(s, match); matching != nil {
		return matching
	}
	return s
}

// Find returns a pointer to the first element that matches, or nil.
func Find[T any](s []T, match func(*T) bool) *T {
	for i := range s {
		if match(&s[i]) {
			return &s[i]
		}
	}
	return nil
}

// First returns a copy of the first element that matches, or the zero value and false.
func First[T any](s []T, match func(T) bool) (first T, ok bool) {
	if i := slices.IndexFunc(s, match); i >= 0 {
		return s[i], true
	}
	return first, false
}

// Count returns the number of elements that match.
func Count[T any](s []T, match func(T) bool) (n int) {
	for i := range s {
		if match(s[i]) {
			n++
		}
	}
	return n
}

type number interface {
	~int | ~int32 | ~int64 | ~uint32 | ~uint64 | ~float32 | ~float64
}

// Sum returns the sum of the elements.
func Sum[N number](s []N) N { return SumOf(s, func(x N) N { return x }) }

// SumOf returns the sum of f of each element.
func SumOf[T any, N number](s []T, f func(T) N) (sum N) {
	for i := range s {
		sum += f(s[i])
	}
	return sum
}

// Set returns a map that is true for each element.
func Set[T comparable](s []T) map[T]bool {
	set := make(map[T]bool, len(s))
	for _, x := range s {
		set[x] = true
	}
	return set
}

// Head returns the first n elements, or all if there are fewer. The result shares the storage of s.
func Head[S ~[]T, T any](s S, n int) S { return s[:min(len(s), n)] }

// SortedKeys returns a map's keys in ascending order.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// SortBy sorts the elements in ascending order of their keys. The sort is stable.
func SortBy[T any, K cmp.Ordered](s []T, key func(T) K) {
	slices.SortStableFunc(s, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

// SortByDescending is like [SortBy], but puts the largest key first.
func SortByDescending[T any, K cmp.Ordered](s []T, key func(T) K) {
	slices.SortStableFunc(s, func(a, b T) int { return cmp.Compare(key(b), key(a)) })
}

// SortedValues returns a map's values in ascending order of their keys, or nil if it is empty.
func SortedValues[K cmp.Ordered, V any](m map[K]V) (values []V) {
	for _, key := range SortedKeys(m) {
		values = append(values, m[key])
	}
	return values
}

// AppendUnique appends x to s, unless s contains it.
func AppendUnique[T comparable](s []T, x T) []T {
	if slices.Contains(s, x) {
		return s
	}
	return append(s, x)
}

// HasEntries reports whether a map has every entry of another. A slice thus lies within one that has fewer conditions.
func HasEntries[K, V comparable](m, entries map[K]V) bool {
	for key, value := range entries {
		if m[key] != value {
			return false
		}
	}
	return true
}

// OneIf returns 1 for true and 0 for false, for counting and for sorting.
func OneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}
