package report

import (
	"fmt"
	"html/template"
	"image"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/detection"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// maxMarkedBoxes bounds the boxes that are drawn on a photograph. All are counted.
const maxMarkedBoxes = 1000

// The marks of boxes. Each is also a CSS class.
const (
	// markPredicted is a predicted box that has found an object, or whose photograph has no answer yet.
	markPredicted = "predicted"
	// markTrue is an object in a photograph without a prediction.
	markTrue   = "true"
	markFound  = "found"
	markFalse  = "false"
	markMissed = "missed"
)

// markOrder is the order of drawing. The dashes of a false box leave a missed object beneath it visible.
var markOrder = []string{markPredicted, markTrue, markFound, markMissed, markFalse}

// MarkedBoxes compares the boxes that people have drawn on a photograph with those that a detector has predicted.
type MarkedBoxes struct {
	// HasAnswer is false for an open photograph, and for an answer that is not made of boxes.
	HasAnswer, HasPrediction bool
	Total                    BoxCounts
	// Classes are sorted by name.
	Classes []BoxCounts

	boxes []markedBox
}

// BoxCounts counts the boxes of a class. Found, Missed and False are 0 without both an answer and a prediction.
type BoxCounts struct {
	Class                                 string
	True, Predicted, Found, Missed, False int
}

type markedBox struct {
	detection.Detection
	mark string
}

// MarkBoxes matches an example's prediction with its answer, as the mAP50 does.
func MarkBoxes(item *api.LabelledItem) *MarkedBoxes {
	objects, hasAnswer := detection.ObjectsOf(&item.Label)
	m := &MarkedBoxes{HasAnswer: hasAnswer, HasPrediction: item.Prediction != nil}

	var ranked []detection.Detection
	if m.HasPrediction {
		ranked = detection.Ranked(lists.Map(item.Prediction.Boxes, func(b api.PredictedBox) detection.Detection {
			box := annotation.Box{X: b.Box[0], Y: b.Box[1], Width: b.Box[2], Height: b.Box[3]}
			return detection.Detection{Class: b.Class, Box: box, Score: b.Score}
		}))
	}

	matches := detection.Match(ranked, objects, detection.MinOverlap)
	for i, predicted := range ranked {
		mark := markPredicted
		if m.HasAnswer && matches[i] == detection.False {
			mark = markFalse
		}
		m.boxes = append(m.boxes, markedBox{predicted, mark})
	}
	for i, object := range objects {
		mark := markTrue
		if slices.Contains(matches, i) {
			mark = markFound
		} else if m.HasPrediction {
			mark = markMissed
		}
		m.boxes = append(m.boxes, markedBox{detection.Detection{Class: object.Class, Box: object.Box}, mark})
	}

	lists.SortBy(m.boxes, func(b markedBox) int { return slices.Index(markOrder, b.mark) })
	m.count()
	return m
}

func (m *MarkedBoxes) count() {
	byClass := map[string]BoxCounts{}
	for _, b := range m.boxes {
		counts := byClass[b.Class]
		counts.Class = b.Class
		counts.add(b.mark)
		byClass[b.Class] = counts
		m.Total.add(b.mark)
	}
	m.Classes = lists.Map(lists.SortedKeys(byClass), func(class string) BoxCounts { return byClass[class] })
}

func (c *BoxCounts) add(mark string) {
	if mark == markPredicted || mark == markFalse {
		c.Predicted++
	} else {
		c.True++
	}

	switch mark {
	case markFound:
		c.Found++
	case markMissed:
		c.Missed++
	case markFalse:
		c.False++
	}
}

// IsCompared reports whether the photograph has both true and predicted boxes.
func (m *MarkedBoxes) IsCompared() bool { return m.HasAnswer && m.HasPrediction }

// Omitted counts the boxes that [MarkedBoxes.Overlay] does not draw.
func (m *MarkedBoxes) Omitted() int { return max(0, len(m.boxes)-maxMarkedBoxes) }

// Overlay returns an SVG to lay over the photograph. size is that of the upright original.
func (m *MarkedBoxes) Overlay(size image.Point) (template.HTML, error) {
	scale := overlaySide / float64(max(size.X, size.Y))
	out := &overlay{Width: tenths(scale * float64(size.X)), Height: tenths(scale * float64(size.Y))}
	for _, b := range m.boxes[m.Omitted():] {
		object := annotation.Object{Class: b.Class, Box: b.Box}
		object.Clip(size.X, size.Y)
		drawn := out.drawObject(&object, scale, true /* hasBox */)
		drawn.Mark = b.mark
		drawn.Class = m.caption(b)
		if b.mark == markFalse { // a box of the wrong class lies on a missed object, whose name stands above
			drawn.Label.Y = tenths(min(out.Height-labelGap, scale*(object.Box.Y+object.Box.Height)+labelHeight-labelGap))
		}
		out.Objects = append(out.Objects, drawn)
	}

	var svg strings.Builder
	err := experimentLayout.ExecuteTemplate(&svg, "overlay", out)
	return template.HTML(svg.String()), err
}

// caption names a box. Names would hide a photograph with many boxes, so only its errors get them, unless those are many too.
func (m *MarkedBoxes) caption(b markedBox) string {
	const maxNamed = 2 * maxNamedObjects
	class := humanize.Truncate(b.Class, maxClassBytes, "…")
	isError := b.mark == markMissed || b.mark == markFalse
	isCrowded := max(m.Total.True, m.Total.Predicted) > maxNamed
	switch {
	case m.Total.Missed+m.Total.False > maxNamed:
		return ""
	case isError:
		return b.mark + " " + class
	case isCrowded, b.mark == markPredicted && m.HasAnswer:
		return ""
	case b.mark == markPredicted:
		return fmt.Sprintf("%s %.2f", class, b.Score)
	}
	return class
}
