package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// library has each kind of generic declaration.
const library = `package lib

type Number interface{ ~int | ~float64 }
type Pointer[T any] interface{ *T; Reset() }
type Sealed interface{ ~int; sealed() }
type Source[T any] interface{ Next() T }
type small interface{ int8 | int16 }
type named interface{ Name() string }
type Labelled interface{ named; Label() int }

func Decode[T any](text string) (out []T) { return }
func Sum[S ~[]E, E Number](all S) (sum E) { return }
func Fresh[T any, P Pointer[T]]() (p P) { return }
func Widen[T small | int32](x T) {}
func Ignore[_ any]() {}

type Pair[K comparable, V any] struct{ Key K; Value V }
func (p Pair[A, B]) First() (a A) { return }
func (p *Pair[K, _]) Rename(keys ...K) {}

type List[T any] []T
type Marker[T any] struct{ hidden []int }
type Key[T comparable] struct{ of T }
type ByName[V any] = Pair[string, V]
type Counts = Pair[string, int]
type Numeric = Number
type Renamed struct{}
type Former = Renamed

var Zero Pair[int, int]
`

type oneImport struct{ pkg *types.Package }

func (i oneImport) Import(string) (*types.Package, error) { return i.pkg, nil }

func check(path, source string, imported *types.Package) (*types.Package, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, 0)
	if err != nil {
		return nil, err
	}
	return (&types.Config{Importer: oneImport{imported}}).Check(path, files, []*ast.File{file}, nil)
}

func compiled(t *testing.T, source string) *types.Package {
	t.Helper()
	pkg, err := check("hone/lib", source, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

// The program for a release stops compiling exactly when a change to a generic name can break a user's program.
func TestGenericNames(t *testing.T) {
	program, err := newUses(compiled(t, library), nil).source()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := check("released", string(program), compiled(t, library)); err != nil {
		t.Fatalf("%v\n%s", err, program)
	}

	for _, c := range []struct {
		name, old, new string
		breaks         bool
	}{
		{"a function is removed", "func Decode", "func decode", true},
		{"a function's result changes", "(out []T)", "(out T)", true},
		{"a function accepts fewer types", "Decode[T any]", "Decode[T comparable]", true},
		{"a function accepts more types", "small | int32", "small | int32 | int64", false},
		{"a function needs another type argument", "Decode[T any]", "Decode[T, U any]", true},
		{"a type parameter is renamed", "[T small | int32](x T)", "[U small | int32](x U)", false},
		{"a blank type parameter accepts fewer types", "[_ any]", "[_ Number]", true},
		{"an unexported constraint loses a type", "int8 | int16", "int8", true},
		{"a constraint loses a type", "~int | ~float64", "~int", true},
		{"a constraint gains a type that lacks operators", "~int | ~float64", "~int | ~float64 | ~string", true},
		{"a generic constraint gains a method", "Reset()", "Reset(); Close()", true},
		{"a constraint with an unexported method is removed", "type Sealed", "type gone", true},
		{"an interface's method changes", "Next() T", "Next() *T", true},
		{"an embedded interface loses a method", "Name() string", "", true},
		{"a field changes", "Value V", "Value *V", true},
		{"a field is added", "Value V", "Value V; Count int", false},
		{"a method changes", "(keys ...K)", "(keys []K)", true},
		{"a method needs a pointer", "(p Pair[A, B])", "(p *Pair[A, B])", true},
		{"an underlying type changes", "List[T any] []T", "List[T any] map[int]T", true},
		{"a type without members accepts fewer types", "Marker[T any]", "Marker[T Number]", true},
		{"a type is no longer comparable", "of T", "of []T", true},
		{"a generic alias changes", "Pair[string, V]", "Pair[int, V]", true},
		{"an alias of an instance changes", "Pair[string, int]", "Pair[string, bool]", true},
		{"an alias becomes a type of its own", "Former = Renamed", "Former Renamed", true},
		{"a variable changes", "Pair[int, int]", "Pair[int, bool]", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if strings.Count(library, c.old) != 1 {
				t.Fatalf("%q is not in the library exactly once", c.old)
			}
			_, err := check("released", string(program), compiled(t, strings.Replace(library, c.old, c.new, 1)))
			if (err != nil) != c.breaks {
				t.Errorf("breaks: %t, want %t (%v)", err != nil, c.breaks, err)
			}
		})
	}
}

func TestUnwritableConstraintIsAnError(t *testing.T) {
	_, err := newUses(compiled(t, "package lib\nfunc Use[T interface{ sealed() }]() {}"), nil).source()
	if err == nil || !strings.Contains(err.Error(), "lib.Use") {
		t.Errorf("got %v, want an error that names the function", err)
	}
}
