package repository

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// heavyLibraries lists, for each library that is slow to link, the packages whose tests may import it. A test binary
// takes about ten seconds to link with DuckDB, three with Parquet, and one without either.
var heavyLibraries = []struct{ name, path, packages string }{
	{"DuckDB", "github.com/duckdb", `
		analytics dataio/evalfile dataio/tablefile runner runner/training/trainer server tests/integration`},
	{"Parquet", "github.com/apache/arrow-go/v18/parquet", `
		bench/dispatch cli/campaigncmd cli/fleetcmd cli/worker dataio/export dataio/importing dataio/labelled
		dataio/recordfile gate/gatepool ingest lake program runner/generation/campaigns runner/generation/reuse
		runner/project/projectdraft runner/userdata/baseline`},
}

func TestOnlyTheListedTestsLinkHeavyLibraries(t *testing.T) {
	t.Chdir(root)
	all := sources(t)
	for _, folder := range slices.Sorted(maps.Keys(all)) {
		isLinked := false // the heavier library decides, because the product has both together
		for _, library := range heavyLibraries {
			var chain []string
			if !isLinked {
				chain = testImportChain(all, folder, library.path)
			}
			isLinked = isLinked || chain != nil

			isListed := slices.Contains(strings.Fields(library.packages), folder)
			if chain != nil && !isListed {
				t.Errorf("the test binary of %s: cut an import, or move the tests into a package that links %s already",
					strings.Join(chain, " imports "), library.name)
			}
			if chain == nil && isListed {
				t.Errorf("the tests of %s no longer link %s: remove the package from the list", folder, library.name)
			}
		}
	}
}

// testImportChain returns a chain of imports by which a folder's test binary gets a library, or nil.
func testImportChain(all map[string][]source, folder, library string) []string {
	if !slices.ContainsFunc(all[folder], func(s source) bool { return s.test }) {
		return nil
	}

	seen := map[string]bool{folder: true}
	for _, s := range all[folder] {
		for _, imported := range s.imports() {
			if under(imported, library) {
				return []string{folder, imported}
			}
			if other, ok := own(imported); ok && !seen[other] {
				if chain := importChain(all, other, []string{library}, seen); chain != nil {
					return append([]string{folder}, chain...)
				}
			}
		}
	}
	return nil
}
