package repository

import (
	"go/ast"
	"testing"

	"hone/internal/lists"
)

// maxStatementsPerFunction applies to non-test code. A function that exceeds it has more than one job.
const maxStatementsPerFunction = 80

func TestFunctionsAreSmall(t *testing.T) {
	t.Chdir(root)
	for _, files := range sources(t) {
		files = lists.Filter(files, func(s source) bool { return !s.test })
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
