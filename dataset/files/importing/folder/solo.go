package folder

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"hone/internal/lists"
)

// In the format SOLO of Unity Perception, sequence.N/stepM.frame_data.json lists a frame's captures: an image for each
// camera, with its annotations.

const soloBoxes = "BoundingBox2DAnnotation"

type soloCapture struct {
	Filename    string
	Dimension   [2]float64
	Annotations []struct {
		Type   string `json:"@type"`
		Values []struct {
			LabelName string
			// Origin is the box's top left corner. Other annotations have other values under these names.
			Origin, Dimension []float64
		}
	}
}

func readSOLO(s *Search) (*Annotations, error) {
	frames := lists.Filter(s.Paths, func(file string) bool { return strings.HasSuffix(file, ".frame_data.json") })
	if len(frames) == 0 {
		return nil, nil
	}

	// A frame without objects may lack the annotation, so the definitions also tell whether boxes are labelled.
	hasBoxes := slices.ContainsFunc(s.Paths, func(file string) bool {
		if path.Base(file) != "annotation_definitions.json" {
			return false
		}
		text, _ := ReadText(s.Files, file) // the frames decide without it
		return strings.Contains(text, soloBoxes)
	})

	found := &Annotations{Files: lists.Set(frames)}
	for _, file := range frames {
		var frame struct{ Captures []soloCapture }
		if err := readJSON(s.Files, file, &frame); err != nil {
			return nil, err
		}

		for _, capture := range lists.Filter(frame.Captures, func(c soloCapture) bool { return c.Filename != "" }) {
			boxes, labelers, err := capture.boxes()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			label, err := labelOf(boxes, capture.Dimension[0], capture.Dimension[1])
			if err != nil {
				return nil, err
			}
			hasBoxes = hasBoxes || labelers > 0
			found.Images = append(found.Images, Annotated{Image: path.Join(path.Dir(file), capture.Filename), Label: label})
		}
	}

	if !hasBoxes {
		return nil, nil
	}
	return found, nil
}

// boxes returns a capture's objects, and the number of annotations that list them.
func (c *soloCapture) boxes() (boxes []box, labelers int, _ error) {
	for _, annotation := range c.Annotations {
		if !strings.HasSuffix(annotation.Type, soloBoxes) {
			continue
		}
		labelers++
		for _, v := range annotation.Values {
			if len(v.Origin) != 2 || len(v.Dimension) != 2 || v.LabelName == "" {
				return nil, 0, fmt.Errorf("a box of %s lacks labelName, origin or dimension", c.Filename)
			}
			boxes = append(boxes, box{Category: v.LabelName, Box: [4]float64(slices.Concat(v.Origin, v.Dimension))})
		}
	}
	return boxes, labelers, nil
}
