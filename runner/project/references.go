package project

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

var (
	// loadsModule matches the lines that may load a module by its name: those of Python, JavaScript, Lua, R and others.
	loadsModule = regexp.MustCompile(
		`(?m)^.*(\bimport\s*\([^)]*\)|\b(import|require|source|include|use|using)\b|\s-m\s).*$`)
	// dynamicLoaders are the words of code that computes the name of a module.
	dynamicLoaders = []string{"importlib", "__import__", "runpy", "hydra"}
)

// referenceIndex finds the files to which a text refers: by name, by a pattern such as *.csv, or by importing them
// or the package that they are in. The time of a search does not depend on the number of other files.
type referenceIndex struct {
	// byName has the files of each name and pattern, and prefixes all prefixes of its keys.
	byName   map[string][]string
	prefixes *prefixNode
	byModule map[string][]string
}

// prefixNode is a node of a trie. children[i] continues its prefix with labels[i].
type prefixNode struct {
	labels   []byte
	children []*prefixNode
	isName   bool
}

func (n *prefixNode) child(label byte) *prefixNode {
	if i := bytes.IndexByte(n.labels, label); i >= 0 {
		return n.children[i]
	}
	return nil
}

func indexReferences(files []string) *referenceIndex {
	x := &referenceIndex{byName: map[string][]string{}, prefixes: &prefixNode{}, byModule: map[string][]string{}}
	for _, file := range files {
		extension := filepath.Ext(file)
		x.addName(filepath.Base(file), file)
		if extension != "" {
			x.addName("*"+extension, file)
		}

		if hasExtension(file, codeExtensions) {
			for module := range strings.SplitSeq(strings.TrimSuffix(file, extension), "/") {
				x.byModule[module] = append(x.byModule[module], file)
			}
		}
	}
	return x
}

func (x *referenceIndex) addName(name, file string) {
	x.byName[name] = append(x.byName[name], file)
	node := x.prefixes
	for _, label := range []byte(name) {
		if node.child(label) == nil {
			node.labels = append(node.labels, label)
			node.children = append(node.children, &prefixNode{})
		}
		node = node.child(label)
	}
	node.isName = true
}

// take returns the files to which a text refers, sorted. It skips the references that an earlier text has made.
func (x *referenceIndex) take(text string) []string {
	var files []string
	for start := range len(text) {
		node := x.prefixes
		for end := start + 1; end <= len(text) && node != nil; end++ {
			node = node.child(text[end-1])
			if node != nil && node.isName {
				files = append(files, x.byName[text[start:end]]...)
				node.isName = false
			}
		}
	}

	for _, module := range importedWords(text) {
		files = append(files, x.byModule[module]...)
		delete(x.byModule, module)
	}
	return lists.SortedKeys(lists.Set(files))
}

// importedWords returns the words of a text that may name a module.
var importedWords = cachedByText(func(text string) []string {
	if !slices.ContainsFunc(wordsOf(text), func(word string) bool { return slices.Contains(dynamicLoaders, word) }) {
		text = strings.Join(loadsModule.FindAllString(text, -1), "\n")
	}
	return wordsOf(text)
})
