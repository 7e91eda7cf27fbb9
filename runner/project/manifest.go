package project

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/api/code"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file turns the generator's inputs into the manifest that identifies it on a shared server.

var (
	// environmentNames are the files that package managers read without being told to.
	environmentNames = strings.Fields(`pyproject.toml uv.lock uv.toml .python-version requirements*.txt constraints*.txt
		poetry.lock Pipfile* pixi.toml pixi.lock environment.y*ml package.json package-lock.json yarn.lock pnpm-lock.yaml`)
	// machinePath matches what belongs to a machine's image or has no content.
	machinePath = regexp.MustCompile(`^/(bin|sbin|etc|lib\w*|opt|usr|snap|System|Library|Applications)/|^/.*/bin/[^/]+$`)
)

// selection decides which of the inputs a manifest has.
type selection struct {
	*GeneratorInputs
	declared, installed, explicit, tests, ignored pathSet
	isToolState                                   func(name string) bool
}

// Manifest lists the inputs that workers need, without their digests. docs/team.md has the rules.
func (in *GeneratorInputs) Manifest(ctx context.Context) (*code.Manifest, error) {
	p := in.sources.project
	m := &code.Manifest{
		Command: p.GeneratorCommand(),
		Edits:   ReadEdits(p.GeneratorCommand()),
		Install: p.Install,
	}
	s := &selection{
		GeneratorInputs: in,
		declared:        p.addDeclared(m),
		installed:       in.installedFiles(),
		tests:           lists.Set(lists.Map(p.Script.EvaluationData(), resolve)),
		isToolState:     toolStateTest(),
	}

	candidates := lists.Set(lists.SortedKeys(in.Files))
	maps.Copy(candidates, s.declared)
	maps.Copy(candidates, s.installed)
	names := lists.SortedKeys(candidates)
	var err error
	s.ignored, err = ignoredByGit(ctx, names)
	if err != nil {
		return nil, err
	}

	s.explicit = s.explicitPaths()
	installsSources := p.Install != "" && isPackage()
	for _, name := range lists.Filter(names, s.includes) {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}

		f := inputFile(name, info)
		f.IsNamed = s.declared[name] || (in.ofGenerator.covers(name) && !isCheckpoint(name))
		f.IsInstalled = s.installed[name] || installsSources
		staysByDefault := !filepath.IsLocal(name) || s.ignored.covers(name)
		f.IsUnsent = filepath.IsAbs(name) || (staysByDefault && !s.declared[name])
		m.Files = append(m.Files, f)
	}
	m.Folders = lists.Filter(lists.SortedKeys(s.explicit), func(path string) bool {
		return filepath.IsLocal(path) && filetree.IsDir(path) && len(filetree.Entries(path)) == 0
	})
	return m, nil
}

// explicitPaths returns what the generator names. The bare name of an ignored file or of the trainer's data does not
// count, because the generator may write a labels.csv of its own.
func (s *selection) explicitPaths() pathSet {
	generator := *s.generator
	generator.files = lists.Set(lists.Filter(lists.SortedKeys(generator.files), func(name string) bool {
		return isCode(name) || (!s.trainingPaths.covers(name) && !s.ignored.covers(name))
	}))
	return lists.Set(append(generator.explicitPaths(), lists.SortedKeys(generator.files)...))
}

func inputFile(name string, info fs.FileInfo) code.InputFile {
	return code.InputFile{
		Path:         name,
		Bytes:        info.Size(),
		IsExecutable: info.Mode()&0o100 != 0,
		IsCode:       hasExtension(name, codeExtensions),
	}
}

func (s *selection) includes(name string) bool {
	switch {
	case isSecret(name), s.isToolState(name), s.tests.covers(resolve(name)), isReport(name):
		return false
	case slices.ContainsFunc(parentsOf(name), isExportedValidation):
		return false
	case s.declared[name], s.installed[name]:
		return true
	case s.isExempt(name), s.isTrainingData(name), machinePath.MatchString(name):
		return false
	case hasExtension(name, modelExtensions) && !s.generatorWords[strings.TrimPrefix(filepath.Ext(name), ".")]:
		return s.explicit.covers(name) // otherwise it is probably the trainer's
	case s.ignored.covers(name), !filepath.IsLocal(name), isExported(name):
		return s.explicit.covers(name)
	}
	return true
}

// isTrainingData reports whether the trainer names a file more closely than the generator does. Reuse takes such a
// file for an input if in doubt, but it may be real test data.
func (s *selection) isTrainingData(name string) bool {
	if hasExtension(name, codeExtensions) {
		return false
	}
	for path := name; path != "." && path != "/"; path = filepath.Dir(path) {
		switch {
		case s.explicit[path]:
			return false
		case s.trainingPaths[path]:
			isComposed := s.explicit.covers(path) && strings.Contains(s.generator.text, filepath.Base(path))
			return !isComposed
		}
	}
	return false
}

// resolve returns an absolute path without links.
func resolve(path string) string {
	absolute, _ := filepath.Abs(path) // the working directory is the project's
	if resolved, err := filepath.EvalSymlinks(absolute); err == nil {
		return resolved
	}
	return absolute
}

// addDeclared adds the variables of the key inputs to a manifest, and returns its files.
func (p *Project) addDeclared(m *code.Manifest) pathSet {
	files := pathSet{}
	if p.Inputs == nil {
		return files
	}

	m.Variables = map[string]string{}
	for _, entry := range *p.Inputs {
		pattern := os.Expand(entry, func(name string) string {
			m.Variables[name] = code.DigestOfVariable(name)
			return os.Getenv(name)
		})
		walkDeclared(expandPattern(pattern), func(name string, _ fs.FileInfo) { files[filepath.Clean(name)] = true })
	}
	return files
}

// installedFiles returns the files that decide the result of the key install.
func (in *GeneratorInputs) installedFiles() pathSet {
	files := pathSet{}
	install := in.sources.project.Install
	if install == "" {
		return files
	}

	patterns := environmentNames
	if isPackage() {
		patterns = slices.Concat(patterns, []string{"README*"}) // its metadata may include that
	}
	for _, entry := range filetree.Entries(".") {
		if !filetree.IsDir(entry.Name()) && matchesAny(entry.Name(), patterns) {
			files[entry.Name()] = true
		}
	}

	program := readProgram(install, in.sources.names())
	named := pathSet(lists.Set(program.withIndirectPaths().explicitPaths()))
	maps.Copy(named, lists.Set(program.explicitPaths()))
	for name := range in.Files {
		if (program.files[name] || named.covers(name)) && !filepath.IsAbs(name) {
			files[name] = true
		}
	}
	return files
}

// isPackage reports whether an installation may copy or compile the project's own code.
func isPackage() bool {
	metadata, _ := os.ReadFile("pyproject.toml") // most projects have none
	return strings.Contains(string(metadata), "[build-system]") || Exists("setup.py")
}
