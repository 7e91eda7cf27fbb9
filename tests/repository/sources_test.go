package repository

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "hone"

// root is the module's folder. Each test changes to it: the test cache would not see a change in TestMain.
const root = "../.."

// source is a Go file of the module.
type source struct {
	path string // relative to the module root, with slashes
	test bool
	file *ast.File
}

func (s source) imports() []string {
	out := make([]string, len(s.file.Imports))
	for i, spec := range s.file.Imports {
		out[i], _ = strconv.Unquote(spec.Path.Value)
	}
	return out
}

// called returns the file's name for a standard package, or "" if the file does not import it.
func (s source) called(imported string) string {
	i := slices.Index(s.imports(), imported)
	switch {
	case i < 0:
		return ""
	case s.file.Imports[i].Name != nil:
		return s.file.Imports[i].Name.Name
	}
	return path.Base(strings.TrimSuffix(imported, "/v2"))
}

// selects reports whether an expression selects one of names from a package, or any name if names is nil.
func (s source) selects(e *ast.SelectorExpr, imported string, names []string) bool {
	from, ok := e.X.(*ast.Ident)
	return ok && (names == nil || slices.Contains(names, e.Sel.Name)) && from.Name == s.called(imported)
}

var positions = token.NewFileSet()

func (s source) at(n ast.Node) token.Position { return positions.Position(n.Pos()) }

// sources returns the module's Go files by folder, regardless of build tags.
func sources(t *testing.T) map[string][]source {
	t.Helper()
	found, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	if len(found["loop"]) == 0 {
		t.Fatal("package loop was not found: the test looks in the wrong place")
	}
	return found
}

var parsed = sync.OnceValues(func() (map[string][]source, error) {
	found := make(map[string][]source)
	return found, filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		if entry.IsDir() {
			base := entry.Name()
			// Skip the same folders as the go command. A folder with its own go.mod (bench/peers) is another module.
			hidden := name != "." && (strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_")) || base == "testdata" || name == "python/src"
			if nested, _ := filepath.Glob(filepath.Join(name, "go.mod")); hidden || name != "." && len(nested) > 0 {
				return filepath.SkipDir
			}
			return nil
		}

		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}

		name = filepath.ToSlash(name)
		folder := path.Dir(name)
		if folder == "." {
			folder = ""
		}
		found[folder] = append(found[folder], source{path: name, test: strings.HasSuffix(name, "_test.go"), file: file})
		return nil
	})
})

// own reports whether an import is of this module, and its folder.
func own(imported string) (folder string, ok bool) {
	if imported == module {
		return "", true
	}
	return strings.CutPrefix(imported, module+"/")
}

// under reports whether a folder or import path is one of parents, or below one.
func under(folder string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(p string) bool { return folder == p || strings.HasPrefix(folder, p+"/") })
}
