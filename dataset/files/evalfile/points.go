package evalfile

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/dataset/files/groundtruth"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/predictions"
	"hone/dataset/files/tablefile"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/aggregate"
)

// This file scores predicted keypoints, in a table or in COCO's results.

const distanceFigure = "distance"

// hasPoints reports whether a table has the coordinates of examples, and no result of its own.
func (r *reading) hasPoints(table *tablefile.TableFile) bool {
	names, _ := folder.PointColumns(headerOf(table))
	hasResults := r.hasResults(table) || r.column(table, predictionField) != ""
	mayBeScored := r.GroundTruth != "" || r.metricFor(distanceFigure) != ""
	return mayBeScored && names != nil && r.exampleColumn(table) != "" && !hasResults
}

func (r *reading) exampleColumn(table *tablefile.TableFile) string {
	return r.column(table, append([]string{exampleField}, predictions.FileHeadings...)...)
}

// openPoints reads the ground truth, after checking that the task has a metric for the distance.
func (r *reading) openPoints() (*groundtruth.Set, error) {
	switch {
	case r.GroundTruth == "":
		return nil, errors.New("it has predicted points, which need the true ones: " + r.groundTruthRemedy())
	case r.metricFor(distanceFigure) == "" && len(r.reader.Metrics) > 0:
		return nil, fmt.Errorf("points have the figure distance, but the task has %s: name one of its metrics so, or use %s",
			humanize.List(r.reader.Metrics), r.reader.RenameRemedy(distanceFigure, r.reader.Metrics[0]))
	case r.metricFor(distanceFigure) == "":
		return nil, errors.New("it has predicted points. To compare models by their distance in pixels, " +
			taskRemedy(distanceFigure, "lower"))
	}

	truth, err := groundtruth.OpenPoints(r.GroundTruth, r.truthOptions())
	if err == nil {
		r.noteGroundTruth(truth)
	}
	return truth, err
}

// readPointTable reads a table with a row for each object.
func (r *reading) readPointTable(ctx context.Context, table *tablefile.TableFile) error {
	truth, err := r.openPoints()
	if err != nil {
		return err
	}
	names, columns := folder.PointColumns(headerOf(table))
	keypoints, err := r.matchKeypoints(names, truth.Keypoints())
	if err != nil {
		return err
	}
	cells, err := table.Cells(ctx)
	if err != nil {
		return err
	}

	poses := make([][]groundtruth.Pose, len(truth.Examples))
	nameColumn := slices.Index(cells[0], r.exampleColumn(table))
	for i, cells := range cells[1:] {
		example, err := truth.FindImage(cells[nameColumn])
		if example < 0 {
			return cmp.Or(err, r.explainStray(&predictions.StrayError{Name: cells[nameColumn]}))
		}

		pose := groundtruth.Pose{}
		for keypoint, name := range keypoints {
			pose[keypoint], err = parsePoint(cells[columns[name][0]], cells[columns[name][1]])
			if err != nil {
				return fmt.Errorf("%s: %w", table.Position(int64(i+1)), err)
			}
		}
		poses[example] = append(poses[example], pose)
	}
	return r.writeDistances(truth, poses)
}

// matchKeypoints returns the name in the table of each true keypoint. If not all have their own, they are the table's
// only one, or its numbered ones in order.
func (r *reading) matchKeypoints(names, keypoints []string) (map[string]string, error) {
	matched := map[string]string{}
	for _, keypoint := range keypoints {
		matched[keypoint], _ = lists.First(names, func(name string) bool { return strings.EqualFold(name, keypoint) })
	}
	missing, isAnyMissing := lists.First(keypoints, func(keypoint string) bool { return matched[keypoint] == "" })
	if !isAnyMissing {
		return matched, nil
	}

	areNumbers := !slices.ContainsFunc(names, func(name string) bool { return strings.Trim(name, "0123456789") != "" })
	if len(names) != len(keypoints) || (len(names) > 1 && !areNumbers) {
		return nil, fmt.Errorf("it has no columns for the keypoint %s of %s: name them %[1]s_x and %[1]s_y, as with %[3]s",
			missing, r.GroundTruth, r.reader.RenameRemedy("COLUMN", missing+"_x"))
	}
	folder.SortByNumber(names)
	for i, keypoint := range keypoints {
		matched[keypoint] = names[i]
	}
	return matched, nil
}

// parsePoint returns nil if a coordinate is missing.
func parsePoint(x, y string) (*annotation.Point, error) {
	var numbers []float64
	for _, text := range []string{x, y} {
		number, err := strconv.ParseFloat(cmp.Or(text, "NaN"), 64)
		if err != nil {
			return nil, fmt.Errorf("the coordinate %q is no number", text)
		}
		if math.IsNaN(number) || math.IsInf(number, 0) {
			return nil, nil
		}
		numbers = append(numbers, number)
	}
	return &annotation.Point{X: numbers[0], Y: numbers[1]}, nil
}

// wantsDistances reports whether COCO's results are to be scored by their keypoints instead of their boxes.
func (r *reading) wantsDistances(head string) bool {
	return strings.Contains(head, `"keypoints"`) && r.metricFor(distanceFigure) != ""
}

// pointResult is an element of COCO's results. Only Ultralytics adds the file's name.
type pointResult struct {
	Image     json.RawMessage `json:"image_id"`
	File      string          `json:"file_name"`
	Keypoints []float64       `json:"keypoints"`
	Score     *float64        `json:"score"`
}

func (p pointResult) name() string { return cmp.Or(p.File, groundtruth.ID(p.Image)) }

// readPointResults reads COCO's results.
func (r *reading) readPointResults() error {
	truth, err := r.openPoints()
	if err != nil {
		return err
	}
	keypoints := truth.Keypoints()
	results, err := r.decodePoints(keypoints)
	if err != nil {
		return err
	}

	posesOf := func(reading predictions.Reading) [][]groundtruth.Pose {
		byFile := map[string][]groundtruth.Pose{}
		for _, result := range results {
			pose := groundtruth.Pose{}
			for i, name := range keypoints {
				pose[name] = &annotation.Point{X: result.Keypoints[3*i], Y: result.Keypoints[3*i+1]}
			}
			file := reading.ImageOf[result.name()]
			byFile[file] = append(byFile[file], pose)
		}
		return lists.Map(truth.Examples, func(e groundtruth.Example) []groundtruth.Pose { return byFile[e.File] })
	}
	names := lists.SortedKeys(lists.Set(lists.Map(results, pointResult.name)))
	readings, err := r.imagesOf(truth).Resolve(names, results[0].File == "", func(reading predictions.Reading) detection.Fit {
		return truth.FitOfPoses(posesOf(reading))
	})
	if err != nil {
		return r.explainStray(err)
	}
	return r.writeDistances(truth, posesOf(readings[0]))
}

// decodePoints returns the results by descending score.
func (r *reading) decodePoints(keypoints []string) (results []pointResult, _ error) {
	text, err := tablefile.OpenText(r.path)
	if err != nil {
		return nil, err
	}
	defer text.Close()

	if err := json.NewDecoder(tablefile.ValidJSON(text)).Decode(&results); err != nil {
		return nil, err
	}
	for i, result := range results {
		if len(result.Keypoints) != 3*len(keypoints) || result.Score == nil {
			return nil, fmt.Errorf("detection %d: it needs a score, and three numbers for each of the keypoints %s",
				i+1, humanize.List(keypoints))
		}
	}
	lists.SortBy(results, func(result pointResult) float64 { return -*result.Score })
	return results, nil
}

// writeDistances writes an outcome for each image with a labelled keypoint or, if the task asks for that, their mean.
func (r *reading) writeDistances(truth *groundtruth.Set, poses [][]groundtruth.Pose) error {
	var coordinates []float64
	for _, pose := range slices.Concat(poses...) {
		for _, point := range lists.Filter(lists.SortedValues(pose), func(p *annotation.Point) bool { return p != nil }) {
			coordinates = append(coordinates, point.X, point.Y)
		}
	}
	if len(coordinates) > 0 && slices.Max(coordinates) <= 1.5 && slices.Max(coordinates) > 0 {
		return errors.New("its points are fractions of the image: save them in pixels of the original image")
	}

	metric := r.metricFor(distanceFigure)
	var rows []row
	var sum float64
	var allMissed int
	for i, example := range truth.Examples {
		if distance, missed := truth.Distance(i, poses[i]); !math.IsNaN(distance) {
			rows = append(rows, row{exampleField: example.File, metric: distance})
			sum += distance
			allMissed += missed
		}
	}
	if allMissed > 0 {
		r.results.Warnf("A labelled keypoint without a prediction counts with the length of its image's diagonal.")
	}

	r.results.Kind = fmt.Sprintf("predicted points for the %s with keypoints in %s",
		humanize.Count(len(rows), "image"), r.GroundTruth)
	if r.reader.WholeSet {
		rows = []row{{exampleField: aggregate.WholeSet, metric: sum / float64(len(rows))}}
	}
	return r.writeScored(rows)
}
