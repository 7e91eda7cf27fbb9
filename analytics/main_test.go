package analytics

import (
	"flag"
	"os"
	"testing"
)

// TestMain has properties hold for 20 cases each, since DuckDB makes tables for every one. `just
// tables` draws more.
func TestMain(m *testing.M) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "rapid.checks" })
	if !given {
		_ = flag.Set("rapid.checks", "20")
	}
	os.Exit(m.Run())
}
