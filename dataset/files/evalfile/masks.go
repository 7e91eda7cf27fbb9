package evalfile

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/aggregate"
)

// This file scores a folder of predicted masks.

// minIoU is the overlap from which a mask is correct, as in the Python function match_masks.
const minIoU = 0.5

// AreMasks reports whether all of some paths are images, and so no table.
func AreMasks(paths []string) bool {
	return len(paths) > 0 && lists.Count(paths, imagefile.HasExtension) == len(paths)
}

// findMasks returns the images that the user has named by a pattern or by their folder, or nil.
func (r *reading) findMasks() []string {
	if r.MaskFiles != nil {
		return r.MaskFiles
	}
	files, _ := filepath.Glob(r.path) // the table reader reports a malformed pattern
	if info, err := os.Stat(r.path); err != nil || !info.IsDir() {
		if !AreMasks(files) {
			return nil
		}
		return files
	}

	// A few other files, such as a log, may lie among the images.
	files = nil
	_ = folder.Walk(os.DirFS(r.path), func(file string) error { // a missing prediction is reported later
		files = append(files, filepath.Join(r.path, file))
		return nil
	})
	if images := lists.Filter(files, imagefile.HasExtension); 2*len(images) > len(files) {
		return images
	}
	return nil
}

func (r *reading) readMasks(files []string) error {
	if r.GroundTruth == "" {
		return errors.New("it has predicted masks, which need the true ones: " + r.groundTruthRemedy())
	}
	options := r.truthOptions()
	if options.Masks.Kind == "" && len(r.Classes) > 1 {
		options.Masks.Kind = annotation.Classes
	}
	truth, err := groundtruth.OpenMasks(r.GroundTruth, options)
	if err != nil {
		return err
	}
	r.noteGroundTruth(truth)

	predictions, err := r.pairPredictions(truth, files)
	if err != nil {
		return err
	}
	overlaps, warning, err := truth.CompareMasks(predictions, options.Masks.MaskMeaning)
	if errors.Is(err, groundtruth.ErrUndeclaredValues) && r.Training == nil {
		return fmt.Errorf("%w: if they are classes, list those with --classes", err)
	}
	if errors.Is(err, groundtruth.ErrUndeclaredValues) {
		return fmt.Errorf("%w: %s", err, annotation.MaskRemedy)
	}
	if err != nil {
		return err
	}
	if warning != "" {
		r.results.Warnf("%s", warning)
	}

	r.results.Kind = fmt.Sprintf("predicted masks for the %s of %s", humanize.Count(len(overlaps), "image"), r.GroundTruth)
	return r.writeOverlaps(truth, overlaps)
}

// pairPredictions returns the file of each example. A file has the name of its image or of its true mask, or else the
// user's pattern has a wildcard for that.
func (r *reading) pairPredictions(truth *groundtruth.Set, files []string) ([]string, error) {
	exampleOf := map[string]int{}
	byStem := map[string][]string{}
	for i, example := range truth.Source.Examples {
		exampleOf[example.Image] = i
		for stem := range lists.Set([]string{folder.Stem(example.Image), folder.Stem(example.Masks[0])}) {
			byStem[stem] = append(byStem[stem], example.Image)
		}
	}

	sharedName := folder.SharedName(path.Base(cmp.Or(r.MaskPattern, r.path)))
	find := func(file string) (int, error) {
		for _, name := range []string{folder.Stem(file), sharedName(file)} {
			// Several images may have the name, as in a folder for each patient.
			if nearest := folder.InNearestFolders(byStem[name], file); len(nearest) == 1 {
				return exampleOf[nearest[0]], nil
			}
			if example, err := truth.Find(name); example >= 0 || err != nil {
				return example, err
			}
		}
		return -1, fmt.Errorf("%s has no image with the name of %s: give each prediction its image's name, "+
			"or write a pattern such as *_pred.png whose * stands for that. If they are of another set, %s",
			r.GroundTruth, path.Base(file), r.groundTruthRemedy())
	}

	predictions := make([]string, len(truth.Examples))
	for _, file := range files {
		example, err := find(filepath.ToSlash(file))
		if err != nil {
			return nil, err
		}
		if predictions[example] != "" {
			return nil, fmt.Errorf("both %s and %s are predictions for %s: write a pattern that matches only one",
				predictions[example], file, truth.Path(example))
		}
		predictions[example] = file
	}

	if first := slices.Index(predictions, ""); first >= 0 {
		return nil, fmt.Errorf("%s of %s have no prediction, such as %s: save a mask for each, even an empty one",
			humanize.Count(len(predictions)-len(files), "image"), r.GroundTruth, truth.Examples[first].File)
	}
	return predictions, nil
}

// writeOverlaps writes an outcome for each image or, if the task asks for that, one for all pixels together.
func (r *reading) writeOverlaps(truth *groundtruth.Set, overlaps []groundtruth.Overlaps) error {
	diceMetric := r.metricFor("dice", "mdice")
	iouMetric := r.metricFor("iou", "miou")
	if diceMetric+iouMetric == "" && len(r.reader.Metrics) > 0 {
		return fmt.Errorf("masks have the figures dice and iou, but the task has %s: name one of its metrics so, or use %s",
			humanize.List(r.reader.Metrics), r.reader.RenameRemedy("dice", r.reader.Metrics[0]))
	}
	if diceMetric+iouMetric == "" {
		r.results.Notef("A mask is correct if its IoU is at least %g. To compare models by Dice, %s.",
			minIoU, taskRemedy("dice", "higher"))
	}

	rowOf := func(example string, overlap groundtruth.Overlaps) row {
		dice, iou := overlap.Means()
		outcome := row{exampleField: example, diceMetric: dice, iouMetric: iou}
		delete(outcome, "")
		if !r.reader.WholeSet {
			outcome[correctField] = iou >= minIoU
			outcome["loss"] = 1 - iou
		}
		return outcome
	}

	var rows []row
	whole := groundtruth.Overlaps{}
	for i, overlap := range overlaps {
		rows = append(rows, rowOf(truth.Examples[i].File, overlap))
		whole.Add(overlap)
	}
	if r.reader.WholeSet {
		rows = []row{rowOf(aggregate.WholeSet, whole)}
	}
	return r.writeScored(rows)
}

// metricFor returns the task's metric to which the user has renamed a figure, or that has one of its names, or "".
func (r *reading) metricFor(names ...string) string {
	metric, _ := lists.First(r.reader.Metrics, func(metric string) bool {
		return r.reader.Rename[names[0]] == metric || slices.Contains(names, strings.ToLower(metric))
	})
	return metric
}

func taskRemedy(metric, better string) string {
	return fmt.Sprintf(`add to the space "tasks: [{name: test, metrics: [{name: %s, better: %s}], verdict: %[1]s}]"`,
		metric, better)
}

// writeScored writes the outcomes that Hone has computed from predictions.
func (r *reading) writeScored(rows []row) error {
	r.results.Rows = int64(len(rows))
	r.results.Distinct = r.results.Rows
	r.results.Position = func(number int64) string { return "the example " + rows[number-1].text(exampleField) }
	return r.writeRows(func(write func(row) error) error {
		for _, outcome := range rows {
			if err := write(outcome); err != nil {
				return err
			}
		}
		return nil
	})
}
