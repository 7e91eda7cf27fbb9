package roundnote

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

func TestANoteHasItsCodeAndFormattedArguments(t *testing.T) {
	for _, c := range []struct{ got, want Note }{
		{FloorIsOne.With(), Note{Code: "floor_is_one"}},
		{WithdrawnScores.With(12, "net@3"), Note{Code: "withdrawn_scores", Args: []string{"12", "net@3"}}},
		{CurriculumForbidden.With(0.004321), Note{Code: "curriculum_forbidden", Args: []string{"0.0043"}}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("got %v, want %v", c.got, c.want)
		}
	}
}

func TestASentenceRepeatsUsersTextUnchanged(t *testing.T) {
	got := Sentence(BanExpired.With("glove=yes (100%s sure)"))

	if want := "The ban of glove=yes (100%s sure) is over, and holds no more."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestANoteOfALaterReleaseHasNoSentence(t *testing.T) {
	for _, note := range []Note{{Code: "unknown"}, {Code: "ban_expired", Args: []string{"one", "too many"}}} {
		if got := Sentence(note); got != "" {
			t.Errorf("%v has the sentence %q", note, got)
		}
	}
}

// declaredKinds returns the kinds by the names of their variables.
func declaredKinds(t *testing.T) map[string]*Kind {
	t.Helper()
	source, err := os.ReadFile("kinds.go")
	if err != nil {
		t.Fatal(err)
	}

	byName := map[string]*Kind{}
	for _, match := range regexp.MustCompile(`(\w+) += declare\("(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		byName[match[1]] = kinds[match[2]]
	}
	return byName
}

func TestNoTwoKindsShareACode(t *testing.T) {
	if declared := len(declaredKinds(t)); declared != len(kinds) {
		t.Errorf("%d kinds have %d codes", declared, len(kinds))
	}
}

// noteCall returns the kind's name and the number of arguments if node is x.note(roundnote.KIND, ...) or
// roundnote.KIND.With(...).
func noteCall(node ast.Node) (kind string, args int) {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return "", 0
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", 0
	}

	subject := method.X
	args = len(call.Args)
	if method.Sel.Name == "note" {
		subject = call.Args[0]
		args--
	}

	name, ok := subject.(*ast.SelectorExpr)
	if !ok {
		return "", 0
	}
	if qualifier, ok := name.X.(*ast.Ident); !ok || qualifier.Name != "roundnote" {
		return "", 0
	}
	return name.Sel.Name, args
}

// go vet cannot check these calls, and a missing argument would panic in the leader.
func TestEveryKindIsUsedWithOneArgumentForEachVerb(t *testing.T) {
	declared := declaredKinds(t)
	paths, err := filepath.Glob("../../loop/*/*.go")
	if err != nil {
		t.Fatal(err)
	}

	used := map[string]bool{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		for node := range ast.Preorder(file) {
			name, args := noteCall(node)
			if name == "" {
				continue
			}
			used[name] = true
			if want := len(declared[name].verbs); args != want {
				t.Errorf("%s: %s gets %d arguments, want %d", path, name, args, want)
			}
		}
	}

	used["ObjectivesUnsupported"] = true // by stored rounds
	for name := range declared {
		if !used[name] {
			t.Errorf("%s is not used", name)
		}
	}
}
