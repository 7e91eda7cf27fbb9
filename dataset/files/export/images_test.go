package export

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// newAlbum serves n images of 8 x 6 pixels, each with a nut that has a mask and a keypoint, and a bolt behind it.
func newAlbum(t *testing.T, n int) *fakeServer {
	t.Helper()
	s := newFakeServer(t, n, n, 1)
	s.header.Levels = map[string][]string{"light": {"washer", "nut", "bolt"}}

	for i := range s.rows {
		var picture, mask bytes.Buffer
		pixels, plane := image.NewGray(image.Rect(0, 0, 8, 6)), image.NewGray(image.Rect(0, 0, 8, 6))
		pixels.SetGray(0, 0, color.Gray{Y: uint8(i)})
		for x := 2; x < 4; x++ {
			plane.SetGray(x, 1, color.Gray{Y: 1})
			plane.SetGray(x, 2, color.Gray{Y: 1})
		}

		if err := errors.Join(png.Encode(&picture, pixels), png.Encode(&mask, plane)); err != nil {
			t.Fatal(err)
		}

		s.replace(t, &s.rows[i], []loop.Member{
			{Ext: "boxes.json", Bytes: []byte(`[{"class":"nut","box":[2,1,2,2]},{"class":"bolt","box":[0,0,4,3]}]`)},
			{Ext: "image.png", Bytes: picture.Bytes()},
			{Ext: "keypoints.json", Bytes: []byte(`[{"class":"nut","points":{"top":[3,1],"hole":null}},{"class":"bolt","points":{"top":null}}]`)},
			{Ext: "mask.png", Bytes: mask.Bytes()},
		})
	}

	s.list()
	return s
}

// tree are the files below a directory, without locks.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, root := range []string{dir, dir + aboutSuffix} {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || d.Name() == lockName {
				return err
			}
			text, err := os.ReadFile(path)
			out[strings.TrimPrefix(path, dir)] = string(text)
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}

	return out
}

func TestLabelledImagesGolden(t *testing.T) {
	for _, format := range []string{"coco", "yolo"} {
		s, dir := newAlbum(t, 2), t.TempDir()
		if _, err := s.export(t, Options{Dir: dir, Format: format, Order: OrderManifest, ShardBytes: 1 << 20}); err != nil {
			t.Fatal(err)
		}

		there, text := tree(t, dir), ""
		for _, name := range []string{"/annotations.json", "/data.yaml", "/labels/r1-t0-i1-a0.txt"} {
			if content, ok := there[name]; ok {
				text += name + "\n" + content
			}
		}
		golden(t, format, text)
		if _, ok := there["/images/r1-t0-i1-a0.png"]; !ok {
			t.Errorf("%s: a picture is missing", format)
		}
	}
}

// An interrupted image export resumes. Damaged or missing images are rewritten, and the result equals that of an
// uninterrupted export.
func TestImagesAreRepaired(t *testing.T) {
	s := newAlbum(t, 40)
	o := Options{Dir: newDir(t), Format: "coco", ShardSamples: 10, ShardBytes: 1 << 20}
	if _, err := s.export(t, o); err != nil {
		t.Fatal(err)
	}

	want := tree(t, o.Dir)
	o.Dir = newDir(t)
	s.limit(25)
	if _, err := s.export(t, o); err == nil {
		t.Fatal("no error")
	}
	if _, err := os.Stat(filepath.Join(o.Dir, annotationsFile)); err == nil {
		t.Error("there are annotations of a part")
	}

	s.limit(-1)
	for _, harm := range []func(picture string) error{
		func(string) error { return nil },
		os.Remove,
		func(picture string) error { return os.WriteFile(picture, []byte("harmed"), 0o666) },
	} {
		if err := harm(filepath.Join(o.Dir, imagesDir, s.rows[7].Key+".png")); err != nil {
			t.Fatal(err)
		}
		if _, err := s.export(t, o); err != nil {
			t.Fatal(err)
		}

		got := tree(t, o.Dir)
		for name, content := range want {
			if got[name] != content {
				t.Errorf("%s differs", name)
			}
		}
		if len(got) != len(want) {
			t.Errorf("%d files, want %d", len(got), len(want))
		}
	}
}

// A label that is none names its sample and what belongs there, and leaves no annotations.
func TestBadLabels(t *testing.T) {
	for want, members := range map[string][]loop.Member{
		"r1-t0-i2-a0: boxes.json: the box of object 1, nut, has a size of 0 x 2": {{Ext: "boxes.json", Bytes: []byte(`[{"class":"nut","box":[7,1,0,2]}]`)}, {Ext: "image.png"}},
		"r1-t0-i2-a0: a sample for --format yolo has an image and boxes.json":    {{Ext: "image.png"}, {Ext: "label.json", Bytes: []byte("{}")}},
	} {
		s := newAlbum(t, 4)
		for i := range members {
			if members[i].Ext == "image.png" {
				var picture bytes.Buffer
				if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 6))); err != nil {
					t.Fatal(err)
				}
				members[i].Bytes = picture.Bytes()
			}
		}

		s.replace(t, &s.rows[2], members)
		s.list()
		dir := t.TempDir()
		_, err := s.export(t, Options{Dir: dir, Format: "yolo", ShardBytes: 1 << 20})
		if _, refused := errors.AsType[*loop.Error](err); !refused || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
		if there := tree(t, dir); there["/"+dataFile] != "" || there[aboutSuffix+"/"+descriptionFile] != "" {
			t.Error("there is a whole export")
		}
	}
}

// Labels outside the image do not stop an export: boxes are clipped, keypoints become unlabelled, objects that are
// wholly outside are left out, and the export counts each. Only imported COCO labels stay as they are in COCO.
func TestLabelsOutsideTheImage(t *testing.T) {
	const clipped, unlabelled, omitted = "1 boxes cross the border", "1 keypoints lie outside", "1 objects have no extent"
	generated := []loop.Member{
		{Ext: "boxes.json", Bytes: []byte(`[{"class":"nut","box":[4,-3,20,6]},{"class":"nut","box":[-9,-9,2,2]}]`)},
		{Ext: "keypoints.json", Bytes: []byte(`[{"class":"nut","points":{"top":[6,-3],"hole":[6,3]}},{"class":"nut","points":{"top":[-8,-8]}}]`)},
	}
	one := func(name, content string) []loop.Member { return []loop.Member{{Ext: name, Bytes: []byte(content)}} }
	boxless := []loop.Member{{Ext: "keypoints.json", Bytes: []byte(`[{"class":"nut","points":{"top":[4,-3],"hole":[8,3]}}]`)}}
	imported := []loop.Member{{Ext: "label.json", Bytes: []byte(`{"annotations":[{"category":"nut","bbox":[4,-3,20,6],"keypoints":[6,-3,2,6,3,2],"keypoint_names":["top","hole"]}]}`)}}
	for name, c := range map[string]struct {
		format string
		labels []loop.Member
		want   string
		notes  []string
	}{
		"coco":          {"coco", generated, `"bbox":[4,0,4,3],"area":12,"iscrowd":0,"keypoints":[0,0,0,6,3,2],"num_keypoints":1}` + "\n]", []string{clipped, unlabelled, omitted}},
		"yolo":          {"yolo", generated, " 0.75 0.25 0.5 0.5 0 0 0 0.75 0.5 2\n", []string{clipped, unlabelled, omitted}},
		"no box":        {"coco", boxless, `"bbox":[4,0,4,3],"area":12,"iscrowd":0,"keypoints":[0,0,0,8,3,2]`, []string{clipped, unlabelled}},
		"one point":     {"coco", one("keypoints.json", `[{"class":"nut","points":{"top":[4,3]}}]`), `"bbox":[2,1,4,4]`, nil},
		"a row":         {"yolo", one("rows.json", `[{"x":4,"y":3}]`), " 0.5 0.5 0.5 0.666667 0.5 0.5 2\n", nil},
		"no label left": {"yolo", one("rows.json", `[{"x":0.5,"y":0.5}]`), "write coordinates in pixels", nil},
		"imported yolo": {"yolo", imported, " 0.75 0.25 0.5 0.5 0 0 0 0.75 0.5 2\n", []string{clipped, unlabelled}},
		"imported coco": {"coco", imported, `"bbox":[4,-3,20,6],"area":120,"iscrowd":0,"keypoints":[6,-3,2,6,3,2]`, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s, dir := newAlbum(t, 1), t.TempDir()
			var picture bytes.Buffer
			if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 6))); err != nil {
				t.Fatal(err)
			}

			members := append([]loop.Member{{Ext: "image.png", Bytes: picture.Bytes()}}, c.labels...)
			slices.SortFunc(members, func(a, b loop.Member) int { return strings.Compare(a.Ext, b.Ext) })
			if strings.HasPrefix(name, "imported") {
				s.rows[0].Example, s.rows[0].Generator = "photo", ""
			}

			s.replace(t, &s.rows[0], members)
			s.list()
			e, err := Open(t.Context(), api.New(s.URL), s.dataset(), Options{Dir: dir, Format: c.format, ShardBytes: 1 << 20})
			if err != nil {
				t.Fatal(err)
			}
			defer e.Close()

			var notes []string
			if _, err := e.Run(t.Context(), Progress{
				Exported: func(int64) {},
				Note:     func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) },
			}); err != nil {
				if !strings.Contains(err.Error(), c.want) {
					t.Fatal(err)
				}
				return
			}

			there := tree(t, dir)
			if got := there["/"+annotationsFile] + there["/labels/"+s.rows[0].Key+".txt"]; !strings.Contains(got, c.want) {
				t.Errorf("%s\nwant %s", got, c.want)
			}
			notes = slices.DeleteFunc(notes, func(note string) bool { return !strings.HasPrefix(note, "1 ") })
			if !slices.EqualFunc(notes, c.notes, strings.HasPrefix) {
				t.Errorf("notes %q, want %q", notes, c.notes)
			}
		})
	}
}
