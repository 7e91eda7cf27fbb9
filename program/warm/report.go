package warm

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/filetree"
)

// report is what a Python process has noted in its file, as lines of a key and a value.
type report struct {
	// name is the same for the corresponding process of each call.
	name   string
	python string
	// imports has the modules that it has asked for, in order, and the paths of outside files that those have read.
	imports []string
	// hasLibrary is set if it has run code of an installed package.
	hasLibrary bool
	wasForked  bool
	// obstacle is the first reason against warm calls.
	obstacle string
}

// takeReports empties a folder of reports. It returns that of the process that was forked or has imported the most,
// with the obstacle of any process.
func takeReports(dir string) *report {
	chosen := &report{}
	obstacle := ""
	for _, entry := range filetree.Entries(dir) {
		path := filepath.Join(dir, entry.Name())
		r := readReport(path)
		_ = os.Remove(path) // at worst, the next call is cold

		obstacle = cmp.Or(obstacle, r.obstacle)
		if r.wasForked || (r.hasLibrary && len(r.imports) >= len(chosen.imports)) {
			chosen = r
		}
	}
	chosen.obstacle = obstacle
	return chosen
}

func readReport(path string) *report {
	r := &report{name: filepath.Base(path)}
	text, err := os.ReadFile(path)
	if err != nil {
		r.obstacle = fmt.Sprintf("a call's report is unreadable (%v)", err)
	}

	for line := range strings.SplitSeq(string(text), "\n") {
		switch key, value, _ := strings.Cut(line, " "); key {
		case "python":
			r.python = value
		case "import":
			r.imports = append(r.imports, value)
		case "library":
			r.hasLibrary = true
		case "forked":
			r.wasForked = true
		case "useless":
			r.obstacle = quickImports
		case "unsafe":
			r.obstacle = cmp.Or(r.obstacle, value)
		}
	}
	return r
}
