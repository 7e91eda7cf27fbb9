package groundtruth

import (
	"path"
	"strings"
	"testing"

	"hone/dataset/files/realdata"
	"hone/internal/lists"
)

func TestFlatNamesHaveDistinctStemsAndLeadBackToTheirExamples(t *testing.T) {
	for _, files := range [][]string{
		{"a/one.png", "b/two.png"},
		{"a/1.png", "b/1.png"},
		{"a/Cat.png", "b/cat.png"},
		{"Cat.png", "cat.png"},
		{"cat.png", "cat.jpg"},
		{"a/b_1.png", "a_b/1.png", "c/1.png"},
		{"007.png", "7.png"},
	} {
		examples := make([]realdata.Example, len(files))
		for i, file := range files {
			examples[i].Image = file
		}
		index := NewIndex("", files)
		index.addFlatNames(examples)

		names := FlatNames(examples)
		stems := lists.Map(names, func(name string) string { return strings.TrimSuffix(name, path.Ext(name)) })
		if len(lists.Set(lists.Map(stems, strings.ToLower))) != len(files) {
			t.Errorf("%q become %q", files, names)
		}
		for i, stem := range stems {
			if found, err := index.FindImage(stem); found != i {
				t.Errorf("%s, the stem of %s, refers to %d: %v", stem, files[i], found, err)
			}
		}
	}
}
