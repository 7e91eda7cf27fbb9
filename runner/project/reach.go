package project

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file decides which files a generator can depend on, although it does not name their paths.

var (
	letters = regexp.MustCompile(`\pL+`)
	// sceneExtensions mark the files that refer to others in ways that Hone does not read.
	sceneExtensions = strings.Fields(`.blend .usd .usda .usdc .gltf .obj .fbx .dae .urdf .sdf .xml .pbrt .pov .hip .ma .mb
		.tscn .unity .uproject .tex .html .ipynb`)
	// listsProject matches code that lists its own folder, or searches all folders.
	listsProject = regexp.MustCompile(`\b(listdir|scandir|walk|readdir\w*|list\.files)\((\)|["']\./?["']|os\.|[A-Z_]+\))|` +
		`(cwd\(\)|Path\((["']\.["'])?\)|\.parent|\b[A-Z_]{3,})\.(iterdir|r?glob|walk)\(|\bfind \.?/? ?-|\$\(ls\)|\bin \*;|` +
		`["' ](\./)?\*\*?/[\w*]`)
	// typePattern matches a pattern for all files of a type in an unknown folder.
	typePattern = regexp.MustCompile(`(?:^|[^/]|[}.")]/)\*(\.\w+)`)
	// plotterMark matches what plotting libraries write at the start of an image.
	plotterMark = regexp.MustCompile(`(?i)matplotlib|gnuplot`)
)

// vocabulary has the runs of letters in a text, in lower case.
type vocabulary map[string]bool

func vocabularyOf(text string) vocabulary {
	return lists.Set(letters.FindAllString(strings.ToLower(strings.Join(wordsOf(text), " ")), -1))
}

// canSpell reports whether a program could compose a path, apart from its extension, of its own words and of numbers.
func (v vocabulary) canSpell(path string) bool {
	parts := letters.FindAllString(strings.ToLower(strings.TrimSuffix(path, filepath.Ext(path))), -1)
	return !slices.ContainsFunc(parts, func(part string) bool { return !v[part] })
}

// reach describes the files that a generator can find.
type reach struct {
	// named has the paths that it names, and the top folders of its code.
	named pathSet
	// words are those of its code, its levels, its settings, and the tables that it names.
	words vocabulary
	// types has the extensions of its patterns.
	types map[string]bool
	// isUnbounded says that its text does not show what it reads.
	isUnbounded bool
}

func (in *GeneratorInputs) readReach() *reach {
	r := &reach{named: maps.Clone(in.ofGenerator), types: map[string]bool{}}
	texts := []string{in.generator.withIndirectPaths().text}
	hasCode := false
	for _, name := range lists.SortedKeys(in.generator.files) {
		if hasExtension(name, codeExtensions) {
			hasCode = true
			r.named[topOf(name)] = filepath.IsLocal(name)
		} else if len(texts) <= maxSearchedFiles {
			texts = append(texts, string(leadingText(name)))
		}
	}
	r.words = vocabularyOf(strings.Join(texts, "\n"))
	for _, match := range typePattern.FindAllStringSubmatch(in.generator.text, -1) {
		r.types[match[1]] = true
	}

	isScene := func(name string) bool { return hasExtension(name, sceneExtensions) && r.mentions(name) }
	r.isUnbounded = !hasCode || listsProject.MatchString(in.generator.text) ||
		slices.ContainsFunc(lists.SortedKeys(in.Files), isScene)
	return r
}

// topOf returns the first part of a path.
func topOf(path string) string {
	top, _, _ := strings.Cut(path, "/")
	return top
}

// mentions reports whether the generator names a file, or could compose its name or that of its top folder.
func (r *reach) mentions(name string) bool {
	return r.named.covers(name) || r.words.canSpell(topOf(name))
}

// includes reports whether the generator can depend on a file. Programs find code and configuration by convention.
func (r *reach) includes(name string) bool {
	if r.named.covers(name) || hasExtension(name, codeExtensions) || hasExtension(name, configExtensions) {
		return true
	}
	return r.mentions(name) || ((r.isUnbounded || r.types[filepath.Ext(name)]) && !isFigure(name))
}

// isFigure reports whether a plotting library has written a file.
func isFigure(name string) bool {
	return hasExtension(name, []string{".png", ".svg"}) && plotterMark.Match(headOf(name))
}
