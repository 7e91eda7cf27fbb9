package looptest

import (
	"flag"
	"os"
	"strconv"
	"sync"
	"testing"
)

// Effort is how much a test with random data does: little in every run of the tests, and
// much in the long form (just statistics).
func Effort(little, much int) int {
	if os.Getenv("HONE_STATISTICS") == "all" {
		return much
	}
	return little
}

// Main is the TestMain of packages with property tests. Unless -rapid.checks is given, it checks each property
// on 50 cases, or on 1,000 in the long form.
func Main(m *testing.M) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "rapid.checks" })
	if !given {
		_ = flag.Set("rapid.checks", strconv.Itoa(Effort(50, 1000)))
	}
	os.Exit(m.Run())
}

// Together runs all parts at the same time.
func Together(n int, do func(i int)) {
	var parts sync.WaitGroup
	for i := range n {
		parts.Go(func() { do(i) })
	}
	parts.Wait()
}
