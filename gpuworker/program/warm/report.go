package warm

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"hone/internal/filetree"
)

// report is what a Python process has noted in its file, as lines of a key and a value.
type report struct {
	// name is the same for the corresponding process of each call.
	name   string
	python string
	// imports has an entry for each package that its prologue has imported, in order. modules counts all it has loaded.
	imports                []string
	modules                int
	wasForked, usesNetwork bool
	// whyCold is the reason against a warm start of this call alone.
	whyCold string
	// obstacle is the first reason against warm calls.
	obstacle string
}

// takeReports empties a folder of reports. It returns that of the process that was forked or has imported the most,
// with the obstacle of any process.
func takeReports(dir string) *report {
	chosen := &report{}
	var all report
	for _, entry := range filetree.Entries(dir) {
		path := filepath.Join(dir, entry.Name())
		r := readReport(path)
		_ = os.Remove(path) // at worst, the next call is cold

		all.obstacle = cmp.Or(all.obstacle, r.obstacle)
		all.whyCold = cmp.Or(all.whyCold, r.whyCold)
		all.usesNetwork = all.usesNetwork || r.usesNetwork
		if r.wasForked || r.modules > chosen.modules {
			chosen = r
		}
	}

	chosen.obstacle = all.obstacle
	chosen.whyCold = all.whyCold
	chosen.usesNetwork = all.usesNetwork
	return chosen
}

const mayCostMoney = "it uses the network, so a repeated call might be charged"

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
		case "imports":
			r.imports = append(r.imports, value)
		case "modules":
			r.modules, _ = strconv.Atoi(value)
		case "cold":
			r.whyCold = cmp.Or(r.whyCold, value)
		case "network":
			r.usesNetwork = true
			r.obstacle = cmp.Or(r.obstacle, mayCostMoney)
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
