package annotation

import (
	"image"
	"maps"
	"slices"
	"strings"
	"testing"

	"hone/loop"
)

// importedObject reads the only object of an imported image of 200 x 100 pixels. files alternates names and contents.
func importedObject(t *testing.T, files ...string) (Object, error) {
	t.Helper()
	members := []loop.Member{{Ext: "jfif", Bytes: encoded(t, image.NewGray(image.Rect(0, 0, 200, 100)))}}
	for file := range slices.Chunk(files, 2) {
		members = append(members, loop.Member{Ext: file[0], Bytes: []byte(file[1])})
	}

	p, err := ReadImported(members)
	if err != nil {
		return Object{}, err
	}
	if p == nil || len(p.Objects) != 1 {
		t.Fatalf("%+v; want an image with one object", p)
	}
	return p.Objects[0], nil
}

func cocoLabel(fields string) []string {
	return []string{"label.json", `{"annotations": [{` + fields + `}]}`}
}

func TestRotatedBoxesBecomeTheBoxAroundThem(t *testing.T) {
	const bbox = `"bbox": [20, 40, 60, 10], `
	upright := Box{20, 40, 60, 10}
	for name, c := range map[string]struct {
		files []string
		want  Box
	}{
		"CVAT":              {cocoLabel(bbox + `"attributes": {"rotation": 210}`), Box{21.5192, 25.6699, 56.9615, 38.6603}},
		"an angle as text":  {cocoLabel(bbox + `"attributes": {"rotation": "270.0"}`), Box{45, 15, 10, 60}},
		"other attributes":  {cocoLabel(bbox + `"attributes": ["shiny"]`), upright},
		"a segmentation":    {cocoLabel(bbox + `"attributes": {"rotation": 90}, "segmentation": [[20, 40, 80, 50, 20, 50]]`), upright},
		"YOLO's corners":    {[]string{"txt", "0 0.2 0.1 0.4 0.5 0.3 0.7 0.1 0.3"}, Box{20, 10, 60, 60}},
		"YOLO's confidence": {[]string{"txt", "0 0.25 0.45 0.3 0.1 0.9"}, upright},
	} {
		if o, err := importedObject(t, c.files...); err != nil || o.Box != c.want {
			t.Errorf("%s: %v, %v; want %v", name, o.Box, err, c.want)
		}
	}
}

func TestInvalidYOLOLinesAreRejected(t *testing.T) {
	for line, says := range map[string]string{
		"0 0.5 0.5 0.3 0.1 1.57": "has an angle",
		"0 0.5 0.5 0.3 0.1 -30":  "has an angle",
		"0 0.5 nan 0.3 0.1":      "not a YOLO label",
	} {
		if _, err := importedObject(t, "txt", line); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v; want %q", line, err, says)
		}
	}
}

func TestPlaceholderKeypointsAreUnlabelled(t *testing.T) {
	for name, c := range map[string]struct {
		files    []string
		labelled string
	}{
		"COCO":                   {cocoLabel(`"bbox": [20, 20, 30, 30], "keypoints": [-1,-1,2, 0,0,2, null,null,1, 25,25,2]`), "3"},
		"COCO, in the corner":    {cocoLabel(`"bbox": [0, 0, 30, 30], "keypoints": [-1,-1,1, 0,0,2]`), "1"},
		"YOLO":                   {[]string{"label.json", `{"yolo": {"kpt_shape": [4, 2]}}`, "txt", "0 .5 .5 .2 .2  -1 -1  0 0  nan nan  .5 .5"}, "3"},
		"YOLO, with visibility":  {[]string{"label.json", `{"yolo": {"kpt_shape": [3, 3]}}`, "txt", "0 .5 .5 .2 .2  -1 -1 2  .5 .5 1  0 0 2"}, "1"},
		"keypoints.json":         {[]string{"keypoints.json", `[{"class": "a", "points": {"x": [-1, -1], "y": [0, 0], "z": [9, 9]}}]`}, "yz"},
		"keypoints.json and box": {[]string{"keypoints.json", `[{"class": "a", "points": {"y": [0, 0], "z": [9, 9]}}]`, "boxes.json", `[{"class": "a", "box": [5, 5, 9, 9]}]`}, "z"},
	} {
		o, err := importedObject(t, c.files...)
		maps.DeleteFunc(o.Points, func(_ string, p *Point) bool { return p == nil })
		if got := strings.Join(slices.Sorted(maps.Keys(o.Points)), ""); err != nil || got != c.labelled {
			t.Errorf("%s: the labelled points are %q, %v; want %q", name, got, err, c.labelled)
		}
	}
}

func TestYOLOErrorCountsEmptyLines(t *testing.T) {
	for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
		text := strings.Join([]string{"", "", "bad"}, lineEnd)
		err := new(Picture).addYOLO(loop.Member{Ext: "txt", Bytes: []byte(text)}, &YOLOLabel{})
		if err == nil || !strings.Contains(err.Error(), "line 3 ") {
			t.Errorf("%q: got %v, want an error on line 3", text, err)
		}
	}
}
