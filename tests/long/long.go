// Package long keeps slow tests out of a plain go test. Such a test declares its size in its first statement, and
// HONE_LONG names the largest size that runs:
//
//   - unset: only the tests that declare none
//   - medium: also [Medium] tests, as in .ci/run
//   - large, or any other value: also [Large] tests, as in .ci/run all
//   - all: every test
//
// A test that the flag -run selects always runs, or fails with what is [Missing].
//
// Repetitions of an expensive check run only if HONE_EXHAUSTIVE is set, as in `just exhaustive`.
package long

import (
	"flag"
	"os"
	"testing"
)

// size orders tests by how rarely they run.
type size int

const (
	small size = iota
	medium
	large
	exhaustive
)

// Medium declares a test that takes more than a second, and that CI runs for every change.
func Medium(t *testing.T) {
	t.Helper()
	skipUnlessSelected(t, medium)
}

// Large declares a slow test that adds cases or statistical power to what smaller tests check.
func Large(t *testing.T) {
	t.Helper()
	skipUnlessSelected(t, large)
}

// OnlyExhaustive declares a test that repeats a large test's checks at a greater size or under further faults, or that
// tests other tests.
func OnlyExhaustive(t *testing.T) {
	t.Helper()
	skipUnlessSelected(t, exhaustive)
}

func skipUnlessSelected(t *testing.T, s size) {
	t.Helper()
	if s > largestSize(os.Getenv("HONE_LONG"), flag.Lookup("test.run").Value.String()) {
		t.Skip("this test is long: select it with -run or HONE_LONG") // .ci/run recognises this text
	}
}

// Missing ends a test that lacks something, such as a program or a privilege. A test that the flag -run has selected
// fails, because "ok" would claim that it has run. Any other test is skipped. So is every test in CI, where .ci/run
// has the list of those that may be.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() != "" && os.Getenv("CI") == "" {
		t.Fatalf("this test cannot run: "+format, args...)
	}
	t.Skipf(format, args...)
}

// largestSize interprets the values of HONE_LONG and of the flag -run.
func largestSize(mode, pattern string) size {
	switch {
	case mode == "all", pattern != "":
		return exhaustive
	case mode == "":
		return small
	case mode == "medium":
		return medium
	}
	return large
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
