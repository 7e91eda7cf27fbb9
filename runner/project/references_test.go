package project

import (
	"os"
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

func TestARepeatedScanSeesNewFilesAndEdits(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, step := range []struct{ file, content, want string }{
		{"render.py", `load("sky_{n}.hdr")`, "render.py"},
		{"sky_1.hdr", "", "render.py sky_1.hdr"},
		{"sea_1.hdr", "", "render.py sky_1.hdr"},
		{"render.py", `load("sea_{n}.hdr")`, "render.py sea_1.hdr"},
	} {
		if err := os.WriteFile(step.file, []byte(step.content), 0o644); err != nil {
			t.Fatal(err)
		}
		paths := readProgram("python render.py", []string{"render.py"}).paths()
		if got := strings.Join(paths, " "); got != step.want {
			t.Errorf("after writing %s, the paths are %q, want %q", step.file, got, step.want)
		}
	}
}
