package repository

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// pure reports whether a package must decide from values alone: no clock, global randomness, I/O or goroutine. Its
// tests may read files.
func pure(folder string) bool {
	return !strings.HasSuffix(folder, "test") && under(folder, "loop", "coordinator/gate/gatepool/audit", "tests/simulation",
		"coordinator/budget", "coordinator/fleet", "coordinator/health", "coordinator/leader", "coordinator/schedule", "coordinator/state",
		"dataset/media/chat", "internal/flatbuffer", "dataset/media/imagefile", "internal/invalid", "loop/keytag",
		"internal/lists", "dataset/media/quality", "runner/night/plan", "runner/night/steps")
}

// impure are the packages that do I/O, wait or are nondeterministic. math/rand/v2 is checked by name instead.
var impure = []string{"os", "net", "log", "io/ioutil", "syscall", "plugin", "database/sql", "math/rand", "crypto/rand", "hone/internal/wait"}

// clocks are the functions of package time that read a clock or wait for one.
var clocks = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

// seeded are the names in math/rand/v2 that belong to seeded sources. All others use the global source, which is not
// reproducible.
var seeded = []string{"New", "NewPCG", "NewChaCha8", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Zipf"}

func TestPurePackagesAreDeterministic(t *testing.T) {
	t.Chdir(root)
	for folder, files := range sources(t) {
		for _, s := range files {
			if s.test || !pure(folder) {
				continue
			}

			for _, imported := range s.imports() {
				if under(imported, impure...) && imported != "math/rand/v2" {
					t.Errorf("%s imports %s: the package is pure, and takes its inputs as values", s.path, imported)
				}
			}

			ast.Inspect(s.file, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.GoStmt:
					t.Errorf("%s: a goroutine in a pure package", s.at(n))
				case *ast.SelectorExpr:
					switch {
					case s.selects(n, "time", clocks):
						t.Errorf("%s: time.%s in a pure package; time comes in as a value", s.at(n), n.Sel.Name)
					case s.selects(n, "math/rand/v2", nil) && !slices.Contains(seeded, n.Sel.Name):
						t.Errorf("%s: rand.%s in a pure package; draw from a seeded source", s.at(n), n.Sel.Name)
					}
				}
				return true
			})

			for _, of := range []string{"time", "math/rand/v2"} {
				if s.called(of) == "." {
					t.Errorf("%s imports all names of %s, so that nobody sees which it uses", s.path, of)
				}
			}
		}
	}
}

// A test that sleeps is either slower than necessary or flaky. Inside testing/synctest a sleep is free and
// deterministic.
func TestNoTestSleeps(t *testing.T) {
	t.Chdir(root)
	for _, files := range sources(t) {
		for _, s := range files {
			if !s.test || s.called("testing/synctest") != "" {
				continue
			}
			ast.Inspect(s.file, func(n ast.Node) bool {
				if sel, ok := n.(*ast.SelectorExpr); ok && s.selects(sel, "time", []string{"Sleep"}) {
					t.Errorf("%s: time.Sleep in a test; wait for a signal, or use testing/synctest", s.at(n))
				}
				return true
			})
		}
	}
}

// C34: the product starts every process through package child, which withholds credentials by default.
func TestChildProcessesStartInOnePlaceC34(t *testing.T) {
	t.Chdir(root)
	exempt := []string{"gpuworker/program/child/", "analytics/process.go", // it builds its environment from nothing
		"dataset/media/mediareader/process.go", // it passes on only the variables by which Python finds its packages
		"internal/supervisor/",                 // it passes on the environment that it was given
		"bench/", "internal/fault/faulttest/", "dataset/lake/laketest/", "tests/"}
	starters := map[string][]string{"os/exec": {"Command", "CommandContext"}, "os": {"StartProcess"}, "syscall": {"Exec", "ForkExec", "StartProcess"}}
	for _, files := range sources(t) {
		for _, s := range files {
			if s.test || slices.ContainsFunc(exempt, func(prefix string) bool { return strings.HasPrefix(s.path, prefix) }) {
				continue
			}
			for n := range ast.Preorder(s.file) {
				for imported, names := range starters {
					if sel, ok := n.(*ast.SelectorExpr); ok && s.selects(sel, imported, names) {
						t.Errorf("%s: the process would inherit the caller's token and the lake's credentials; use child.Command", s.at(n))
					}
				}
			}
		}
	}
}
