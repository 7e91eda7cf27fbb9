package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"path/filepath"
	"strings"
)

// listNames prints the exported names of the public packages in a source tree, such as api.Client and api.Client.Status.
// It compiles nothing, so it is also quick for a commit that has never been built.
func listNames(w io.Writer, root string) error {
	tree := &sourceTree{root: root, files: token.NewFileSet(), packages: map[string]*types.Package{}}
	for _, folder := range promised {
		pkg, err := tree.Import("hone/" + folder)
		if err != nil {
			return err
		}

		for _, name := range pkg.Scope().Names() {
			object := pkg.Scope().Lookup(name)
			if !object.Exported() {
				continue
			}

			fmt.Fprintf(w, "%s.%s\n", pkg.Name(), name)
			for _, member := range membersOf(object) {
				if member.Exported() {
					fmt.Fprintf(w, "%s.%s.%s\n", pkg.Name(), name, member.Name())
				}
			}
		}
	}
	return nil
}

// membersOf returns the fields and methods of a type, also through an alias. Other objects have none.
func membersOf(object types.Object) (members []types.Object) {
	if _, isType := object.(*types.TypeName); !isType {
		return nil
	}

	receiver := object.Type()
	if !types.IsInterface(receiver) {
		receiver = types.NewPointer(receiver)
	}
	for method := range types.NewMethodSet(receiver).Methods() {
		members = append(members, method.Obj())
	}

	if definition, isStruct := object.Type().Underlying().(*types.Struct); isStruct {
		for field := range definition.Fields() {
			members = append(members, field)
		}
	}
	return members
}

// sourceTree imports Hone's packages by type-checking their declarations.
type sourceTree struct {
	root     string
	files    *token.FileSet
	packages map[string]*types.Package // by import path
}

// Import fails for the packages of other modules. Their types become invalid, which changes no name of Hone's.
func (s *sourceTree) Import(path string) (*types.Package, error) {
	if pkg, isChecked := s.packages[path]; isChecked {
		return pkg, nil
	}
	folder, isOwn := strings.CutPrefix(path, "hone/")
	if !isOwn {
		return nil, errors.ErrUnsupported
	}

	found, err := build.ImportDir(filepath.Join(s.root, folder), 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range found.GoFiles {
		file, err := parser.ParseFile(s.files, filepath.Join(found.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}

	// With an error handler, the checker continues after the failed imports.
	config := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
	pkg, _ := config.Check(path, s.files, files, nil)
	s.packages[path] = pkg
	return pkg, nil
}
