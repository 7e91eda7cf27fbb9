package export

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/dataset/files/labelled"
	"hone/dataset/files/realdata"
	"hone/loop"
)

func TestAnExportNumbersTheClassesAsTheTrainingDid(t *testing.T) {
	training := Numbering{Format: "coco", Classes: []api.NumberedClass{{Number: 3, Name: "person"}, {Number: 7, Name: "Bolt"}}}
	for format, want := range map[string]string{
		"coco": `"id":7,"name":"bolt"`,
		"yolo": "  0: \"person\"\n  1: \"bolt\"\n  2: \"nut\"\n",
	} {
		dir := newDir(t)

		_, err := newAlbum(t, 2).export(t, Options{Dir: dir, Format: format, ShardBytes: 1 << 20, Numbering: training})

		written := tree(t, dir)
		if got := written["/annotations.json"] + written["/data.yaml"]; err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %v; want %s in %s", format, err, want, got)
		}
	}
}

func TestAnExportGivesRealExamplesTheirShare(t *testing.T) {
	files := map[string]string{"classes.txt": "Nut", "images/a.png": "", "labels/a.txt": "0 0.5 0.5 1 1"}
	set, err := labelled.Read(validationFolder(t, files), realdata.Options{Format: "yolo"})
	if err != nil {
		t.Fatal(err)
	}
	album := newAlbum(t, 6)
	options := Options{Dir: newDir(t), Format: "yolo", ShardBytes: 1 << 20}

	for _, copies := range []int{6, 2} {
		options.Mixing = &Mixing{Set: set, Share: float64(copies) / float64(copies+6)}
		_, err := album.export(t, options)

		written, _ := filepath.Glob(options.Dir + "/*/real-*")
		if err != nil || len(written) != 2*copies {
			t.Errorf("%v; want %d images with their labels, got %v", err, copies, written)
		}
	}

	options.Mixing = nil
	if _, err := album.export(t, options); !errors.Is(err, loop.ErrConflict) {
		t.Errorf("an export without the examples would drop their annotations, but got %v", err)
	}
}
