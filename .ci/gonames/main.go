// Command gonames writes a Go program that uses every exported name of the public packages in every way that its type
// allows. Package released keeps the output for the last release: if that stops compiling, users' programs break too.
//
//	go run ./.ci/gonames tests/released
//
// With --list, it only prints the names that a source tree has. The script .ci/names.py compares two such lists.
//
//	go run ./.ci/gonames --list .
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/format"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// promised are the packages with a compatibility guarantee.
var promised = []string{"api", "loop", "spec", "gpuworker", "gate", "program"}

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 1:
		err = write(args[0])
	case len(args) == 2 && args[0] == "--list":
		err = listNames(os.Stdout, args[1])
	default:
		fmt.Fprintln(os.Stderr, "usage: gonames DIR, or gonames --list TREE")
		os.Exit(2)
	}

	if err != nil {
		fmt.Fprintln(os.Stderr, "gonames:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	exports, err := exportData()
	if err != nil {
		return err
	}

	load := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	var packages []*types.Package
	for _, name := range promised {
		pkg, err := load.Import("hone/" + name)
		if err != nil {
			return err
		}
		packages = append(packages, pkg)
	}

	facades := facadesOf(packages)
	for _, pkg := range packages {
		name := pkg.Name()
		source, err := newUses(pkg, facades).source()
		if err != nil {
			return err
		}

		text, err := format.Source(source)
		if err != nil {
			return fmt.Errorf("%s: %w\n%s", name, err, source)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".go"), text, 0o644); err != nil {
			return err
		}
	}

	return nil
}

// facadesOf maps the path of each subpackage to the promised package that has aliases of its types.
// The program names such types by their aliases, as users' programs do, so that the types can move again.
func facadesOf(packages []*types.Package) map[string]*types.Package {
	facades := map[string]*types.Package{}
	for _, pkg := range packages {
		for _, name := range pkg.Scope().Names() {
			alias, ok := pkg.Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.IsAlias() || !alias.Exported() {
				continue
			}

			named, ok := types.Unalias(alias.Type()).(*types.Named)
			if !ok {
				continue
			}
			if from := named.Obj().Pkg(); from != nil && strings.HasPrefix(from.Path(), pkg.Path()+"/") {
				facades[from.Path()] = pkg
			}
		}
	}

	return facades
}

// exportData builds the packages and returns the path of the compiler's export data for each dependency.
func exportData() (map[string]string, error) {
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Export"}
	for _, name := range promised {
		args = append(args, "hone/"+name)
	}

	list := exec.Command("go", args...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}

	files := map[string]string{}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct{ ImportPath, Export string }
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return files, nil
		} else if err != nil {
			return nil, err
		}
		files[p.ImportPath] = strings.TrimSpace(p.Export)
	}
}
