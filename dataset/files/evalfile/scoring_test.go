package evalfile

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/png"
	"path/filepath"
	"strings"
	"testing"

	"hone/api/spec"
	"hone/dataset/files/tablefile"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// pixels returns a PNG with one row of grey values.
func pixels(values ...uint8) string {
	var file bytes.Buffer
	_ = png.Encode(&file, &image.Gray{Pix: values, Stride: len(values), Rect: image.Rect(0, 0, len(values), 1)})
	return file.String()
}

// scoring has predictions in the folder out, and their ground truth in real.
type scoring struct {
	files map[string]string
	// path defaults to out, and verdict to the metric.
	path, metric, verdict string
	meaning               annotation.MaskMeaning
	// want has the metric of each example, or a part of the error.
	want string
}

func (c scoring) check(t *testing.T) {
	t.Helper()
	space, err := spec.ParseSpace(fmt.Appendf(nil, "name: s\nfactors: [{name: light, levels: [day, night]}]\n"+
		"tasks: [{name: t, metrics: [{name: %s, better: higher}], verdict: %s}]", c.metric, cmp.Or(c.verdict, c.metric)))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, content := range c.files {
		writeFile(t, filepath.Join(dir, name), content)
	}

	options := Options{
		Output:      filepath.Join(dir, "rows.ndjson"),
		Columns:     tablefile.OutcomeNames{Space: &space, Metrics: space.Metrics()},
		GroundTruth: filepath.Join(dir, "real"),
	}
	options.Masks.MaskMeaning = c.meaning
	results, err := Read(t.Context(), filepath.Join(dir, cmp.Or(c.path, "out")), options)
	if err != nil {
		if !strings.Contains(err.Error(), c.want) {
			t.Errorf("got the error %v, want %s", err, c.want)
		}
		return
	}
	figures := lists.Map(rowsOf(t, results), func(outcome row) string { return fmt.Sprintf("%.3g", outcome[c.metric]) })
	if got := strings.Join(figures, " "); got != c.want {
		t.Errorf("got %s, want %s", got, c.want)
	}
}

func TestPredictedMasksAreScored(t *testing.T) {
	// The second true mask is empty.
	set := func(truth, first, second string) map[string]string {
		return map[string]string{
			"real/images/1.png": pixels(9, 9, 9, 9), "real/masks/1.png": truth, "out/1.png": first,
			"real/images/2.png": pixels(8, 8, 8, 8), "real/masks/2.png": pixels(0, 0, 0, 0), "out/2.png": second,
		}
	}
	without := func(files map[string]string, name string) map[string]string {
		delete(files, name)
		return files
	}
	binary := pixels(0, 255, 255, 0)
	empty := pixels(0, 0, 0, 0)
	classes := annotation.MaskMeaning{Kind: annotation.Classes}
	ignoring := annotation.MaskMeaning{
		Kind:  annotation.Classes,
		Names: map[annotation.MaskValue]string{1: "cat", 255: annotation.Ignored},
	}

	for name, c := range map[string]scoring{
		"Dice":                              {files: set(binary, pixels(0, 1, 0, 0), empty), want: "0.667 1"},
		"IoU":                               {files: set(binary, pixels(0, 1, 0, 0), pixels(1, 0, 0, 0)), metric: "iou", want: "0.5 0"},
		"probabilities":                     {files: set(binary, pixels(127, 128, 250, 3), pixels(1, 1, 0, 0)), want: "1 1"},
		"classes":                           {files: set(pixels(0, 1, 2, 2), pixels(0, 1, 1, 2), empty), meaning: classes, want: "0.667 1"},
		"probabilities of a declared class": {files: set(binary, pixels(9, 254, 255, 0), empty), meaning: classes, want: "1 1"},
		"a folder for each patient": {want: "1 0", files: map[string]string{
			"real/a/images/0.png": empty, "real/a/masks/0.png": binary, "out/a/0.png": binary,
			"real/b/images/0.png": empty, "real/b/masks/0.png": binary, "out/b/scan/0.png": empty,
		}},
		"ignored pixels":   {files: set(pixels(0, 1, 255, 0), pixels(0, 255, 255, 0), empty), meaning: ignoring, want: "1 1"},
		"undeclared":       {files: set(pixels(0, 1, 2, 2), empty, empty), want: "several values (0, 1, 2)"},
		"another encoding": {files: set(pixels(0, 85, 170, 0), pixels(0, 1, 2, 0), empty), meaning: classes, want: "one encoding"},
		"another size":     {files: set(binary, pixels(0, 1), empty), want: "has 2 x 1 pixels, and its true mask 4 x 1"},
		"a missing file":   {files: without(set(binary, binary, empty), "out/2.png"), want: "no prediction, such as images/2.png"},
		"another set":      {files: without(set(binary, binary, empty), "real/images/2.png"), want: "no image with the name of 2.png"},
		"a whole set": {
			files:   set(binary, binary, binary),
			metric:  "miou",
			verdict: "{metric: miou, whole_set: true}",
			want:    "0.5",
		},
		"masks without images, and a pattern": {
			files: map[string]string{"real/7.png": blockMask(), "out/7_pred.png": blockMask(), "out/7_input.png": empty},
			path:  "out/*_pred.png",
			want:  "1",
		},
	} {
		c.metric = cmp.Or(c.metric, "dice")
		t.Run(name, c.check)
	}
}

// blockMask returns a mask of 20 x 20 pixels, whose upper half is white.
func blockMask() string {
	mask := image.NewGray(image.Rect(0, 0, 20, 20))
	copy(mask.Pix, bytes.Repeat([]byte{255}, 200))
	var file bytes.Buffer
	_ = png.Encode(&file, mask)
	return file.String()
}

func TestPredictedPointsAreScored(t *testing.T) {
	// The second image has two hands, of which one has no labelled tip.
	const truth = `{"images": [{"id": 1, "file_name": "1.png"}, {"id": 2, "file_name": "2.png"}],
		"categories": [{"id": 1, "name": "hand", "keypoints": ["wrist", "tip"]}],
		"annotations": [
			{"image_id": 1, "category_id": 1, "bbox": [1, 1, 9, 9], "keypoints": [2, 2, 2, 8, 8, 1]},
			{"image_id": 2, "category_id": 1, "bbox": [1, 1, 9, 9], "keypoints": [2, 2, 2, 8, 8, 2]},
			{"image_id": 2, "category_id": 1, "bbox": [9, 9, 9, 9], "keypoints": [15, 15, 2, 0, 0, 0]}]}`
	const rows = "1.png,5,6,8,8\n2.png,15,18,1,1\n2.png,2,2,8,8\n"

	for name, c := range map[string]struct{ content, metric, want string }{
		"names.csv":     {content: "example,wrist_x,wrist_y,tip_x,tip_y\n" + rows, want: "2.5 1"},
		"numbers.csv":   {content: "file,x1,y1,x2,y2\n" + rows, want: "2.5 1"},
		"missed.csv":    {content: "file,x1,y1,x2,y2\n1.png,2,2,,\n", want: "14.1 28.3"},
		"unnamed.csv":   {content: "file,x,y\n1.png,5,6\n", want: "name them wrist_x and wrist_y"},
		"fractions.csv": {content: "file,x1,y1,x2,y2\n1.png,0.1,0.1,0.4,0.4\n", want: "fractions of the image"},
		"other.csv":     {content: "file,x1,y1,x2,y2\n3.png,5,6,8,8\n", want: `has no image "3.png"`},
		"metric.csv":    {content: "file,x1,y1,x2,y2\n" + rows, metric: "error", want: "--rename distance=error"},
		"coco.json": {want: "2.5 1", content: `[
			{"image_id": 1, "category_id": 1, "score": 0.1, "keypoints": [2, 2, 1, 8, 8, 1]},
			{"image_id": 1, "category_id": 1, "score": 0.9, "keypoints": [5, 6, 1, 8, 8, 1]},
			{"image_id": 2, "category_id": 1, "score": 0.9, "keypoints": [15, 18, 1, 1, 1, 1]},
			{"image_id": 2, "category_id": 1, "score": 0.8, "keypoints": [2, 2, 1, 8, 8, 1]}]`},
	} {
		files := map[string]string{"real/1.png": blockMask(), "real/2.png": blockMask(), "real/a.json": truth, name: c.content}
		t.Run(name, scoring{files: files, path: name, metric: cmp.Or(c.metric, "distance"), want: c.want}.check)
	}
}

func TestClicksOnDifferentLandmarksAreScoredAsOneObject(t *testing.T) {
	click := `{"label": %q, "points": [[%d, %[2]d]], "shape_type": "point"}`
	clicks := `{"imagePath": "1.png", "shapes": [` + fmt.Sprintf(click, "wrist", 2) + "," + fmt.Sprintf(click, "tip", 8) + "]}"
	files := map[string]string{
		"real/1.png":  blockMask(),
		"real/1.json": clicks,
		"out.csv":     "file,tip_x,tip_y,wrist_x,wrist_y\n1.png,8,8,5,6\n",
	}
	scoring{files: files, path: "out.csv", metric: "distance", want: "2.5"}.check(t)
}
