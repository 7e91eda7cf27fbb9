package hone_test

import (
	"go/ast"
	"testing"

	"hone/internal/lists"
)

// The limits apply to non-test code. A package or function that exceeds them has more than one job.
const (
	maxFilesPerPackage       = 45
	maxStatementsPerFunction = 80
)

func TestPackagesAndFunctionsAreSmall(t *testing.T) {
	for folder, files := range sources(t) {
		files = lists.Filter(files, func(s source) bool { return !s.test })
		if len(files) > maxFilesPerPackage {
			t.Errorf("%s has %d files, and may have %d: move one job to a subpackage",
				folder, len(files), maxFilesPerPackage)
		}

		for _, s := range files {
			for _, declaration := range s.file.Decls {
				function, ok := declaration.(*ast.FuncDecl)
				if !ok {
					continue
				}
				if n := countStatements(function); n > maxStatementsPerFunction {
					t.Errorf("%s: %s has %d statements, and may have %d: split it",
						s.at(function), function.Name, n, maxStatementsPerFunction)
				}
			}
		}
	}
}

// countStatements counts the statements of a function at every depth, including those of its closures. Blank lines,
// comments and line breaks cost nothing. Neither do the cases of a switch, apart from their statements, nor the
// statements in the header of an if or a for.
func countStatements(function *ast.FuncDecl) (n int) {
	ast.Inspect(function, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.BlockStmt:
			n += len(node.List)
		case *ast.CaseClause:
			n += len(node.Body) - 1
		case *ast.CommClause:
			n += len(node.Body) - 1
		}
		return true
	})
	return n
}
