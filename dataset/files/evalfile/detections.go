package evalfile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/predictions"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file recognises detections, and scores those that package predictions reads. They are a table with a row for each,
// or COCO's results: the JSON list that Detectron2, MMDetection and Ultralytics write.

// hasDetections reports whether a file with that beginning has COCO's results. A model may have detected nothing.
func (r *reading) hasDetections(head string) bool {
	decoder := json.NewDecoder(tablefile.ValidJSON(strings.NewReader(head)))
	if start, _ := decoder.Token(); start != json.Delim('[') {
		return false
	}
	if !decoder.More() {
		return r.GroundTruth != "" && r.format() != "imagefolder"
	}

	var first map[string]json.RawMessage
	_ = decoder.Decode(&first) // any other list has none of the keys
	if first["image_id"] == nil || first["category_id"] == nil || first["score"] == nil {
		return false
	}

	// A script may have added its own judgement to each detection, which makes it an example.
	results := append([]string{correctField, predictionField, "loss"}, r.reader.Metrics...)
	isResult := func(key string) bool { return slices.Contains(results, cmp.Or(r.reader.Rename[key], key)) }
	isChosen := func(field string) bool { return r.Columns.Named[field] != "" }
	delete(first, "score")
	return !slices.ContainsFunc(lists.SortedKeys(first), isResult) && !slices.ContainsFunc(results, isChosen)
}

// hasBoxes reports whether a table has detections, and no result of its own.
func (r *reading) hasBoxes(table *tablefile.TableFile) bool {
	mayBeScored := r.GroundTruth != "" && r.format() != "imagefolder"
	wantsPoints := r.metricFor(distanceFigure) != "" && r.hasPoints(table)
	return mayBeScored && !wantsPoints && !r.hasResults(table) && predictions.HasBoxes(headerOf(table), r.chosenColumns())
}

// chosenColumns returns Hone's names for the columns that the user has chosen by flags.
func (r *reading) chosenColumns() map[string]string {
	rename := map[string]string{}
	for _, field := range []string{exampleField, predictionField} {
		if column := r.Columns.Named[field]; column != "" {
			rename[column] = field
		}
	}
	return rename
}

func (r *reading) readBoxTable(ctx context.Context, table *tablefile.TableFile) (*summary.Summary, error) {
	cells, err := table.Cells(ctx)
	if err != nil {
		return nil, err
	}
	return r.scoreBoxes("detections", func(d *predictions.Detector) (*predictions.Boxes, error) {
		d.Rename = r.chosenColumns()
		return d.ReadCells(cells[0], cells[1:])
	})
}

func (r *reading) readDetections(head string) (*summary.Summary, error) {
	if r.GroundTruth == "" {
		return nil, errors.New("it has COCO's results, which need the true boxes: " + r.groundTruthRemedy())
	}
	text, err := tablefile.OpenText(r.path)
	if err != nil {
		return nil, err
	}
	defer text.Close()

	return r.scoreBoxes("COCO's results", func(d *predictions.Detector) (*predictions.Boxes, error) {
		d.IsOfTrainer = true
		boxes, err := d.ReadJSON(text)
		if errors.Is(err, predictions.ErrShapes) && strings.Contains(head, `"keypoints"`) {
			return nil, errors.New("it has keypoints, but no bbox. To compare models by their distance in pixels, " +
				taskRemedy(distanceFigure, "lower"))
		}
		return boxes, err
	})
}

// scoreBoxes computes the AP of each class. kind says what read reads.
func (r *reading) scoreBoxes(kind string, read func(*predictions.Detector) (*predictions.Boxes, error)) (*summary.Summary, error) {
	truth, err := r.openBoxes()
	if err != nil {
		return nil, err
	}
	boxes, err := read(r.detectorFor(truth))
	switch {
	case errors.Is(err, predictions.ErrShapes):
		return nil, errors.New("it has no bbox of four numbers. Hone computes the AP of upright boxes only: " +
			"for any other, name the trainer's own table of classes")
	case err != nil:
		return nil, r.explainStray(err)
	case boxes.Unclear != nil:
		return nil, boxes.Unclear
	case boxes.HasShapes:
		r.results.Warnf("Hone computes the AP of the boxes. For that of masks or keypoints, name the trainer's own table.")
	}
	if boxes.Note != "" {
		r.results.Notef("%s", boxes.Note)
	}

	for _, found := range boxes.ByImage {
		for i := range found {
			found[i].Class = r.reader.Classes.Spell(found[i].Class)
		}
	}
	kind = fmt.Sprintf("%s on the %d images of %s", kind, len(truth.Examples), r.GroundTruth)
	return r.reader.ReadFigures(kind, groundtruth.Figures, truth.AveragePrecision(boxes.ByImage))
}

func (r *reading) detectorFor(truth *groundtruth.Set) *predictions.Detector {
	d := &predictions.Detector{
		Images:     r.imagesOf(truth),
		Stated:     r.Classes,
		Objects:    map[string][]annotation.Object{},
		Categories: truth.Classes,
		IsOfHone:   r.HasClassNames,
		UsesFlags:  r.reader.UsesFlags,
	}
	if r.Training != nil {
		d.Trained = r.Training.Classes
	}
	for _, example := range truth.Examples {
		d.Objects[example.File] = example.Objects
		for _, object := range example.Objects {
			d.Others = lists.AppendUnique(d.Others, object.Class)
		}
	}
	return d
}

func (r *reading) imagesOf(truth *groundtruth.Set) *predictions.Images {
	images := predictions.ImagesOf(truth)
	if r.format() != "yolo" { // such a trainer has never seen the IDs of a COCO file
		images.UseIDs(truth, lists.Map(truth.Examples, func(e groundtruth.Example) string { return e.File }))
	}
	return images
}

// openBoxes reads the ground truth.
func (r *reading) openBoxes() (*groundtruth.Set, error) {
	source := r.GroundTruth
	if r.Training != nil {
		source = cmp.Or(r.Training.ConvertedTruth, source)
	}
	truth, err := groundtruth.OpenBoxes(source, r.truthOptions())
	if err != nil {
		return nil, err
	}
	r.noteGroundTruth(truth)
	r.results.Origin = filepath.Clean(r.GroundTruth) + humanize.Optional(" (split %s)", truth.Source.Split)

	// The true classes take the spelling of the samples.
	classes := &r.reader.Classes
	if factor := r.classFactor(lists.SortedValues(truth.Classes), ""); factor != nil && r.Training == nil {
		r.useFactor(factor)
	}
	for _, example := range truth.Examples {
		for i := range example.Objects {
			example.Objects[i].Class = classes.Spell(example.Objects[i].Class)
		}
	}
	return truth, nil
}

// explainStray gives the error for an unknown image the remedy of naming another ground truth.
func (r *reading) explainStray(err error) error {
	if stray, ok := errors.AsType[*predictions.StrayError](err); ok && stray.Name != "" {
		return fmt.Errorf("%s has no image %q, so the results seem to be on another set: %s",
			r.GroundTruth, stray.Name, r.groundTruthRemedy())
	}
	return err
}
