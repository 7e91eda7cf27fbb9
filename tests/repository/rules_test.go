package repository

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rulebook is the page that defines the invariants and rules which the code cites.
const rulebook = "docs/rules.md"

var (
	// number matches a rule number in a comment or at the end of a test name.
	number = regexp.MustCompile(`(?:\b|[a-z])([IC][1-9][0-9]?)\b`)
	// headed matches the heading of a rule.
	headed = regexp.MustCompile(`(?m)^### ([IC][1-9][0-9]?): .+$`)
	// named matches a Go name on the page: PACKAGE.NAME or PACKAGE.TYPE.METHOD.
	named = regexp.MustCompile("`([a-z]+(?:/[a-z]+)*)\\.([A-Za-z][A-Za-z0-9]*(?:\\.[A-Za-z][A-Za-z0-9]*)?)`")
)

// citing are the extensions of the files that may cite a rule.
var citing = []string{".go", ".md", ".py", ".sh", ".yml", ".yaml", ".sql"}

// declared maps a folder's functions, types, methods (as TYPE.METHOD), constants and variables to their source text.
type declared map[string]string

// declarations returns the declarations of all folders, and the text of every file that may cite a rule.
func declarations(t *testing.T) (of map[string]declared, texts map[string]string) {
	t.Helper()
	of, texts = make(map[string]declared), make(map[string]string)
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		if entry.IsDir() {
			if base := entry.Name(); name != "." && (strings.HasPrefix(base, ".") || base == "testdata" || base == "node_modules") {
				return filepath.SkipDir
			}
			return nil
		}

		if !slices.Contains(citing, filepath.Ext(name)) || name == "tests/repository/rules_test.go" {
			return nil
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}

		name = filepath.ToSlash(name)
		texts[name] = string(text)
		if !strings.HasSuffix(name, ".go") {
			return nil
		}

		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}

		folder := path.Dir(name)
		if of[folder] == nil {
			of[folder] = make(declared)
		}

		for _, d := range file.Decls {
			of[folder].add(d, func(from, to token.Pos) string {
				return string(text[set.Position(from).Offset:set.Position(to).Offset])
			})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return of, texts
}

func (d declared) add(declaration ast.Decl, text func(from, to token.Pos) string) {
	switch x := declaration.(type) {
	case *ast.FuncDecl:
		name, from := x.Name.Name, x.Pos()
		if x.Recv != nil {
			name = receiver(x.Recv.List[0].Type) + "." + name
		}
		if x.Doc != nil {
			from = x.Doc.Pos()
		}
		d[name] = text(from, x.End())
	case *ast.GenDecl:
		for _, spec := range x.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				d[s.Name.Name] = text(s.Pos(), s.End())
			case *ast.ValueSpec:
				for _, name := range s.Names {
					d[name.Name] = text(s.Pos(), s.End())
				}
			}
		}
	}
}

// receiver is the name of a method's type.
func receiver(of ast.Expr) string {
	switch x := of.(type) {
	case *ast.StarExpr:
		return receiver(x.X)
	case *ast.IndexExpr:
		return receiver(x.X)
	case *ast.Ident:
		return x.Name
	}
	return ""
}

// folderOf finds a package by its name, or by a path suffix if the name is ambiguous.
func folderOf(name string, of map[string]declared) (folder string, ok bool) {
	for at := range of {
		if at == name || strings.HasSuffix(at, "/"+name) && (!ok || len(at) < len(folder)) {
			folder, ok = at, true
		}
	}
	return folder, ok
}

// TestRulebook keeps docs/rules.md and the code in sync: every cited number is defined there, every rule is cited by a
// test, and every Go name on the page exists.
func TestRulebook(t *testing.T) {
	t.Chdir(root)
	of, texts := declarations(t)
	page := texts[rulebook]
	rules := make(map[string]string) // the text of each, by number
	headings := headed.FindAllStringSubmatchIndex(page, -1)
	for i, at := range headings {
		end := len(page)
		if i+1 < len(headings) {
			end = headings[i+1][0]
		}
		rule := page[at[2]:at[3]]
		if rules[rule] != "" {
			t.Errorf("%s explains %s twice; a number means one thing", rulebook, rule)
		}
		rules[rule] = page[at[0]:end]
	}
	if len(rules) == 0 {
		t.Fatalf("%s has no heading like \"### C1: ...\"", rulebook)
	}

	tested := make(map[string]bool)
	for _, file := range slices.Sorted(maps.Keys(texts)) {
		for _, cited := range citations(texts[file]) {
			if rules[cited[1]] == "" {
				t.Errorf("%s cites %s, which %s does not explain: cite the rule that is meant, or write the new one there, under the next free number", file, cited[1], rulebook)
			}
			tested[cited[1]] = tested[cited[1]] || strings.HasSuffix(file, "_test.go")
		}
	}

	for _, rule := range slices.Sorted(maps.Keys(rules)) {
		if !tested[rule] {
			t.Errorf("no test cites %s: write one that fails when the rule is broken, and say in its comment that it is of %s", rule, rule)
		}

		_, guards, ok := strings.Cut(rules[rule], "**Tests:**")
		if !ok {
			t.Errorf("%s does not say which tests guard %s: add a line \"- **Tests:** `PACKAGE.TestNAME`\"", rulebook, rule)
		}

		for _, name := range named.FindAllStringSubmatch(guards, -1) {
			folder, _ := folderOf(name[1], of)
			if text := of[folder][name[2]]; text != "" && strings.HasPrefix(name[2], "Test") && !cites(text, rule) {
				t.Errorf("%s names %s as a test of %s, but the test does not say so: cite %s in its comment, or name another", rulebook, name[0], rule, rule)
			}
		}
	}

	for _, name := range named.FindAllStringSubmatch(page, -1) {
		folder, _ := folderOf(name[1], of)
		if of[folder][name[2]] != "" {
			continue
		}

		var elsewhere []string
		for _, other := range slices.Sorted(maps.Keys(of)) {
			if of[other][name[2]] != "" {
				elsewhere = append(elsewhere, other)
			}
		}
		t.Errorf("%s names %s, but package %s has no %s; packages that have: %q. See what does this now, and write its name there",
			rulebook, name[0], name[1], name[2], elsewhere)
	}
}

// citations returns the matches of number. That expression is slow, so it reads only the lines that may have one.
func citations(text string) (matches [][]string) {
	for line := range strings.Lines(text) {
		if strings.ContainsAny(line, "IC") && strings.ContainsAny(line, "123456789") {
			matches = append(matches, number.FindAllStringSubmatch(line, -1)...)
		}
	}
	return matches
}

func cites(text, rule string) bool {
	return slices.ContainsFunc(citations(text), func(cited []string) bool { return cited[1] == rule })
}
