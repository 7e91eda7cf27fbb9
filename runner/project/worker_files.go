package project

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"hone/api/code"
	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// This file describes a generator in a worker's own folder, which need not be a whole project.

// EditsFile returns the file whose key edit a command applies, or "".
func EditsFile(command string) string {
	file, _, _ := strings.Cut(placeholder.Parse(command).Files["edit"], "#")
	return file
}

// ReadEdits returns [code.Manifest].Edits for a command.
func ReadEdits(command string) string {
	file := EditsFile(command)
	if file != "hone.yaml" && file != "hone.yml" { // any other file is an input itself
		return ""
	}
	text, _ := os.ReadFile(file) // starting the generator reports a missing file
	return editsOf(text)
}

// editsOf reduces hone.yaml to its key edit, so that the other keys do not change the generator's identity.
func editsOf(settings []byte) string {
	var document struct{ Edit yaml.Node }
	if yaml.Unmarshal(settings, &document) != nil || document.Edit.IsZero() {
		return ""
	}
	text, _ := yaml.Marshal(map[string]*yaml.Node{"edit": plainNode(&document.Edit, 0)}) // a parsed node can be written
	return string(text)
}

// plainNode returns a copy without comments and aliases.
func plainNode(n *yaml.Node, depth int) *yaml.Node {
	const maxDepth = 16 // an alias may contain itself
	if n.Alias != nil && depth < maxDepth {
		return plainNode(n.Alias, depth+1)
	}
	content := lists.Map(n.Content, func(child *yaml.Node) *yaml.Node { return plainNode(child, depth+1) })
	return &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Content: content}
}

// maxSearchedFiles bounds the search for a generator's code, which delays a worker's start.
const maxSearchedFiles = 300

// readInAnyFolder reads the generator's code in a folder that may be a home or a large repository. It searches only the
// subfolders that the code mentions. If those have too many files, it returns what it has found without them.
func (p *Project) readInAnyFolder() (generator *programText, isComplete bool) {
	scripts := lists.Filter(lists.Map(pathWords(p.Generator), filepath.Clean), func(name string) bool {
		return Exists(name) && hasExtension(name, slices.Concat(codeExtensions, configExtensions))
	})
	generator = readProgram(p.Generator, scripts)
	if resolve(".") == "/" {
		return generator, false
	}

	searched := map[string]bool{}
	for range 3 {
		visited := 0
		candidates := p.listFilesExcept(func(name string) bool {
			visited++
			isOtherFolder := filepath.Dir(name) == "." && !searched[name] && filetree.IsDir(name)
			return isOtherFolder || p.ignores(name) || visited > code.MaxFiles
		})
		if len(candidates) > maxSearchedFiles {
			return generator, false
		}
		generator = readProgram(p.Generator, append(lists.SortedKeys(candidates), scripts...))
		searched = lists.Set(wordsOf(generator.text))
	}
	return generator, true
}

// NamedFiles returns a manifest of the files that a command names, directly or through its code.
func NamedFiles(command string) (*code.Manifest, error) {
	m := &code.Manifest{Command: command, Edits: ReadEdits(command)}
	p := &Project{Settings: Settings{Generator: strings.ReplaceAll(command, "{edit=hone.", "") + "\n" + m.Edits}}

	generator, isComplete := p.readInAnyFolder()

	files := map[string]code.InputFile{}
	isToolState := toolStateTest()
	skip := func(name string) bool {
		return len(files) >= code.MaxFiles || isScratch(name) || isCheckpoint(name) || isSecret(name) || isToolState(name)
	}
	var data []string
	if isComplete {
		data = slices.DeleteFunc(generator.explicitPaths(), filepath.IsAbs)
	}
	for _, path := range slices.Concat(lists.SortedKeys(generator.files), data) {
		walkData(path, skip, func(name string, info fs.FileInfo) {
			f := inputFile(name, info)
			f.IsNamed = true
			if f.IsCode || (!filepath.IsAbs(name) && !isOwnStream(info)) {
				files[name] = f
			}
		})
	}
	m.Files = lists.SortedValues(files)
	return m, m.Read()
}
