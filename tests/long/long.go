// Package long keeps the slowest tests out of a plain go test, which must take less than four minutes on two cores.
// A package lists its long tests in long_test.go. HONE_LONG selects which tests run:
//
//   - unset: all but the long tests
//   - all: every test
//   - any other value: only the long tests, as in `just long` and in CI
//
// A -run or -skip flag replaces this selection. Pass -count 1 with HONE_LONG: the test cache does not see the variable.
//
// Repetitions of an expensive check run only if HONE_EXHAUSTIVE is set, as in `just exhaustive`.
package long

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
)

// Tests declares the long tests of a package, by their names without the prefix Test. Call it once, from init.
func Tests(names ...string) {
	if name, value := selection(names, os.Getenv("HONE_LONG"), os.Args[1:]); name != "" {
		testing.Init() // registers the flags
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
}

// OnlyExhaustive leaves some of the long tests to exhaustive runs: those that repeat another test's checks at a greater
// size or under further faults, and those that test other tests. Call it once, from init, after Tests.
func OnlyExhaustive(names ...string) {
	name, pattern := selection(names, os.Getenv("HONE_LONG"), os.Args[1:])
	if name != "test.run" || Exhaustive() {
		return
	}
	if err := flag.Set("test.skip", pattern); err != nil {
		panic(err)
	}
}

// Exhaustive reports whether tests should run all their repetitions.
func Exhaustive() bool { return os.Getenv("HONE_EXHAUSTIVE") != "" }

// Repetitions returns the first of a test's inputs, or all in an exhaustive run.
func Repetitions[T any](inputs ...T) []T {
	if Exhaustive() {
		return inputs
	}
	return inputs[:1]
}

// selection returns the flag of the test binary that selects the tests, or "" if no flag is needed.
func selection(names []string, mode string, args []string) (name, value string) {
	selects := func(arg string) bool {
		return strings.HasPrefix(arg, "-test.run") || strings.HasPrefix(arg, "-test.skip")
	}
	pattern := "^Test(" + strings.Join(names, "|") + ")$"
	switch {
	case mode == "all" || slices.ContainsFunc(args, selects):
		return "", ""
	case mode == "":
		return "test.skip", pattern
	}
	return "test.run", pattern
}
