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
		analytics dataset/files/evalfile dataset/files/tablefile runner runner/training/trainer server tests/integration`},
	{"Parquet", "github.com/apache/arrow-go/v18/parquet", `
		bench/dispatch cmd/cli/campaigncmd cmd/cli/fleetcmd cmd/cli/worker dataset/files/export dataset/files/importing dataset/files/labelled
		dataset/files/predictions dataset/files/recordfile coordinator/gate/gatepool ingest dataset/lake gpuworker/program runner/generation/campaigns
		runner/generation/reuse runner/project/projectdraft runner/userdata/baseline`},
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

// compiledAgain lists, for a package, the other packages that Go compiles a second time for its tests. That happens if
// the package has internal tests, and its external tests import a package that imports it.
var compiledAgain = map[string]string{
	"coordinator/replica": "coordinator/replica/replicatest",
	"loop/sample":         "loop/internal/looptest loop/space",
	"loop/space":          "loop/internal/looptest",
	"server/httpapi":      "tests/coordinatortest",
	"api/spec":            "api/spec/specfile dataset/files/labelling dataset/files/labelstudio dataset/files/summary runner/project",
}

func TestOnlyTheListedPackagesAreCompiledAgainForTheTestsOfAnother(t *testing.T) {
	t.Chdir(root)
	all := sources(t)
	for folder, files := range all {
		isInternalTest := func(s source) bool { return s.test && !strings.HasSuffix(s.file.Name.Name, "_test") }
		var importers []string
		if slices.ContainsFunc(files, isInternalTest) {
			importers = importersInTests(all, folder)
		}

		if got := strings.Join(importers, " "); got != compiledAgain[folder] {
			t.Errorf("the tests of %s compile %q again, and the list has %q: make all of its tests external, "+
				"move a test to the package that it imports, or correct the list", folder, got, compiledAgain[folder])
		}
	}
}

// importersInTests returns the packages in a folder's test binary that import the folder, also indirectly.
func importersInTests(all map[string][]source, folder string) []string {
	importsFolder := map[string]bool{folder: true} // has an entry for each visited package
	var visit func(from string)
	visit = func(from string) {
		for _, s := range all[from] {
			for _, imported := range s.imports() {
				other, isOwn := own(imported)
				if !isOwn || (s.test && from != folder) {
					continue
				}
				if _, isVisited := importsFolder[other]; !isVisited {
					importsFolder[other] = false
					visit(other)
				}
				importsFolder[from] = importsFolder[from] || importsFolder[other]
			}
		}
	}
	visit(folder)

	maps.DeleteFunc(importsFolder, func(other string, imports bool) bool { return !imports || other == folder })
	return slices.Sorted(maps.Keys(importsFolder))
}
