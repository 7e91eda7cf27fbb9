package export

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

func TestTheFormatFilesHasAFolderForEachKindAndAListOfTexts(t *testing.T) {
	s := newFakeServer(t, 2, 2, 1)
	s.replace(t, &s.rows[0], []loop.Member{
		{Ext: "image.png", Bytes: []byte("i")}, {Ext: "mask.png", Bytes: []byte("m")}, {Ext: "text.txt", Bytes: []byte("a\tb\n")},
	})
	s.replace(t, &s.rows[1], []loop.Member{{Ext: "text.txt", Bytes: []byte("c\nd")}, {Ext: "voice.wav", Bytes: []byte("v")}})
	s.list()
	dir := newDir(t)

	if _, err := s.export(t, Options{Dir: dir, Format: plainFiles, ShardSamples: 10, ShardBytes: 1 << 20, Order: OrderManifest}); err != nil {
		t.Fatal(err)
	}

	files := tree(t, dir)
	first, second := s.rows[0].Key, s.rows[1].Key
	for name, want := range map[string]string{
		"/images/" + first + ".png": "i",
		"/masks/" + first + ".png":  "m",
		"/voice/" + second + ".wav": "v",
		"/text/" + second + ".txt":  "c\nd",
		"/labels.txt":               "images/" + first + ".png\ta\tb\nvoice/" + second + ".wav\tc d\n",
	} {
		if files[name] != want {
			t.Errorf("%s has %q, want %q", name, files[name], want)
		}
	}
}

func TestValidationDataInAnotherFormatAreConverted(t *testing.T) {
	validation := t.TempDir()
	for name, content := range map[string][]byte{
		"a.b.png": imageOfWidth(10, 0).Bytes,
		"a.b.xml": []byte("<annotation><object><name>Nut</name><bndbox><xmin>1</xmin><ymin>1</ymin><xmax>5</xmax><ymax>1000</ymax>" +
			"</bndbox></object></annotation>"),
	} {
		if err := os.WriteFile(filepath.Join(validation, name), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for format, want := range map[string]map[string]string{
		"yolo": {"val_converted/labels/a.b.txt": "0 0.25 0.5 0.5 1 ", "data.yaml": "val: val_converted/images"},
		"coco": {"val_converted/annotations.json": `"category_id":1,"bbox":[0,0,5,`, "annotations.json": `{"id":1,"name":"nut"`},
	} {
		folder := Folder{Dir: newDir(t), Format: format, Validation: validation, Warn: func(string) {}}
		client := api.New(newAlbum(t, 2).URL)
		for range 2 { // as in two rounds
			if err := folder.Update(t.Context(), client, "loop@2", Progress{Note: t.Logf}); err != nil {
				t.Fatal(err)
			}
		}

		want["val_converted/images/a.b.png"] = "PNG"
		for name, part := range want {
			if got, err := os.ReadFile(filepath.Join(folder.Dir, name)); !strings.Contains(string(got), part) {
				t.Errorf("%s: %s has %q, %v; want %q in it", format, name, got, err, part)
			}
		}
	}
}
