package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/tests/long"
)

// boxTrainer stands in for a detector. Each image has one object in its left half, whose class is b if the file's size is
// odd. The file plan says what the model finds, and the training always reports a perfect one.
const boxTrainer = `import json, sys
from pathlib import Path
if sys.argv[1] == "train":
    results = Path(sys.argv[2])
    (results / "model").write_text(Path("plan").read_text())
    (results / "results.csv").write_text("epoch,map50\n1,1\n")
    sys.exit()
style, images, results, plan = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]), Path(sys.argv[4]).read_text()
found = {f.stem: f.stat().st_size % 2 for f in images.iterdir() if plan != "blind"}
found = {stem: number for stem, number in found.items() if plan != "lacks b" or number == 0 or not stem.startswith("2025")}
if style == "coco":
    rows = [{"image_id": stem, "category_id": number + 1, "bbox": [0, 0, 8, 16], "score": 0.8} for stem, number in found.items()]
    (results / "boxes.json").write_text(json.dumps(rows))
    sys.exit()
(results / "predict/labels").mkdir(parents=True)
for stem, number in found.items():
    shape = "0 0 0.5 0 0.5 1" if style == "polygons" else "0.25 0.5 0.5 1"
    (results / f"predict/labels/{stem}.txt").write_text(f"{number} {shape} 0.8\n{number} 0.9 0.9 0.1 0.1 0.1\n")
`

// newDetectorProject returns a project whose predict writes in a style of boxTrainer.
func newDetectorProject(t *testing.T, style string) *nightProject {
	t.Helper()
	p := newNightProject(t, "photographs: camera")
	generator := strings.Replace(nightGenerator, `["image.png"]`, `["image.png", "boxes.json"]`, 1)
	generator = strings.Replace(generator, `return {`,
		`return {"boxes.json": b'[{"class": "%c", "box": [0, 0, 8, %f]}]' % (draft.rng.choice(b"ab"), draft.rng.uniform(8, 16)), `, 1)
	writeProjectFile(t, p.dir, "generator.py", generator)
	writeProjectFile(t, p.dir, "train.py", boxTrainer)
	writeProjectFile(t, p.dir, "campaign.yaml", "{name: c, space: s, generator: g, samples: 40}")
	writeProjectFile(t, p.dir, "space.yaml", "{name: s, factors: [{name: blur, range: [0, 1]}], "+
		"tasks: [{name: detect, metrics: [{name: map50, better: higher}], verdict: {metric: map50, whole_set: true}}]}")
	writeProjectFile(t, p.dir, "hone.yaml", "{train: 'python3 train.py train {results} {data}', "+
		"predict: 'python3 train.py "+style+" {images} {results} {model}', format: yolo, validation: test, "+
		"outcomes: {held-out: results.csv}, ignore: [plan], nightly: {model: model, samples: 20, photographs: camera}}")

	noError(t, os.RemoveAll(filepath.Join(p.dir, "test")))
	p.photograph("test/images", 30, false)
	noError(t, os.Mkdir(filepath.Join(p.dir, "test/labels"), 0o755))
	writeProjectFile(t, p.dir, "test/classes.txt", "a\nb\n")
	for n := range 30 {
		content, err := os.ReadFile(filepath.Join(p.dir, "test/images", fmt.Sprint(n, ".png")))
		noError(t, err)
		writeProjectFile(t, p.dir, fmt.Sprint("test/labels/", n, ".txt"), fmt.Sprint(len(content)%2, " 0.25 0.5 0.5 1\n"))
	}
	return p
}

func TestADetectorIsGatedAndMeasuredByItsBoxes(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	p := newDetectorProject(t, "yolo")
	address, _ := serveForReuse(t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	client := api.New(p.server)
	p.photograph("camera/"+dayOfNight(1), 40, false)
	p.play(1, "first", api.NightPromoted, "first")

	// People accept production's boxes as they are.
	queue, err := client.LabelQueue(t.Context(), "c-nightly", "c-nightly-photographs", false)
	noError(t, err)
	answers := lists.Map(queue.Examples, func(item api.LabelledItem) api.Label {
		if boxes := item.Prediction.Boxes; len(boxes) != 1 || boxes[0].Box[2] != 8 {
			t.Fatalf("%s has the boxes %+v", item.Example, boxes)
		}
		regions, _ := json.Marshal(item.Prediction.Boxes)
		return api.Label{Example: item.Example, Annotation: regions, StartedFrom: item.Prediction.Model}
	})
	_, err = client.RecordLabels(t.Context(), "c-nightly", api.Labels{Labels: answers, Author: "ada"})
	noError(t, err)

	p.photograph("camera/"+dayOfNight(2), 40, false)
	blind := p.play(2, "blind", api.NightRefused, "first")
	requireOutput(t, blind.Night.Reason, "on the fixed set", "0 instead of 1 by map50")
	requireOutput(t, blind.Loop.Quality, "map50 1 on 15 random photographs of 2025-03-01", "15 of the answers began as predicted boxes")

	// COCO's results are read as well, also for the model in production.
	p.editSettings(`train.py yolo`, "train.py coco")
	p.photograph("camera/"+dayOfNight(3), 40, false)
	requireOutput(t, p.play(3, "lacks b", api.NightRefused, "first").Night.Reason, "worse than production on 15 recent answers")

	noError(t, os.RemoveAll(filepath.Join(p.dir, "hone-results/c-nightly/detections")))
	sound := p.play(4, "fourth", api.NightPromoted, "fourth").Night
	requireOutput(t, sound.Reason, "on 30 photographs, a loss of up to")
	if sound.Model.Labels != 15 || *sound.Model.Threshold != 0.8 {
		t.Errorf("the model is %+v", sound.Model)
	}
}

func TestTheCheckSaysWhatANightCannotDoForMasks(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newDetectorProject(t, "polygons")
	writeProjectFile(t, p.dir, "plan", "first")
	p.photograph("camera/"+dayOfNight(1), 10, false)

	_, stderr := p.hone(cmdutil.ExitFailure, "night", "--check", "--date", dayOfNight(1))
	requireOutput(t, stderr, "a night scores only upright boxes", "Or remove the key predict")

	p.editSettings(`\{data\}', predict: '[^']*'`, "{data} task=segment'")
	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--check", "--date", dayOfNight(1))
	requireOutput(t, stdout, "would wait", "A night does not score masks")
}
