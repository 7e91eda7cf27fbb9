package integration

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"hone/server/report"
	"hone/tests/long"
)

// projectWithObjects has objects of the kinds a and b, with sides from 8 to 48 pixels. Its 20 photographs have only
// the kind a, with a side of 12.
func projectWithObjects(t *testing.T, keys, labelFile string) string {
	t.Helper()
	files := map[string]string{
		"space.yaml":    "{name: s, factors: [{name: kind, levels: [a, b]}, {name: side, kind: integer, range: [8, 48]}]}",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 240, seed: 1}",
		"hone.yaml":     "generator: sh render.sh {dir} {kind} {side}\n" + keys,
		"render.sh": `cp render.jpg "$1/image.jpg"
echo '[{"class": "'$2'", "box": [1, 1, '$3, $3']}]' > "$1/` + labelFile + `"`,
		"own/classes.txt": "a\nb",
	}
	for i := range 20 {
		files[fmt.Sprintf("own/%d.jpg", i)] = texturedJPEG(i, 90)
		files[fmt.Sprintf("own/%d.txt", i)] = "0 .5 .5 .1875 .1875"
	}
	return labelledProject(t, "", "true", files)
}

func TestLabelledObjectsSteerTheSizeButNotTheClasses(t *testing.T) {
	long.Large(t)
	t.Parallel()
	const keys = "train: echo right 5/10 {data}\nformat: yolo\noutcomes: {held-out: 'right {correct}/{total}'}\n" +
		"labels: {folder: own, alone: false}"
	dir := projectWithObjects(t, keys, "boxes.json")

	_, stdout, stderr := runProject(t, dir, "--output", "json")

	var result struct{ Tilt report.GateTilt }
	if err := json.Unmarshal([]byte(stdout), &result); err != nil {
		t.Fatalf("%v: %s", err, stderr)
	}
	requireOutput(t, stderr, "Steering by 20 labelled objects in 20 photographs")
	if o := result.Tilt.Objects; o.Before.Median < 0.35 || o.After.Median > 0.3 {
		t.Errorf("the median size went from %.2f to %.2f, want from 0.44 towards 0.19", o.Before.Median, o.After.Median)
	}
	for _, level := range result.Tilt.Moved {
		if level.Factor == "kind" && math.Abs(level.To-level.From) > 0.02 {
			t.Errorf("the share of a class has changed: %+v", level)
		}
	}
	page, _ := os.ReadFile(filepath.Join(dir, "report.html"))
	requireOutput(t, string(page), "Real and generated objects", "18.8 %</figcaption>", "are not compared: b.")
}

func TestWholeImagesSteerIfTheGeneratorWritesNoBoxes(t *testing.T) {
	long.Large(t)
	t.Parallel()

	dir := projectWithObjects(t, "like: own", "notes.txt")

	_, stdout, stderr := runProject(t, dir)

	requireOutput(t, stdout+stderr, "The labelled objects do not steer")
	page, _ := os.ReadFile(filepath.Join(dir, "report.html"))
	requireOutput(t, string(page), "did not steer")
}
