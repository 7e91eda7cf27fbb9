package project

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"hone/api/code"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/program/placeholder"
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

// NamedFiles returns a manifest of the files that a command names, directly or through its code.
func NamedFiles(command string) (*code.Manifest, error) {
	m := &code.Manifest{Command: command, Edits: ReadEdits(command)}
	p := &Project{Settings: Settings{Generator: strings.ReplaceAll(command, "{edit=hone.", "") + "\n" + m.Edits}}

	// The folder may be a home or the root, so only the subfolders that the code mentions are searched.
	var generator *programText
	searched := map[string]bool{}
	for range 3 {
		candidates := p.listFilesExcept(func(name string) bool {
			isOtherFolder := filepath.Dir(name) == "." && !searched[name] && filetree.IsDir(name)
			return isOtherFolder || p.ignores(name)
		})
		generator = readProgram(p.Generator, lists.SortedKeys(candidates))
		if resolve(".") != "/" {
			searched = lists.Set(word.FindAllString(generator.text, -1))
		}
	}

	files := map[string]code.InputFile{}
	isToolState := toolStateTest()
	skip := func(name string) bool {
		return len(files) >= code.MaxFiles || isScratch(name) || isCheckpoint(name) || isSecret(name) || isToolState(name)
	}
	data := lists.Filter(generator.explicitPaths(), func(path string) bool { return !filepath.IsAbs(path) && resolve(".") != "/" })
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
