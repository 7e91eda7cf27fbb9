package measure

import (
	"fmt"
	"slices"
	"strings"
)

// Quick is the flag --quick.
var Quick bool

// OrQuick returns a benchmark's full size, or the small one with --quick.
func OrQuick[T any](full, small T) T {
	if Quick {
		return small
	}
	return full
}

// ChosenOf validates the values of a flag and returns them, or all if none was given.
func ChosenOf(flag string, chosen, all []string) ([]string, error) {
	for _, name := range chosen {
		if !slices.Contains(all, name) {
			return nil, fmt.Errorf("--%s %q: one of %s", flag, name, strings.Join(all, ", "))
		}
	}
	if len(chosen) == 0 {
		return all, nil
	}
	return chosen, nil
}

// Seeds returns count consecutive seeds, for the flags --first and --seeds.
func Seeds(first uint64, count int) []uint64 {
	seeds := make([]uint64, count)
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}
