package realdata

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

func TestAFolderThatIsNamedAfterALevelIsAClass(t *testing.T) {
	for _, c := range []struct{ levels, folders, wantRead, wantClasses string }{
		{"gloves masks", "gloves masks", "gloves masks", "gloves masks"},
		{"gloves masks", "Masks other", "Masks other", "Masks other"},
		{"images labels", "images labels", "images labels", "images labels"},
		{"train test", "test train", "test train", "test train"},
		{"car train", "train/car train/train val/car val/train", "val/car val/train", "car train"},
		{"car train", "train val", "val", ""},
		{"gloves masks", "images masks", "images", ""},
	} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq(c.folders) {
			name = filepath.Join(dir, name)
			if err := os.MkdirAll(name, 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name+"/0.png", nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		levels := lists.Map(strings.Fields(c.levels), func(name string) loop.Level { return loop.Level{Name: name} })
		space := &loop.Space{Factors: []loop.Factor{{Name: "item", Kind: space.Categorical, Levels: levels}}}

		set, err := Open(dir, Options{Space: space, ClassFactor: "item"})
		if err != nil {
			t.Fatal(err)
		}
		set.KeepMainFiles()

		read := strings.Join(lists.Map(set.Images, filepath.Dir), " ")
		classes := strings.Join(lists.SortedValues(set.ClassFolders()), " ")
		if read != c.wantRead || classes != c.wantClasses {
			t.Errorf("%+v: got the folders %q and the classes %q", c, read, classes)
		}
	}
}
