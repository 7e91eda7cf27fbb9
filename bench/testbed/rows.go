package testbed

import (
	"fmt"
	"strings"

	"hone/internal/lists"
)

// A posted row has eight factors of five levels, a boolean and a loss.
const (
	Factors = 8
	Space   = "bench"
)

// Levels are the levels of each factor.
var Levels = []string{"a", "b", "c", "d", "e"}

// SpaceDocument returns the space of the rows.
func SpaceDocument() []byte {
	levels := lists.Map(Levels, func(name string) string { return "{name: " + name + ", target: 0.2}" })

	var s strings.Builder
	fmt.Fprintf(&s, "name: %s\nfactors:\n", Space)
	for f := range Factors {
		fmt.Fprintf(&s, "  - {name: f%d, levels: [%s]}\n", f, strings.Join(levels, ", "))
	}
	return []byte(s.String())
}

// OutcomeRow returns the columns of row i other than its factors. Every seventh row is a failure.
func OutcomeRow(i int) (example string, correct bool, loss float64) {
	return fmt.Sprintf("example-%09d", i), i%7 != 0, float64(i%1000) / 1000
}

// Level returns a pseudo-random level of a factor for row i, from some bits of a multiplicative hash.
func Level(i, factor int) string {
	hash := i * 2654435761 // Knuth's multiplier
	return Levels[(hash>>(3*factor+4))%len(Levels)]
}

// PlaceholderPack is a placeholder for the key of a pack.
const PlaceholderPack = "packs/0/00/0000000000000000000000000000000000000000000000000000000000000000.tar"
