package spec

import (
	"strings"

	"github.com/rogpeppe/go-internal/diff"
)

// Unified returns the unified diff of two texts, or "" if they are equal. It uses the Go toolchain's anchored diff,
// which aligns the lines that occur once in each text.
func Unified(nameA, nameB, a, b string) string {
	text := diff.Diff(nameA, []byte(a), nameB, []byte(b))
	_, unified, _ := strings.Cut(string(text), "\n") // the first line is the command "diff A B"
	return unified
}
