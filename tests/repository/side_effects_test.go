package repository

import (
	"go/ast"
	"go/types"
	"regexp"
	"testing"
)

// changesSomething matches the functions whose names say that they have a side effect.
var changesSomething = regexp.MustCompile(
	`(^|\.)((?i:write|remove|mkdir|rename|symlink|copy|save|store|create|open|link)([A-Z]\w*)?|Set|Flush|Close|Chmod|Chtimes)$`)

// Go evaluates all arguments of cmp.Or, so a later step would run although an earlier one has failed.
func TestCmpOrChainsNoSideEffects(t *testing.T) {
	t.Chdir(root)
	for _, files := range sources(t) {
		for _, s := range files {
			ast.Inspect(s.file, func(node ast.Node) bool {
				or, isCall := node.(*ast.CallExpr)
				if !isCall || types.ExprString(or.Fun) != "cmp.Or" {
					return !s.test
				}

				for _, argument := range or.Args[1:] {
					step, isCall := argument.(*ast.CallExpr)
					if isCall && changesSomething.MatchString(types.ExprString(step.Fun)) {
						t.Errorf("%s: %s runs even after a failure: test the error first, or use errors.Join if it must run",
							s.at(step), types.ExprString(step.Fun))
					}
				}
				return true
			})
		}
	}
}
