package folder

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/tabletext"
	"hone/internal/lists"
)

// An image folder of Hugging Face has a metadata.jsonl or metadata.csv in each split. Its column objects has an image's
// boxes, each as left, top, width and height. Texts and classes are read as in any other list.
//
//	{"file_name": "7.png", "objects": {"bbox": [[2, 4, 4, 2]], "categories": [0]}}

func readHuggingFace(s *Search) (*Annotations, error) {
	files := lists.Filter(s.Paths, func(file string) bool {
		if !slices.Contains(Metadata, fold(path.Base(file))) || Type(file) == "parquet" {
			return false
		}
		text, _ := ReadText(s.Files, file) // an unreadable file is counted among the unused ones
		return objectsColumn.MatchString(text)
	})
	if len(files) == 0 {
		return nil, nil
	}
	names, namesFile, err := s.yoloNames()
	if err != nil {
		return nil, err
	}

	found, err := s.collect(files, func(c *collector, file string) error {
		boxes, err := s.readMetadata(file)
		if err != nil {
			return err
		}
		if err := c.addBoxRows(file, "", boxes, names); err != nil {
			return err
		}
		return c.checkSizes(file, boxes)
	})
	if found != nil && namesFile != "" {
		found.Files[namesFile] = true
	}
	return found, err
}

// objectsColumn matches metadata with boxes, or with empty lists of objects.
var objectsColumn = regexp.MustCompile(`(?s)\bobjects\b.*[^\\]["']bbox(es)?["']+\s*:|[^\\]"objects"\s*:\s*\[\s*\]`)

func (s *Search) readMetadata(file string) (boxes []boxRow, _ error) {
	text, err := s.tableText(file)
	if err != nil {
		return nil, err
	}
	rows := csvRows(text, ',')
	if isJSONLines(file) {
		rows, err = jsonRows(text)
		if err != nil {
			return nil, err
		}
	}
	if len(rows) == 0 || rows[0].columns("filename") == nil || rows[0].columns("objects") == nil {
		return nil, errors.New("it needs the columns file_name and objects")
	}
	imageColumn := rows[0].columns("filename")
	objectColumn := rows[0].columns("objects")

	for _, r := range rows[1:] {
		objects, ok := parseObjects(r.cell(objectColumn[0]))
		if !ok {
			return nil, fmt.Errorf("the objects in line %d need a bbox of four numbers and a category for each", r.line)
		}
		for _, b := range append(objects, boxRow{}) { // the last one stands for the image
			b.line = r.line
			b.image = r.cell(imageColumn[0])
			boxes = append(boxes, b)
		}
	}
	return boxes, nil
}

// objectFields has the values of one object, or a list of each for all objects.
type objectFields map[string]json.RawMessage

func (f objectFields) first(keys ...string) json.RawMessage {
	key, _ := lists.First(keys, func(key string) bool { return f[key] != nil })
	return f[key]
}

func (f objectFields) box() json.RawMessage { return f.first("bbox", "bboxes") }

func (f objectFields) class() json.RawMessage {
	return f.first("category_name", "category", "categories", "label", "labels", "class", "category_id")
}

// parseObjects reads a list of objects, or an object of lists.
func parseObjects(cell string) (rows []boxRow, ok bool) {
	text := []byte(cell)
	if !json.Valid(text) { // pandas writes a dictionary as Python prints it
		text = []byte(strings.ReplaceAll(cell, "'", `"`))
	}

	var boxes, classes []json.RawMessage
	var each []objectFields
	var all objectFields
	if json.Unmarshal(text, &each) == nil {
		boxes = lists.Map(each, objectFields.box)
		classes = lists.Map(each, objectFields.class)
	} else {
		err := json.Unmarshal(text, &all)
		err = cmp.Or(err, json.Unmarshal(all.box(), &boxes), json.Unmarshal(all.class(), &classes))
		if err != nil || len(boxes) != len(classes) {
			return nil, false
		}
	}

	for i, class := range classes {
		name := tabletext.CellOf(class)
		b := boxRow{class: name, isClassID: name == string(class), form: cornerAndSize}
		if json.Unmarshal(boxes[i], &b.coordinates) != nil || len(b.coordinates) != 4 {
			return nil, false
		}
		rows = append(rows, b)
	}
	return rows, true
}

// checkSizes fails if all boxes fit into their images as two corners, which some datasets list, but not as sizes.
func (c *collector) checkSizes(file string, boxes []boxRow) error {
	boxes = lists.Filter(boxes, func(b boxRow) bool { return b.coordinates != nil && c.find(b.image, file) != "" })
	if len(boxes) > 0 && areFractions(boxes) {
		return errors.New("its boxes are fractions, which may begin with the top left corner or with the centre: " +
			"write left, top, width and height in pixels")
	}

	overflow := 0
	for _, b := range boxes {
		image := c.find(b.image, file)
		d := c.latest[image]
		if err := c.measure(d, image); err != nil {
			return err
		}

		n := b.coordinates
		mayBeCorners := n[0] < n[2] && n[1] < n[3] && n[2] <= d.width && n[3] <= d.height
		if !mayBeCorners {
			return nil
		}
		if n[0]+n[2] > d.width+1 || n[1]+n[3] > d.height+1 {
			overflow = cmp.Or(overflow, b.line)
		}
	}

	if overflow == 0 {
		return nil
	}
	return fmt.Errorf("a bbox may end with its width and height, or with its right and bottom edges, because one in "+
		"line %d extends beyond the image: write left, top, width and height, within the image", overflow)
}
