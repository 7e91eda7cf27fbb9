package project

import (
	"path/filepath"
	"regexp"
	"strings"

	"hone/internal/lists"
)

var (
	// loadsModule matches the lines that may load a module by its name: those of Python, JavaScript, Lua, R and others.
	loadsModule = regexp.MustCompile(
		`(?m)^.*(\bimport\s*\([^)]*\)|\b(import|require|source|include|use|using)\b|\s-m\s).*$`)
	// loadsAnyModule matches code that computes the name of a module.
	loadsAnyModule = regexp.MustCompile(`\b(importlib|__import__|runpy|hydra)\b`)
)

// referenceIndex finds the files to which a text refers: by name, by a pattern such as *.csv, or by importing them
// or the package that they are in. The time of a search does not depend on the number of other files.
type referenceIndex struct {
	// byName has the files of each name and pattern, and isPrefix all prefixes of its keys.
	byName   map[string][]string
	isPrefix map[string]bool
	byModule map[string][]string
}

func indexReferences(files []string) *referenceIndex {
	x := &referenceIndex{byName: map[string][]string{}, isPrefix: map[string]bool{}, byModule: map[string][]string{}}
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
	for last := range len(name) {
		x.isPrefix[name[:last+1]] = true
	}
}

// take returns the files to which a text refers, sorted. It skips the references that an earlier text has made.
func (x *referenceIndex) take(text string) []string {
	var files []string
	for start := range len(text) {
		for end := start + 1; end <= len(text) && x.isPrefix[text[start:end]]; end++ {
			files = append(files, x.byName[text[start:end]]...)
			delete(x.byName, text[start:end])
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
	if !loadsAnyModule.MatchString(text) {
		text = strings.Join(loadsModule.FindAllString(text, -1), "\n")
	}
	return wordsOf(text)
})
