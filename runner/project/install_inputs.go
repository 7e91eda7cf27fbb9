package project

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file finds the files that decide the result of the key install.

var (
	// environmentNames are the files that package managers read without being told to.
	environmentNames = strings.Fields(`pyproject.toml uv.lock uv.toml .python-version requirements*.txt constraints*.txt
		poetry.lock Pipfile* pixi.toml pixi.lock environment.y*ml package.json package-lock.json yarn.lock pnpm-lock.yaml`)
	// projectArgument matches the project's folder as an argument or a requirement, but not the shell's command ".".
	projectArgument = regexp.MustCompile(`(?m)([^\s;&|(][ \t]+|-e|=|file:|\\\n\s*)["']?\./?(["'\[;)\s]|$)|` +
		`^\s*\./?(\[.*)?\s*$|(\$PWD|\$\{PWD\}|\$\(pwd\))/?(["'\[\s]|$)|-m build\b|\b(uv|poetry|pdm|hatch) build\b`)
	// packageSetting matches what makes a package manager build the project, or a part of it, without being told to.
	packageSetting = regexp.MustCompile(`\[(build-system|tool\.poetry|tool\.uv\.workspace)\]|` +
		`\b(package|distribution)\s*=\s*true|[{,]\s*path\s*=`)
)

// installedFiles returns the files that the installation names or finds, and reports whether it may also copy or
// compile the project's own code.
func (in *GeneratorInputs) installedFiles() (files pathSet, installsSources bool) {
	files = pathSet{}
	install := in.sources.project.Install
	if install == "" {
		return files, false
	}

	program := readProgram(install, in.sources.names())
	installsSources = installsProject(program)
	for _, entry := range filetree.Entries(".") {
		name := entry.Name()
		mayBeInMetadata := installsSources && strings.HasPrefix(name, "README")
		if !filetree.IsDir(name) && (matchesAny(name, environmentNames) || mayBeInMetadata) {
			files[name] = true
		}
	}

	named := pathSet(lists.Set(program.withIndirectPaths().explicitPaths()))
	maps.Copy(named, lists.Set(program.explicitPaths()))
	for name := range in.Files {
		if (program.files[name] || named.covers(name)) && !filepath.IsAbs(name) {
			files[name] = true
		}
	}
	return files, installsSources
}

// installsProject reports whether the project is a package, or an installation is given its whole folder.
func installsProject(installation *programText) bool {
	texts := []string{installation.text}
	if strings.Contains(installation.commands, "make") {
		texts = append(texts, textOf("Makefile"))
	}
	for name := range installation.files {
		if hasExtension(name, []string{".txt", ".in"}) {
			requirements, _ := os.ReadFile(name) // the installation reports the error
			texts = append(texts, withoutComments(string(requirements)))
		}
	}
	metadata := textOf("pyproject.toml") + textOf("pixi.toml") + textOf("Pipfile")
	isPackage := Exists("setup.py") || packageSetting.MatchString(metadata)
	return isPackage || projectArgument.MatchString(strings.Join(texts, "\n"))
}
