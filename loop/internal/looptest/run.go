package looptest

import (
	"flag"
	"os"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

// Effort returns the size of a test with random data: short in an ordinary test run, and long in the long form (the
// recipe "just statistics").
func Effort(short, long int) int {
	if os.Getenv("HONE_STATISTICS") == "all" {
		return long
	}
	return short
}

// Main is the TestMain of packages with property tests. It checks each property on 50 cases from a fixed seed, because
// some tests also require that their cases reached every branch. The long form checks 1,000 cases from a random seed.
// The flags -rapid.checks and -rapid.seed override both.
func Main(m *testing.M) {
	_ = flag.Set("rapid.checks", strconv.Itoa(Effort(50, 1000)))
	_ = flag.Set("rapid.seed", strconv.Itoa(Effort(1, 0))) // 0 asks for a random seed
	flag.Parse()
	os.Exit(m.Run())
}

// Together calls do(0) to do(n-1) concurrently, and waits for all calls to return.
func Together(n int, do func(i int)) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { do(i) })
	}
	wg.Wait()
}

// CheckAgain is rapid.Check for a property that a test checks several times. All checks start from the same seed, so
// each repetition first discards that many draws, and thereby gets other cases.
func CheckAgain(t *testing.T, repetition int, property func(*rapid.T)) {
	t.Helper()
	rapid.Check(t, func(t *rapid.T) {
		for range repetition {
			rapid.Uint64().Draw(t, "discarded")
		}
		property(t)
	})
}
