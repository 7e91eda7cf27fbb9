package realdata

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/internal/usertext"
)

// A file that is skipped for its encoding would leave images without their labels, or outside their split.
func TestLabelsInWindows1252AreRefusedAndNotSkipped(t *testing.T) {
	const class = "pi\xe8ce"
	for name, files := range map[string]map[string]string{
		"a.json":      {"a.json": `{"info": "` + class + `", "images": [{"id": 1, "file_name": "a.png"}], "annotations": []}`},
		"b.json":      {"b.json": `{"shapes": [{"label": "` + class + `", "points": [[0, 0], [1, 1]]}], "imagePath": "b.png"}`},
		"a.csv":       {"a.csv": "file,label,x1,y1,x2,y2\na.png," + class + ",0,0,1,1\n"},
		"classes.txt": {"classes.txt": class, "a.txt": "0 0.5 0.5 0.1 0.1"},
		"val.txt":     {"train.txt": "b.png", "val.txt": "a.png\n" + class + ".png"},
	} {
		dir := t.TempDir()
		files["a.png"] = ""
		files["b.png"] = ""
		for file, content := range files {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		set, err := Open(dir, Options{})
		if err == nil {
			err = set.ReadObjects()
		}
		if !errors.Is(err, usertext.ErrEncoding) || strings.Count(err.Error(), name) != 1 {
			t.Errorf("%s: %v", name, err)
		}
	}
}
