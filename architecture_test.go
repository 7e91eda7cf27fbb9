package hone_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the diagram of imports in docs/architecture.md anew")

// TestArchitecture checks that docs/architecture.md matches the packages and their imports.
func TestArchitecture(t *testing.T) {
	const name = "docs/architecture.md"
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	var explained strings.Builder // the first cell of each row of a table
	for line := range strings.Lines(page) {
		if row, ok := strings.CutPrefix(line, "|"); ok {
			cell, _, _ := strings.Cut(row, "|")
			explained.WriteString(cell)
		}
	}
	all := sources(t)
	for _, folder := range slices.Sorted(maps.Keys(all)) {
		if !helper(folder, all) && !strings.Contains(explained.String(), "`"+folder+"`") {
			t.Errorf("%s does not say what package %s owns: add a row to its table of packages", name, folder)
		}
	}
	const begin, end = "```imports\n", "```\n"
	before, block, _ := strings.Cut(page, begin)
	block, after, _ := strings.Cut(block, end)
	want := diagram(all)
	if *update {
		if err := os.WriteFile(name, []byte(before+begin+want+end+after), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if block != want {
		t.Errorf("%s shows other imports than there are: write them anew with go test -run TestArchitecture . -update\n\n%s", name, want)
	}
}

// helper reports whether a folder holds only examples or test support.
func helper(folder string, all map[string][]source) bool {
	return folder == "" || strings.HasPrefix(folder, "examples/") || strings.HasSuffix(folder, "test") || strings.HasPrefix(folder, "cmd/hone/") ||
		!slices.ContainsFunc(all[folder], func(s source) bool { return !s.test })
}

// diagram draws the import graph, each package above its imports. Packages that import only the shared ones come last.
func diagram(all map[string][]source) string {
	imports := make(map[string][]string)
	for folder, files := range all {
		if helper(folder, all) || slices.Contains(law[folder].hone, "*") {
			continue
		}
		imports[folder] = nil
		for _, s := range files {
			for _, imported := range s.imports() {
				if other, ok := own(imported); ok && !s.test && other != "loop" && other != everywhere && other != waits && other != "fault" {
					imports[folder] = append(imports[folder], other)
				}
			}
		}
		slices.Sort(imports[folder])
		imports[folder] = slices.Compact(imports[folder])
	}
	var height func(folder string) int
	height = func(folder string) (most int) {
		for _, other := range imports[folder] {
			most = max(most, 1+height(other))
		}
		return most
	}
	var out strings.Builder
	column := 0
	for _, folder := range slices.SortedFunc(maps.Keys(imports), func(a, b string) int {
		return cmp.Or(cmp.Compare(height(b), height(a)), cmp.Compare(a, b))
	}) {
		house, _, _ := strings.Cut(folder, "/")
		var others []string
		for _, other := range imports[folder] {
			if strings.HasPrefix(other, house+"/") {
				other = path.Base(other)
			}
			others = append(others, other)
		}
		if len(others) > 0 {
			fmt.Fprintf(&out, "%-24s ─▶ %s\n", folder, strings.Join(others, "  "))
			continue
		}
		if column += len(folder) + 2; column == len(folder)+2 || column > 90 {
			column = len(folder) + 2
			out.WriteString("\n" + folder)
		} else {
			out.WriteString("  " + folder)
		}
	}
	return out.String() + "\n"
}
