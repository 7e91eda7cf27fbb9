package repository

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// layers maps the folders in the first drawing of docs/architecture.md to their lines. Higher lines have higher numbers.
type layers map[string]int

func readLayers(t *testing.T) layers {
	t.Helper()
	page, err := os.ReadFile("docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	drawing := strings.Split(string(page), "```\n")[1]

	rows := layers{}
	for i, line := range strings.Split(drawing, "\n") {
		for folder := range strings.FieldsSeq(line) {
			rows[strings.TrimSuffix(folder, "/")] = strings.Count(drawing, "\n") - i
		}
	}

	// The folders beside the drawing.
	rows["tests"] = rows["cmd"] + 1
	rows["bench"] = rows["cmd"] + 1
	rows["examples"] = rows["server"]
	rows["python"] = rows["internal"] // it only embeds files
	rows[""] = rows["internal"]       // the root package has no code
	return rows
}

// of returns the top-level folder of a package, and whether it is listed.
func (l layers) of(folder string) (top string, isListed bool) {
	top, _, _ = strings.Cut(folder, "/")
	_, isListed = l[top]
	return top, isListed
}

// Outside its own top-level folder, a package imports only from lower rows. Tests may import any package, and so may
// their helpers, such as laketest.
func TestImportsPointToLowerRows(t *testing.T) {
	t.Chdir(root)
	rows, used := readLayers(t), map[string]bool{}
	for folder, files := range sources(t) {
		from, ok := rows.of(folder)
		if !ok {
			t.Errorf("%s is in no line of the drawing in docs/architecture.md", folder)
			continue
		}

		used[from] = true
		for _, s := range files {
			isTest := s.test || strings.HasSuffix(folder, "test")
			for _, imported := range s.imports() {
				other, ours := own(imported)
				if to, _ := rows.of(other); ours && !isTest && to != from && rows[to] >= rows[from] {
					t.Errorf("%s (row %d) imports %s (row %d): declare an interface and pass the implementation in, or move the shared code to a lower row",
						s.path, rows[from], other, rows[to])
				}
			}
		}
	}

	for folder := range rows {
		if !used[folder] {
			t.Errorf("docs/architecture.md lists %s, which has no Go files", folder)
		}
	}
}

// prohibitions are the dependencies that the rows would allow, but that packages must not have, even transitively.
// A folder includes its subfolders.
var prohibitions = []struct {
	folders, except []string
	dependencies    []string
	reason          string
}{
	{
		folders: []string{
			"api", "loop", "internal", "dataset", "coordinator", "gpuworker", "ingest", "analytics/verdicts", "examples",
			"cmd/honeworker", "runner/project", "server/flight", "server/httpapi", "server/report", "server/web",
		},
		except:       []string{"internal/duck", "dataset/files/tablefile", "dataset/files/evalfile"},
		dependencies: []string{"C", "github.com/duckdb"},
		reason:       "users' programs and honeworker build without a C compiler, and each test binary that links DuckDB is slow to build",
	},
	{
		folders:      []string{"server/web"},
		dependencies: []string{"hone/coordinator", "hone/dataset/lake", "hone/server/httpapi"},
		reason:       "pages read only the HTTP API, which enforces the caller's permissions",
	},
	{
		folders:      []string{"cmd/honeworker", "gpuworker", "runner/project"},
		dependencies: []string{"hone/coordinator", "hone/dataset/lake", "hone/server"},
		reason:       "a worker knows the cluster only through its WebSocket and the HTTP API",
	},
	{
		folders:      []string{"runner"},
		dependencies: []string{"github.com/urfave/cli", "hone/cmd/cli"},
		reason:       "flags and output belong to the commands, which pass workspace.Options",
	},
	{
		folders:      []string{"runner/experiment"},
		dependencies: []string{"hone/runner/night"},
		reason:       "hone run and hone night share only the workspace and the packages below it",
	},
	{
		folders:      []string{"runner/night"},
		dependencies: []string{"hone/runner/experiment"},
		reason:       "hone run and hone night share only the workspace and the packages below it",
	},
	{
		folders:      []string{"runner/night/plan", "runner/night/steps"},
		dependencies: []string{"hone/runner/workspace", "hone/runner/night/files", "hone/server"},
		reason:       "the simulation plays a night's steps and decisions in memory",
	},
	{
		folders:      []string{"coordinator/leader", "coordinator/schedule", "coordinator/state"},
		dependencies: []string{"github.com/hashicorp/raft"},
		reason:       "the simulation runs these packages on its own log",
	},
}

func TestProhibitedDependencies(t *testing.T) {
	t.Chdir(root)
	all := sources(t)
	for _, p := range prohibitions {
		for _, folder := range slices.Sorted(maps.Keys(all)) {
			if !under(folder, p.folders...) || under(folder, p.except...) {
				continue
			}
			if chain := importChain(all, folder, p.dependencies, map[string]bool{}); chain != nil {
				t.Errorf("%s: %s", strings.Join(chain, " imports "), p.reason)
			}
		}
	}
}

// importChain returns a chain of non-test imports from a folder to one of targets, or nil.
func importChain(all map[string][]source, folder string, targets []string, seen map[string]bool) []string {
	seen[folder] = true
	for _, s := range all[folder] {
		if s.test {
			continue
		}

		for _, imported := range s.imports() {
			if under(imported, targets...) {
				return []string{folder, imported}
			}
			if other, ok := own(imported); ok && !seen[other] {
				if chain := importChain(all, other, targets, seen); chain != nil {
					return append([]string{folder}, chain...)
				}
			}
		}
	}

	return nil
}
