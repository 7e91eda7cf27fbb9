package export

import (
	"io/fs"
	"os"
	"strings"
	"testing"

	"hone/api"
)

func TestHeldOutSamplesTakeThePlaceOfYOLOValidationData(t *testing.T) {
	album := newAlbum(t, 30)
	f := Folder{Dir: newDir(t), Format: "yolo", Validation: validationFolder(t, yoloValidation), Warn: func(string) {}}
	f.IsLasting = true
	f.HoldsOut = true
	data := os.DirFS(f.Dir)

	for range 2 {
		if err := f.Update(t.Context(), api.New(album.URL), "loop@2", Progress{Note: t.Logf}); err != nil {
			t.Fatal(err)
		}

		counts := map[string]int{"images/*": 27, "labels/*": 27, "val/images/r*": 3, "val/labels/r*": 3, "val*/*/v.*": 0}
		for pattern, want := range counts {
			if files, _ := fs.Glob(data, pattern); len(files) != want {
				t.Errorf("%s matches %q, want %d files", pattern, files, want)
			}
		}
		if text, _ := fs.ReadFile(data, "data.yaml"); !strings.Contains(string(text), "\nval: val/images\n") {
			t.Errorf("data.yaml is\n%s", text)
		}
	}
}
