package evalfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"hone/dataio/groundtruth"
	"hone/dataio/summary"
	"hone/dataio/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/media/annotation"
	"hone/media/detection"
)

// This file reads COCO's results format: a JSON list of detections, which Detectron2, MMDetection and Ultralytics write.

// cocoResult is an element of that list. Only Ultralytics adds the file's name.
type cocoResult struct {
	Image        json.RawMessage `json:"image_id"`
	File         string          `json:"file_name"`
	Category     json.RawMessage `json:"category_id"`
	Box          []float64       `json:"bbox"`
	Score        *float64        `json:"score"`
	Segmentation json.RawMessage `json:"segmentation"`
	Keypoints    json.RawMessage `json:"keypoints"`
	Rotated      json.RawMessage `json:"rbox"`
}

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

// readDetections computes the AP of each class.
func (r *reading) readDetections() (*summary.Summary, error) {
	if r.GroundTruth == "" {
		return nil, errors.New("it has COCO's results, which need the true boxes: " + r.groundTruthRemedy())
	}
	truth, err := r.openBoxes()
	if err != nil {
		return nil, err
	}

	detections, namesFiles, err := r.decodeDetections(truth)
	if err != nil {
		return nil, err
	}
	if err := detection.CheckLayout(truth.Images(detections)); err != nil {
		return nil, err
	}
	if err := r.nameCategories(truth, detections, namesFiles); err != nil {
		return nil, err
	}

	kind := fmt.Sprintf("COCO's results on the %d images of %s", len(truth.Examples), r.GroundTruth)
	return r.reader.ReadFigures(kind, groundtruth.Figures, truth.AveragePrecision(detections))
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

// decodeDetections reads the file. A detection's class is still the ID of its category.
func (r *reading) decodeDetections(truth *groundtruth.Set) (detections []groundtruth.Detection, namesFiles bool, err error) {
	namesFiles, err = r.visitResults(truth, func(result *cocoResult, example int) error {
		if err := r.checkResult(result); err != nil {
			return err
		}
		detections = append(detections, groundtruth.Detection{
			Example: example,
			Class:   groundtruth.ID(result.Category),
			Box:     annotation.Box{X: result.Box[0], Y: result.Box[1], Width: result.Box[2], Height: result.Box[3]},
			Score:   *result.Score,
		})
		return nil
	})
	return detections, namesFiles, err
}

// visitResults calls visit for each element of the file, with its example. namesFiles says that the images are
// identified by their files, as YOLO's trainers do.
func (r *reading) visitResults(truth *groundtruth.Set, visit func(*cocoResult, int) error) (namesFiles bool, _ error) {
	text, err := tablefile.OpenText(r.path)
	if err != nil {
		return false, err
	}
	defer text.Close()

	// A YOLO trainer has never seen the IDs of a COCO file.
	usesIDs := truth.IsCOCO && r.format() != "yolo"
	byID := map[string]int{}
	for i, example := range truth.Examples {
		byID[example.ID] = i
	}

	decoder := json.NewDecoder(tablefile.ValidJSON(text))
	_, _ = decoder.Token() // hasDetections has seen the bracket
	count := 0
	for decoder.More() {
		count++
		var result cocoResult
		if err := decoder.Decode(&result); err != nil {
			return false, fmt.Errorf("detection %d: %w", count, err)
		}

		id := groundtruth.ID(result.Image)
		example, isKnown := byID[id]
		isName := result.File != "" || !usesIDs || (!isKnown && strings.HasPrefix(string(result.Image), `"`))
		if files := truth.Source.LabelFiles; !isName && len(files) > 1 && len(byID) < len(truth.Examples) {
			return false, fmt.Errorf("its image IDs may be those of %s or of %s: name one as the ground truth",
				truth.Source.Path(files[0]), truth.Source.Path(files[1]))
		}
		if isName {
			namesFiles = true
			example, err = findImage(truth, cmp.Or(result.File, id))
			isKnown = example >= 0
		}
		if !isKnown {
			return false, cmp.Or(err, r.otherSetError(cmp.Or(result.File, id)))
		}
		if err := visit(&result, example); err != nil {
			return false, fmt.Errorf("detection %d: %w", count, err)
		}
	}

	if _, err := decoder.Token(); err != nil {
		return false, fmt.Errorf("the list is cut off after detection %d: %w", count, err)
	}
	return namesFiles, nil
}

func (r *reading) otherSetError(image string) error {
	return fmt.Errorf("%s has no image %q, so the results seem to be on another set: %s",
		r.GroundTruth, image, r.groundTruthRemedy())
}

// checkResult rejects a detection that is no upright box with a score.
func (r *reading) checkResult(result *cocoResult) error {
	switch {
	case result.Box == nil && result.Keypoints != nil:
		return errors.New("it has keypoints, but no bbox. To compare models by their distance in pixels, " +
			taskRemedy(distanceFigure, "lower"))
	case len(result.Box) != 4 || result.Rotated != nil:
		return errors.New("it has no bbox of four numbers. Hone computes the AP of upright boxes only: " +
			"for any other, name the trainer's own table of classes")
	case result.Score == nil:
		return errors.New("it has no score")
	case result.Segmentation != nil || result.Keypoints != nil:
		r.results.Warnf("Hone computes the AP of the boxes. For that of masks or keypoints, name the trainer's own table.")
	}
	return nil
}

// findImage returns the example with a path or, since a trainer may have seen it in another folder, with its name.
func findImage(truth *groundtruth.Set, file string) (int, error) {
	if example, err := truth.Find(file); example >= 0 || err != nil {
		return example, err
	}
	return truth.Find(path.Base(file))
}

// nameCategories replaces the ID of each detection's category by its class. The objects that the detections overlap
// confirm the numbering.
func (r *reading) nameCategories(truth *groundtruth.Set, detections []groundtruth.Detection, namesFiles bool) error {
	classes := &r.reader.Classes
	numberings := classes.Numberings
	switch own := idNumberings(r.GroundTruth, truth.Classes); {
	case classes.IsStated:
		numberings = numberings[:1]
	case truth.IsCOCO && !namesFiles:
		numberings = append(own, numberings...)
	default:
		numberings = append(numberings, own...)
	}

	// Ultralytics adds 1 to the numbers of YOLO's classes. Its earlier versions did not.
	fromOne := summary.InOrder(numberings[0].Source, lists.SortedValues(numberings[0].Classes)).FromOne()
	classes.Numberings = append(numberings, fromOne)
	if _, startsAtZero := numberings[0].Classes[0]; namesFiles && startsAtZero {
		classes.Numberings = slices.Insert(numberings, 0, fromOne)
	}
	classes.IsStated = true // an ID is never the name of a class

	ids := detectedClasses(detections)
	if classes.AreNumbers(ids) && !classes.CanNumber(ids) {
		return fmt.Errorf("its category_id values (%s) are not those of %s. %s",
			strings.Join(lists.Head(ids, 12), ", "), r.GroundTruth, strings.TrimSuffix(r.reader.ClassesRemedy(), "."))
	}
	r.resolveDetected(truth, detections)
	return nil
}

func detectedClasses(detections []groundtruth.Detection) []string {
	return lists.SortedKeys(lists.Set(lists.Map(detections, func(d groundtruth.Detection) string { return d.Class })))
}

// resolveDetected replaces each detection's name or number by its class.
func (r *reading) resolveDetected(truth *groundtruth.Set, detections []groundtruth.Detection) {
	var votes summary.Votes
	for _, image := range truth.Images(detections) {
		for i, object := range image.Objects {
			if best := detection.Best(image.Found, &image.Objects[i]); best >= 0 {
				votes.Add(image.Found[best].Class, object.Class)
			}
		}
	}
	meanings := r.reader.ResolveClasses(detectedClasses(detections), votes, &r.results.Remarks)
	for i := range detections {
		detections[i].Class = meanings[detections[i].Class]
	}
}
