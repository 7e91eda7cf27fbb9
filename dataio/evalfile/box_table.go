package evalfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/groundtruth"
	"hone/dataio/summary"
	"hone/dataio/tablefile"
	"hone/internal/lists"
	"hone/media/detection"
)

// This file reads a table with a row for each detection, such as that of YOLOv5's pandas().xyxy with a column for the file.

// boxColumns names the columns of such a table. A missing one is "".
type boxColumns struct {
	example, class, score string
	// corners has the left, top, right and bottom edges.
	corners []string
}

func (r *reading) boxColumnsOf(table *tablefile.TableFile) boxColumns {
	return boxColumns{
		example: r.exampleColumn(table),
		class:   r.column(table, predictionField, "name", "class"),
		score:   r.column(table, "confidence", "conf", "score"),
		corners: lists.Map([]string{"xmin", "ymin", "xmax", "ymax"}, func(name string) string { return r.column(table, name) }),
	}
}

func (c *boxColumns) all() []string {
	return append([]string{c.example, c.class, c.score}, c.corners...)
}

// hasBoxes reports whether a table has detections, and no result of its own.
func (r *reading) hasBoxes(table *tablefile.TableFile) bool {
	columns := r.boxColumnsOf(table)
	results := append([]string{labelField, correctField, "loss", "reward"}, r.reader.Metrics...)
	mayBeScored := r.GroundTruth != "" && r.format() != "imagefolder"
	return mayBeScored && !slices.Contains(columns.all(), "") && r.column(table, results...) == ""
}

// readBoxTable computes the AP of each class.
func (r *reading) readBoxTable(ctx context.Context, table *tablefile.TableFile) (*summary.Summary, error) {
	truth, err := r.openBoxes()
	if err != nil {
		return nil, err
	}
	cells, err := table.Cells(ctx)
	if err != nil {
		return nil, err
	}

	columns := r.boxColumnsOf(table)
	positions := lists.Map(columns.all(), func(name string) int { return slices.Index(cells[0], name) })
	var detections []groundtruth.Detection
	for i, row := range cells[1:] {
		found, err := r.parseDetection(truth, lists.Map(positions, func(position int) string { return row[position] }))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", table.Position(int64(i+1)), err)
		}
		if found != nil {
			detections = append(detections, *found)
		}
	}

	if detection.AreFractions(truth.Images(detections)) {
		return nil, errors.New("its boxes are fractions of the image: write them in pixels of the original image")
	}
	r.resolveDetected(truth, detections)

	kind := fmt.Sprintf("detections on the %d images of %s", len(truth.Examples), r.GroundTruth)
	return r.reader.ReadFigures(kind, groundtruth.Figures, truth.AveragePrecision(detections))
}

// parseDetection reads the cells of [boxColumns.all]. It returns nil for a row that only names an image.
func (r *reading) parseDetection(truth *groundtruth.Set, cells []string) (*groundtruth.Detection, error) {
	example, err := findImage(truth, cells[0])
	if example < 0 {
		return nil, cmp.Or(err, r.otherSetError(cells[0]))
	}
	if strings.Join(cells[3:], "") == "" {
		return nil, nil
	}

	var numbers []float64
	for _, text := range cells[2:] {
		number, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(number) || math.IsInf(number, 0) {
			return nil, fmt.Errorf("the score or coordinate %q is no number", text)
		}
		numbers = append(numbers, number)
	}
	box := detection.FromCorners(numbers[1], numbers[2], numbers[3], numbers[4])
	if box.Width < 0 || box.Height < 0 {
		return nil, errors.New("its box ends before it begins: xmax and ymax are the right and bottom edges")
	}
	return &groundtruth.Detection{Example: example, Class: cells[1], Box: box, Score: numbers[0]}, nil
}
