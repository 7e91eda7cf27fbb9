package project

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// A program's interpreter and its packages are not its source. This file recognises them, so that they are not read.

// isInstallation reports whether a folder is an installation of Python, or has the programs or packages of one. A path
// further down, such as the fonts of one package, is ordinary data.
func isInstallation(dir string) bool {
	parent := filepath.Dir(dir)
	switch filepath.Base(dir) {
	case "bin", "lib", "lib64", "include", "shims", "versions", "envs":
		return (parent != "." && isPrefix(parent)) || isPrefix(dir)
	case "site-packages", "dist-packages":
		return strings.HasPrefix(filepath.Base(parent), "python")
	}
	return filetree.IsDir(dir) && isPrefix(dir)
}

// isPrefix reports whether a folder is a virtual or conda environment, the root of pyenv, or the prefix of a Python.
func isPrefix(dir string) bool {
	has := func(name string) bool { return Exists(filepath.Join(dir, name)) }
	hasStandardLibrary := func(entry os.DirEntry) bool { return has("lib/" + entry.Name() + "/os.py") }
	return has("pyvenv.cfg") || has("conda-meta/history") || (has("shims") && has("versions")) ||
		(has("bin/python3") && slices.ContainsFunc(filetree.Entries(filepath.Join(dir, "lib")), hasStandardLibrary))
}

// textOf is like rawTextOf, but takes a binary for no code. Of one that belongs to the project, it keeps the words that
// may name the project's files.
func textOf(name string) string {
	text := rawTextOf(name)
	if filepath.Ext(name) != "" || !strings.Contains(text, "\x00") {
		return text
	}

	isInterpreter := filepath.IsAbs(name) || isInstallation(filepath.Dir(name)) || isInstallation(filepath.Dir(resolve(name)))
	if isInterpreter {
		return ""
	}
	isRelative := func(word string) bool { return !strings.ContainsAny(word[:1], "/~$") }
	return strings.Join(lists.Filter(pathWords(text), isRelative), "\n")
}

// WithInstallations returns sources whose data are identified as up to version 0.5, which read binaries as code, and
// installations as data.
func (s *Sources) WithInstallations() *Sources {
	p := *s.project
	p.readsInstallations = true
	return &Sources{project: &p, files: s.files, outputs: s.outputs, code: s.code}
}
