package looptest

import (
	"flag"
	"os"
	"strconv"
	"sync"
	"testing"
)

// Effort returns the size of a test with random data: short in an ordinary test run, and long in the long form (the
// recipe "just statistics").
func Effort(short, long int) int {
	if os.Getenv("HONE_STATISTICS") == "all" {
		return long
	}
	return short
}

// Main is the TestMain of packages with property tests. Unless -rapid.checks is given, it checks each property
// on 50 cases, or on 1,000 in the long form.
func Main(m *testing.M) {
	flag.Parse()
	explicit := false
	flag.Visit(func(f *flag.Flag) { explicit = explicit || f.Name == "rapid.checks" })
	if !explicit {
		_ = flag.Set("rapid.checks", strconv.Itoa(Effort(50, 1000)))
	}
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
