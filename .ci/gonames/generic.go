package main

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// This file handles generic names. The tool writes a Go program that uses every exported name, and that stops compiling
// if one of them changes incompatibly. In the methods of uses, u.line emits a line of that program, and u.text returns
// the source text of a type.

// instance is an exported name as the program uses it. A generic name is instantiated with the type parameters of a
// function that repeats its constraints, so that the function compiles only while every type argument is still
// accepted.
type instance struct {
	name string // such as api.QueryRows[T]
	typ  types.Type
	// parameters are the declarations, such as "T any", and arguments their names. Both are empty if it is not generic.
	parameters, arguments []string
}

// instantiate returns the instance of an exported name. It fails if other packages cannot write a constraint.
func (u *uses) instantiate(object types.Object) (inst instance, err error) {
	inst = instance{name: u.pkg.Name() + "." + object.Name(), typ: object.Type()}
	switch object.(type) {
	case *types.Const, *types.Var: // the type may be an instance, which reports the parameters of its origin
		return inst, nil
	}

	generic, ok := inst.typ.(interface{ TypeParams() *types.TypeParamList })
	if !ok || generic.TypeParams().Len() == 0 {
		return inst, nil
	}

	var arguments []types.Type
	for p := range generic.TypeParams().TypeParams() {
		constraint := u.typeText(u.expanded(p.Constraint()))
		if constraint == unnameable {
			return inst, fmt.Errorf(
				"%s: other packages cannot write the constraint %s, so it cannot be recorded: export it",
				inst.name, p.Constraint())
		}

		// A blank parameter needs a name, to be passed on as an argument.
		if p.Obj().Name() == "_" {
			p = types.NewTypeParam(types.NewTypeName(0, nil, fmt.Sprint("Blank", p.Index()), nil), p.Constraint())
		}
		arguments = append(arguments, p)
		inst.parameters = append(inst.parameters, p.Obj().Name()+" "+constraint)
		inst.arguments = append(inst.arguments, p.Obj().Name())
	}

	inst.name += bracketed(inst.arguments)
	inst.typ, err = types.Instantiate(nil, inst.typ, arguments, false)
	return inst, err
}

// expanded replaces the unexported interfaces in an interface or a constraint by their definitions, so that another
// package can write it. A type that mentions nothing hidden is returned as it is.
func (u *uses) expanded(t types.Type) types.Type {
	if !u.hidden(t, map[types.Type]bool{}) {
		return t
	}

	switch under := t.Underlying().(type) {
	case *types.Interface:
		var embedded []types.Type
		for e := range under.EmbeddedTypes() {
			embedded = append(embedded, u.expanded(e))
		}
		return types.NewInterfaceType(slices.Collect(under.ExplicitMethods()), embedded)
	case *types.Union:
		var terms []*types.Term
		for term := range under.Terms() {
			terms = append(terms, types.NewTerm(term.Tilde(), u.expanded(term.Type())))
		}
		return types.NewUnion(terms)
	}

	return t
}

// bracketed returns a list of type parameters or arguments, such as "[K, V]", or nothing for an empty one.
func bracketed(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return "[" + strings.Join(list, ", ") + "]"
}

// withTypeParams calls emit where the instance's type parameters are in scope.
func (u *uses) withTypeParams(inst instance, emit func()) {
	if len(inst.parameters) > 0 {
		u.line("func _%s() {", bracketed(inst.parameters))
		defer u.line("}")
	}
	emit()
}

// unused returns a name for one more type parameter.
func (inst instance) unused() string {
	name := "T"
	for slices.Contains(inst.arguments, name) {
		name += "_"
	}
	return name
}

// parametersWith returns the instance's list of type parameters, with one more that has the constraint.
func (inst instance) parametersWith(constraint string) string {
	return bracketed(slices.Concat(inst.parameters, []string{inst.unused() + " " + constraint}))
}

// satisfiesDecl emits a type with a constrained parameter. It returns a declaration that compiles only if argument
// satisfies the constraint.
func (u *uses) satisfiesDecl(inst instance, constraint, argument string) string {
	u.helperTypeCount++
	typeName := fmt.Sprintf("%sKind%d", u.pkg.Name(), u.helperTypeCount)
	u.line("type %s%s struct{}", typeName, inst.parametersWith(constraint))
	return "var _ " + typeName + bracketed(slices.Concat(inst.arguments, []string{argument}))
}

// implies emits an assertion that every type that satisfies one constraint also satisfies the other:
//
//	type apiKind1[T Other] struct{}
//	func _[T One]() { var _ apiKind1[T] }
func (u *uses) implies(inst instance, one, other string) {
	satisfies := u.satisfiesDecl(inst, other, inst.unused())
	u.line("func _%s() { %s }", inst.parametersWith(one), satisfies)
}
