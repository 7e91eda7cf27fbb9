package predictions

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"hone/dataset/files/summary"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file finds the boxes in a row, and in the text files of YOLO.

// boxLayout is a way of stating a box by four numbers.
type boxLayout struct {
	// words are the headings of four columns, or of one with a list.
	words []string
	read  func(a, b, c, d float64) annotation.Box
}

func fromCorner(left, top, width, height float64) annotation.Box {
	return annotation.Box{X: left, Y: top, Width: width, Height: height}
}

var boxLayouts = []boxLayout{
	{strings.Fields("xmin ymin xmax ymax"), detection.FromCorners},
	{strings.Fields("x1 y1 x2 y2"), detection.FromCorners},
	{strings.Fields("left top right bottom"), detection.FromCorners},
	{strings.Fields("left top width height"), fromCorner},
	{strings.Fields("xcenter ycenter width height"), detection.FromCentre},
	{strings.Fields("cx cy w h"), detection.FromCentre},
	{strings.Fields("x y width height"), fromCorner},
	{strings.Fields("x y w h"), fromCorner},
	{strings.Fields("bbox"), fromCorner},
	{strings.Fields("xyxy"), detection.FromCorners},
	{strings.Fields("boxes"), detection.FromCorners}, // as in torchvision
}

func boxLayoutOf(words []string) (_ boxLayout, found bool) {
	isMissing := func(word string) bool { return !slices.Contains(words, word) }
	return lists.First(boxLayouts, func(l boxLayout) bool { return !slices.ContainsFunc(l.words, isMissing) })
}

// HasBoxes reports whether a table's headings are those of an image, a class, a score and a box.
func HasBoxes(header []string, rename map[string]string) bool {
	columns := (&layouts{rename: rename, classes: new(summary.Classes)}).of(header)
	_, hasBox := boxLayoutOf(columns.words)
	return hasBox && hasAny(columns.words, fileWords) && len(columns.classes) > 0 && len(columns.scores) > 0
}

// rotatedWords are the headings with which Ultralytics adds a rotation to a box.
var rotatedWords = []string{"rbox", "x3"}

// shapeWords are the headings of masks and keypoints.
var shapeWords = []string{"segmentation", "segments", "keypoints"}

// ErrShapes is the error for predictions that have no upright boxes.
var ErrShapes = errors.New("it has masks, keypoints or rotated boxes, and a night scores only upright boxes")

// stated is a detection as a table states it.
type stated struct {
	detection.Detection
	// heading is the word of the class's column.
	heading string
}

// objectsIn returns the detections of a row. A row without a box only names its image.
func (t *boxTally) objectsIn(columns *layout, cells []value) ([]stated, error) {
	cells = lists.Map(cells, value.expanded)
	cellOf := func(word string) value {
		if i := slices.Index(columns.words, word); i >= 0 {
			return cells[i]
		}
		return value{}
	}
	t.HasShapes = t.HasShapes || hasAny(columns.words, shapeWords)

	if boxes := cellOf("boxes"); len(boxes.items) > 0 && boxes.items[0].kind == list {
		return t.objectsInLists(columns, cells, len(boxes.items))
	}
	box, hasColumns, err := t.boxIn(columns.words, cells)
	switch {
	case err != nil:
		return nil, err
	case !hasColumns:
		return t.nestedObjects(columns, cells)
	case box == nil:
		return nil, nil
	case len(columns.classes) == 0:
		return nil, fmt.Errorf("it has no class: add the column class. Its columns are %s", shown(columns.names))
	case len(columns.scores) == 0:
		return nil, fmt.Errorf("it has no score: add the column confidence. Its columns are %s", shown(columns.names))
	}

	class := columns.classes[0]
	score := cells[columns.scores[0].columns[0]]
	if !statistics.Finite(score.number()) {
		return nil, fmt.Errorf("the score %q is no number", score.text)
	}
	found := detection.Detection{Class: cells[class.columns[0]].text, Box: *box, Score: score.number()}
	return []stated{{Detection: found, heading: class.word}}, nil
}

func hasAny(words, wanted []string) bool {
	return slices.ContainsFunc(wanted, func(word string) bool { return slices.Contains(words, word) })
}

// objectsInLists reads a row whose boxes, classes and scores are lists of one length.
func (t *boxTally) objectsInLists(columns *layout, cells []value, count int) (all []stated, _ error) {
	for i := range count {
		objects, err := t.objectsIn(columns, lists.Map(cells, func(cell value) value {
			if cell.kind == list && len(cell.items) == count {
				return cell.items[i]
			}
			return value{}
		}))
		if err != nil {
			return nil, err
		}
		all = append(all, objects...)
	}
	return all, nil
}

// nestedObjects reads a row that has its objects in a list, as a pipeline of Hugging Face returns them.
func (t *boxTally) nestedObjects(columns *layout, cells []value) (all []stated, _ error) {
	isObjects := func(cell value) bool { return cell.kind == list && len(cell.items) > 0 && cell.items[0].kind == object }
	objects, _ := lists.First(cells, isObjects)
	for _, item := range objects.items {
		found, err := t.objectsIn(t.layouts.of(keysOf(item.items)), item.items)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}

	hasResult := func(g *group) bool { return cells[g.columns[0]].text != "" }
	switch {
	case all != nil || !slices.ContainsFunc(slices.Concat(columns.classes, columns.scores), hasResult):
		return all, nil
	case hasAny(columns.words, shapeWords):
		return nil, ErrShapes
	}
	return nil, fmt.Errorf("it has no boxes: add the columns xmin, ymin, xmax and ymax. Its columns are %s", shown(columns.names))
}

// boxIn returns the box of a row, which is nil if its cells are empty.
func (t *boxTally) boxIn(words []string, cells []value) (_ *annotation.Box, hasColumns bool, _ error) {
	if hasAny(words, rotatedWords) {
		return nil, false, ErrShapes
	}
	for _, word := range []string{"box", "bbox"} {
		if i := slices.Index(words, word); i >= 0 && cells[i].kind == object {
			return t.boxIn(t.layouts.of(keysOf(cells[i].items)).words, cells[i].items)
		}
	}
	layout, found := boxLayoutOf(words)
	if !found {
		return nil, false, nil
	}

	parts := lists.Map(layout.words, func(word string) value { return cells[slices.Index(words, word)] })
	if len(parts) == 1 && parts[0].text == "" {
		parts = parts[0].items
	}
	if !slices.ContainsFunc(parts, func(part value) bool { return part.text != "" || part.items != nil }) {
		return nil, true, nil
	}
	numbers := lists.Map(parts, value.number)
	if len(numbers) != 4 || lists.Count(numbers, statistics.Finite) != 4 {
		return nil, true, fmt.Errorf("a box is not four numbers: check %s", shown(layout.words))
	}
	box := layout.read(numbers[0], numbers[1], numbers[2], numbers[3])
	if box.Width < 0 || box.Height < 0 {
		return nil, true, fmt.Errorf("a box ends before it begins: check %s", shown(layout.words))
	}
	return &box, true, nil
}

// yoloColumns name the numbers in a line of YOLO's text files.
var yoloColumns = strings.Fields("class_id cx cy w h confidence")

// scanYOLO reads the text that YOLO saves for an image.
func (s *scanner) scanYOLO(text io.Reader) error {
	content, err := io.ReadAll(text)
	if err != nil {
		return err
	}

	columns := (&layouts{classes: s.layouts.classes}).of(yoloColumns) // the user's names are those of other files
	for line := range strings.Lines(string(content)) {
		cells := lists.Map(strings.Fields(line), func(field string) value { return value{text: field} })
		switch {
		case len(cells) == 0:
			continue
		case len(cells) == len(yoloColumns)-1:
			return errors.New("its boxes have no scores: add save_conf to the command")
		case len(cells) > len(yoloColumns):
			return ErrShapes
		case len(cells) < len(yoloColumns):
			return errors.New("a line is not a class, a centre, a size and a score, as in 0 0.5 0.5 0.2 0.1 0.93")
		}
		if _, err := s.add(columns, cells); err != nil {
			return err
		}
	}
	return nil
}
