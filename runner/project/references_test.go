package project

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
)

// refersTo is the naive form of referenceIndex.
func refersTo(text, file string) bool {
	extension := filepath.Ext(file)
	if strings.Contains(text, filepath.Base(file)) || (extension != "" && strings.Contains(text, "*"+extension)) {
		return true
	}
	isImported := func(module string) bool { return slices.Contains(importedWords(text), module) }
	modules := strings.Split(strings.TrimSuffix(file, extension), "/")
	return hasExtension(file, codeExtensions) && slices.ContainsFunc(modules, isImported)
}

func TestTheIndexFindsTheReferencesThatANaiveSearchDoes(t *testing.T) {
	names := rapid.StringMatching(`([ab]/)?[abé]{1,2}(\.py|\.csv)?`)
	texts := rapid.StringMatching(`([abé */\n]|\.py|\.csv|import | runpy ){0,20}`)
	rapid.Check(t, func(t *rapid.T) {
		files := rapid.SliceOf(names).Draw(t, "files")
		index := indexReferences(files)

		var got, want []string
		for _, text := range rapid.SliceOf(texts).Draw(t, "texts") {
			got = append(got, index.take(text)...)
			want = append(want, lists.Filter(files, func(file string) bool { return refersTo(text, file) })...)
			if !slices.Equal(lists.SortedKeys(lists.Set(got)), lists.SortedKeys(lists.Set(want))) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	})
}
