package folder

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usertext"
	"hone/loop"
)

// This file reads the annotation format of COCO: one JSON object with the arrays images, annotations and categories.
// An annotation refers to its image by image_id, and to its class by category_id. Such files can be very large, so they
// are decoded one array element at a time, and each annotation is kept as raw JSON.

// The top-level keys of a COCO file.
const (
	cocoImages      = "images"
	cocoAnnotations = "annotations"
	cocoCategories  = "categories"
	// FileName is the key of an image's file name.
	FileName = "file_name"
)

// visitFields calls visit for each field of the JSON object in r. If visit does not consume the value, it is skipped.
func visitFields(r io.Reader, visit func(key string, d *json.Decoder) error) error {
	d := json.NewDecoder(r)
	d.UseNumber()
	if start, err := d.Token(); err != nil || start != json.Delim('{') {
		return errors.Join(err, errors.New("it is not a JSON object"))
	}

	for d.More() {
		key, err := d.Token()
		if err != nil {
			return err
		}

		before := d.InputOffset()
		if err := visit(fmt.Sprint(key), d); err != nil {
			return err
		}

		if d.InputOffset() == before { // visit has read nothing
			var skipped json.RawMessage
			if err := d.Decode(&skipped); err != nil {
				return err
			}
		}
	}

	return nil
}

// visitElements calls visit for each element of the next JSON array in d.
func visitElements(d *json.Decoder, visit func(json.RawMessage) error) error {
	if start, err := d.Token(); err != nil || start != json.Delim('[') {
		return errors.Join(err, errors.New("a list is expected"))
	}

	for d.More() {
		var element json.RawMessage
		if err := d.Decode(&element); err != nil {
			return err
		}
		if err := visit(element); err != nil {
			return err
		}
	}

	_, err := d.Token()
	return err
}

// IsCOCO reports whether r is a COCO file: a JSON object with the arrays images and annotations.
func IsCOCO(r io.Reader) bool {
	found := 0
	errFound := errors.New("enough") // stops the scan at the start of the second array
	err := visitFields(usertext.Unchecked(r), func(key string, d *json.Decoder) error {
		if key != cocoImages && key != cocoAnnotations {
			return nil
		}
		if start, err := d.Token(); err != nil || start != json.Delim('[') {
			return errors.New("something else") // not an array: any error but errFound means no
		}

		found++
		if found == 2 {
			return errFound
		}

		// Skip the first array, one element at a time.

		for d.More() {
			var skipped json.RawMessage
			if err := d.Decode(&skipped); err != nil {
				return err
			}
		}
		_, err := d.Token()
		return err
	})

	return errors.Is(err, errFound)
}

// isCOCO is [IsCOCO] for a named file.
func isCOCO(files fs.FS, name string) bool {
	f, err := files.Open(name)
	if err != nil {
		return false // the error is reported when the file is read
	}
	defer f.Close()
	return IsCOCO(f)
}

// COCO is a parsed COCO annotation file.
type COCO struct {
	images []map[string]any
	// byImage maps image IDs to annotations, and categories maps category IDs to categories.
	byImage    map[string][]json.RawMessage
	categories map[string]*category
	// Classes lists the categories in ID order, and IDs their IDs.
	Classes []loop.ObjectClass
	IDs     []string
	// Notes are warnings about incomplete annotations.
	Notes []string
}

// category is an element of the array categories. Its Name stays raw, because it need not be a string.
type category struct {
	ID        any
	Name      json.RawMessage
	Keypoints []string
	Skeleton  [][]int
}

// normalizeID returns the same string for equivalent JSON IDs, such as 7, 7.0 and "7".
func normalizeID(id any) string {
	text := fmt.Sprint(id)
	if _, isNumber := id.(json.Number); isNumber && strings.ContainsAny(text, ".eE") {
		if x, err := strconv.ParseFloat(text, 64); err == nil {
			return humanize.Decimal(x)
		}
	}
	return text
}

// decode is json.Unmarshal that keeps numbers exact.
func decode(text []byte, dst any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(dst)
}

// ReadCOCO parses a COCO file. It rejects annotated images that share an ID, and a file in which no annotation matches
// an image.
func ReadCOCO(r io.Reader) (*COCO, error) {
	c := &COCO{byImage: map[string][]json.RawMessage{}, categories: map[string]*category{}}
	used := make(map[string]int) // number of annotations per category
	longBoxes := 0               // boxes with more than x, y, width and height: probably rotated ones, with an angle
	err := visitFields(usertext.NewReader(r), func(key string, d *json.Decoder) error {
		switch key {
		case cocoImages:
			return d.Decode(&c.images)
		case cocoAnnotations:
			return visitElements(d, func(text json.RawMessage) error {
				var annotation struct {
					Image    any `json:"image_id"`
					Category any `json:"category_id"`
					Box      any `json:"bbox"`
				}
				if err := decode(text, &annotation); err != nil {
					return err
				}
				if box, _ := annotation.Box.([]any); len(box) > 4 {
					longBoxes++
				}
				if annotation.Category != nil {
					used[normalizeID(annotation.Category)]++
				}

				imageID := normalizeID(annotation.Image)
				c.byImage[imageID] = append(c.byImage[imageID], text)
				return nil
			})
		case cocoCategories:
			return visitElements(d, func(text json.RawMessage) error {
				var parsed category
				err := decode(text, &parsed)
				// Tolerate keypoints in a tool-specific format.
				if _, isTypeError := errors.AsType[*json.UnmarshalTypeError](err); isTypeError {
					err = nil
				}
				// BlenderProc names a category by its number if its objects have no name.
				if json.Unmarshal(parsed.Name, new(float64)) == nil && string(parsed.Name) != "null" {
					parsed.Name = []byte(strconv.Quote(string(parsed.Name)))
				}
				c.categories[normalizeID(parsed.ID)] = &parsed
				return err
			})
		}

		return nil
	})
	if err != nil {
		return nil, err
	}

	c.listClasses()

	// Rotated boxes cannot be converted: tools disagree on an angle's unit, and on the centre of the rotation.
	if longBoxes > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("Warning: %d annotations have more than four numbers in their bbox. "+
			"Exports ignore the rest: give a rotated box as a segmentation, without a bbox.", longBoxes))
	}

	// Warn of the categories that are used but not listed, until there are three notes.
	for _, id := range lists.SortedKeys(used) {
		if c.categories[id] == nil && len(c.Notes) < 3 {
			c.Notes = append(c.Notes,
				fmt.Sprintf("Warning: %d annotations have the category_id %s, which categories does not list; their class is called %[2]s.",
					used[id], id))
		}
	}
	return c, c.checkImages()
}

// checkImages ensures that no annotation is silently dropped or attached to the wrong image.
func (c *COCO) checkImages() error {
	ids := make(map[string]bool, len(c.images))
	for i, image := range c.images {
		id := normalizeID(image["id"])
		if ids[id] && len(c.byImage[id]) > 0 {
			return fmt.Errorf(
				"images[%d] has the id %s of an earlier image, so their annotations cannot be told apart", i, id)
		}
		ids[id] = true
	}

	// An annotation is orphaned if no image has its image_id. example is one such ID, for the message.
	orphaned := 0
	total := 0
	example := ""
	for id, annotations := range c.byImage {
		total += len(annotations)
		if !ids[id] {
			orphaned += len(annotations)
			example = max(example, id) // independent of the map's order
		}
	}

	switch {
	case orphaned > 0 && orphaned == total:
		return fmt.Errorf("no annotation's image_id is the id of an image: one is %s", example)
	case orphaned > 0:
		c.Notes = append(c.Notes,
			fmt.Sprintf("Warning: %d of %d annotations are left out: no image has their image_id, such as %s.",
				orphaned, total, example))
	}
	return nil
}

// listClasses sets Classes and IDs. It skips the categories that are not valid classes.
func (c *COCO) listClasses() {
	for _, id := range sortedNumbers(c.categories) {
		category := c.categories[id]
		class := loop.ObjectClass{Keypoints: category.Keypoints}
		if json.Unmarshal(category.Name, &class.Name) != nil {
			continue
		}

		// An edge of the skeleton is a pair of keypoint numbers. COCO counts them from 1, and some tools from 0.
		base := 1
		if slices.ContainsFunc(category.Skeleton, func(edge []int) bool { return slices.Contains(edge, 0) }) {
			base = 0
		}

		for _, edge := range category.Skeleton {
			if len(edge) == 2 && slices.Min(edge) >= base && slices.Max(edge)-base < len(category.Keypoints) {
				from := category.Keypoints[edge[0]-base]
				to := category.Keypoints[edge[1]-base]
				class.Skeleton = append(class.Skeleton, [2]string{from, to})
			}
		}
		if class.Validate() == nil {
			c.Classes = append(c.Classes, class)
			c.IDs = append(c.IDs, id)
		}
	}
}

// sortedNumbers returns the keys, which are usually decimal numbers, in numerical order.
func sortedNumbers[V any](m map[string]V) []string {
	numbers := lists.SortedKeys(m)
	lists.SortBy(numbers, func(number string) int { return len(number) }) // stable, so 9 < 10 < 11
	return numbers
}

// Len returns the number of images.
func (c *COCO) Len() int { return len(c.images) }

// Columns returns the keys that [COCO.Record] can return: those of any image, and annotations.
func (c *COCO) Columns() []string {
	columns := map[string]any{}
	for _, image := range c.images {
		maps.Copy(columns, image)
	}
	return append(lists.SortedKeys(columns), cocoAnnotations)
}

// Record returns the fields of image i and its annotations. It adds the category name and the keypoint names to each
// annotation.
func (c *COCO) Record(i int) (map[string]any, error) {
	record := make(map[string]any, len(c.images[i])+1)
	maps.Copy(record, c.images[i])

	annotations := []map[string]json.RawMessage{}
	for _, text := range c.byImage[normalizeID(record["id"])] {
		var annotation map[string]json.RawMessage
		if err := json.Unmarshal(text, &annotation); err != nil {
			return nil, err
		}

		delete(annotation, "image_id")
		var id any
		_ = decode(annotation["category_id"], &id) // captions have no category

		if category := c.categories[normalizeID(id)]; category != nil && category.Name != nil {
			annotation["category"] = category.Name
			if annotation["keypoints"] != nil && len(category.Keypoints) > 0 {
				annotation["keypoint_names"], _ = json.Marshal(category.Keypoints) // strings always encode
			}
		}
		annotations = append(annotations, annotation)
	}

	record[cocoAnnotations] = annotations
	return record, nil
}
