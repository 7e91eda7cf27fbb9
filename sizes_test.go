package hone_test

import (
	"go/ast"
	"testing"

	"hone/internal/lists"
)

// The limits apply to non-test code. A package or function that exceeds them has more than one job.
const (
	maxFilesPerPackage  = 45
	maxLinesPerFunction = 100
)

func TestPackagesAndFunctionsAreSmall(t *testing.T) {
	for folder, files := range sources(t) {
		files = lists.Filter(files, func(s source) bool { return !s.test })
		if len(files) > maxFilesPerPackage {
			t.Errorf("%s has %d files, and may have %d: move one job to a subpackage", folder, len(files), maxFilesPerPackage)
		}
		for _, s := range files {
			for _, d := range s.file.Decls {
				if f, ok := d.(*ast.FuncDecl); ok {
					if lines := positions.Position(f.End()).Line - s.at(f).Line + 1; lines > maxLinesPerFunction {
						t.Errorf("%s: %s has %d lines, and may have %d: split it", s.at(f), f.Name, lines, maxLinesPerFunction)
					}
				}
			}
		}
	}
}
