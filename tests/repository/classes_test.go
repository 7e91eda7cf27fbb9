package repository

import (
	"go/ast"
	"testing"
)

// usesOfClassKey says why each file may use the loose key of a class's name.
var usesOfClassKey = map[string]string{
	"loop/evidence/class_identity.go":  "it has the rule",
	"dataset/files/summary/classes.go": "it gives the rule a key that also ignores the format of a number",
	"analytics/lineage.go":             "it has the rule in SQL, which a test compares",
	"server/report/class_colour.go":    "two classes may share a colour",
}

// The key is equal for distinct classes, such as M2.5 and M25, so a comparison by the key merges them.
func TestOnlyOneRuleMatchesTheNamesOfClassesLoosely(t *testing.T) {
	t.Chdir(root)
	for _, files := range sources(t) {
		for _, s := range files {
			if s.test || usesOfClassKey[s.path] != "" {
				continue
			}
			ast.Inspect(s.file, func(n ast.Node) bool {
				if name, isName := n.(*ast.Ident); isName && (name.Name == "ClassKey" || name.Name == "classKey") {
					t.Errorf("%s: spell both names with evidence.Classes, and compare them exactly", s.at(n))
				}
				return true
			})
		}
	}
}
