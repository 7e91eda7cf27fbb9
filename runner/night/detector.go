package night

import (
	"context"
	"errors"
	"fmt"
	"image"
	"math"
	"os"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/api/testset"
	"hone/dataset/files/groundtruth"
	"hone/dataset/files/predictions"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
)

// This file reads a detector's boxes, in the same way for the photographs and for the fixed set.

// maxLogged limits the logged detections of a photograph, as Ultralytics does by default.
const maxLogged = 300

// readBoxes reads a model's output by its own classes, and keeps what the output has shown. paths has the file of each
// image, by its name in {images}.
func (e *evaluator) readBoxes(
	ctx context.Context, model steps.Model, path string, paths map[string]string, reader predictions.Detector,
) (*predictions.Boxes, error) {
	classes, err := e.classesOf(model)
	if err != nil {
		return nil, err
	}
	reader.Rename = e.ws.Script.Rename
	reader.Trained = model.Classes
	reader.Stated = classes.stated
	reader.Known = classes.known
	reader.SizeOf = func(name string) (image.Point, error) { return sizeOf(paths[name]) }

	boxes, err := reader.Read(ctx, path)
	if errors.Is(err, predictions.ErrShapes) {
		return nil, e.shapesError(path)
	}
	if err != nil {
		return nil, e.tableError(path, err)
	}
	if boxes.HasShapes {
		e.ws.WarnOnce("shapes", "predict: its output has masks or keypoints, but a night scores and asks for only the boxes.")
	}
	return boxes, e.keepFindings(model, classes, boxes.Findings, boxes.Note)
}

// sizeOf returns the size of an upright image.
func sizeOf(path string) (image.Point, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return image.Point{}, err
	}
	file, err := imagefile.Open(content, math.MaxInt64) // only its header is read
	if err != nil {
		return image.Point{}, err
	}
	return image.Pt(file.Width, file.Height), nil
}

func (e *evaluator) detectInPhotographs(ctx context.Context, model steps.Model, path string, photographs plan.Log) (predicted, error) {
	paths := map[string]string{}
	for _, p := range photographs {
		paths[filepath.Base(p.Path)] = p.Path
	}
	reader := predictions.Detector{Images: predictions.NewImages(lists.SortedKeys(paths))}
	boxes, err := e.readBoxes(ctx, model, path, paths, reader)
	if err != nil {
		return nil, e.doWithout(ctx, err)
	}

	// A hundredth of a pixel halves the size of the log.
	round := func(pixels float64) float64 { return math.Round(100*pixels) / 100 }
	byPhotograph := predicted{}
	for _, p := range photographs {
		found := lists.Head(detection.Ranked(boxes.ByImage[filepath.Base(p.Path)]), maxLogged)
		for i, d := range found {
			found[i].Box = annotation.Box{X: round(d.Box.X), Y: round(d.Box.Y), Width: round(d.Box.Width), Height: round(d.Box.Height)}
		}
		byPhotograph[p] = plan.Prediction{Model: model.Night.Model.Name, Boxes: found}
	}
	return byPhotograph, nil
}

// detectInFixedSet also keeps the result of each image, for the comparisons of this night and of later ones.
func (e *evaluator) detectInFixedSet(ctx context.Context, model steps.Model, path string, on fixedImages) (string, error) {
	truth, err := groundtruth.OpenBoxes(e.ws.Script.GroundTruthOf(e.fixed.name), e.ws.Reading(e.fixed.name))
	if err != nil {
		return "", err
	}
	paths := map[string]string{}
	nameOf := map[string]string{}
	for name := range on.Classes {
		paths[name] = filepath.Join(on.Path, name)
		nameOf[filepath.Clean(on.Original(name))] = name
	}
	reader := predictions.Detector{
		Images:     predictions.NewImages(lists.SortedKeys(paths)),
		Objects:    map[string][]annotation.Object{},
		Categories: truth.Classes,
	}
	names := lists.Tabulate(len(truth.Examples), func(i int) string { return nameOf[truth.Path(i)] })
	reader.Images.UseIDs(truth, names)
	for i, name := range names {
		if name != "" {
			reader.Objects[name] = truth.Examples[i].Objects
		}
	}

	boxes, err := e.readBoxes(ctx, model, path, paths, e.withTrainedNames(model, reader))
	if err != nil {
		return "", err
	}
	spell := e.asInFixedSet()
	for name, found := range boxes.ByImage {
		boxes.ByImage[name] = detection.Image{Found: found}.WithClasses(spell).Found
	}
	images := lists.Map(lists.SortedKeys(reader.Objects), func(name string) detection.Image {
		return detection.Image{Found: boxes.ByImage[name], Objects: reader.Objects[name]}.WithClasses(e.classes.Spell)
	})
	stored := storedDetections{Detections: *plan.NewDetections(images), Key: e.detectionsKey(model.Night, on.edition)}
	stored.Model = model.Night.Model.Name
	stored.Edition = on.edition
	stored.Errors = listErrors(lists.SortedKeys(reader.Objects), images, stored.Detections.Cutoff(), on)
	if err := e.results.SaveDetections(model.Night.Day, stored); err != nil {
		return "", err
	}

	table := filepath.Join(e.predictionsDir(), "hone-boxes.csv")
	return table, boxes.WriteCSV(table)
}

// storedDetections is the file with a model's results on the fixed set.
type storedDetections struct {
	plan.Detections
	// Key identifies the model, the set, the command predict and the renamed classes.
	Key string
	// Errors are those of Model on an Edition of the set, for the web UI.
	Model   string
	Edition int
	Errors  *testset.DetectorErrors
}

func (e *evaluator) detectionsKey(night *api.Night, edition int) string {
	return project.DigestOfValues(night.Model.SHA256, edition, e.ws.EvaluationDigest(), e.commandDigest(), e.classes.renamed)
}

func (e *evaluator) Detections(ctx context.Context, model steps.Model, edition int) (*plan.Detections, error) {
	if !e.task.asksForBoxes || e.fixed.examples == nil {
		return nil, nil
	}

	var stored storedDetections
	err := e.results.ReadDetections(model.Night.Day, &stored)
	if err == nil && stored.Key == e.detectionsKey(model.Night, edition) {
		return &stored.Detections, nil
	}
	if _, _, err := e.predictFixedSet(ctx, model, edition); err != nil {
		return nil, err
	}
	var fresh storedDetections
	if err := e.results.ReadDetections(model.Night.Day, &fresh); err != nil {
		return nil, err
	}
	return &fresh.Detections, nil
}

// refuseYOLOShapes leaves all output to the readers of masks, keypoints and COCO's results, except YOLO's text files.
func (e *evaluator) refuseYOLOShapes(_ context.Context, _ steps.Model, path string, _ fixedImages) (string, error) {
	if filetree.IsDir(filepath.Join(path, "labels")) {
		return "", e.shapesError(path)
	}
	return "", nil
}

func (e *evaluator) shapesError(path string) error {
	return e.tableError(path, fmt.Errorf("%w. To test each model on the fixed set, write a mask for each image, a table of "+
		"keypoints, or COCO's results. Or remove the key predict: each model then waits for a person", predictions.ErrShapes))
}

// draftsOf returns the predictions of a label request, by example. They have no box of a class that is not offered.
func draftsOf(photographs plan.Log, examples, offered []string) map[string]api.Prediction {
	// A request's body has up to 4 MiB, and the server refuses the boxes of a model that has diverged.
	const maxBoxes, maxExtent, maxClassBytes = 20_000, 1e6, 256

	drafts := map[string]api.Prediction{}
	total := 0
	for i, p := range photographs {
		total += len(p.Draft.Boxes)
		if p.Draft.Model == "" || total > maxBoxes {
			continue
		}

		draft := api.Prediction{Model: p.Draft.Model}
		if class := p.Draft.Class; api.ValidExample(class) && len(class) <= maxClassBytes {
			draft.Class = class
		}
		for _, d := range p.Draft.Boxes {
			extent := max(math.Abs(d.Box.X), math.Abs(d.Box.Y), d.Box.Width, d.Box.Height)
			if slices.Contains(offered, d.Class) && d.Box.Width*d.Box.Height > 0 && extent <= maxExtent {
				box := [4]float64{d.Box.X, d.Box.Y, d.Box.Width, d.Box.Height}
				draft.Boxes = append(draft.Boxes, api.PredictedBox{Class: d.Class, Box: box, Score: d.Score})
			}
		}
		drafts[examples[i]] = draft
	}
	return drafts
}
