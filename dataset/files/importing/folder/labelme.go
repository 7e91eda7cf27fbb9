package folder

import (
	"cmp"
	"encoding/json"
	"fmt"
	"image"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/tabletext"
	"hone/dataset/media/imagefile"
)

// LabelMe saves a JSON file for each image, with its shapes in pixels. Polygons or masks with the same label and
// group are the parts of one object.

// labelMeKeys matches the start of such a file. An embedded image or a long outline may precede the other keys.
var labelMeKeys = regexp.MustCompile(
	`(?s)"shapes"\s*:\s*\[.*"(points|imagePath)"\s*:|"imagePath"\s*:.*"shapes"\s*:|"imageData"\s*:\s*"[^"]*$`)

type labelMeShape struct {
	Label  json.RawMessage
	Points []coordinates
	Type   string          `json:"shape_type"`
	Group  json.RawMessage `json:"group_id"`
	// Mask is a PNG file, whose top left corner lies at the first point.
	Mask []byte
}

func readLabelMe(s *Search) (*Annotations, error) {
	return s.collect(s.filesWithHead(labelMeKeys.MatchString, "json"), (*collector).readLabelMeFile)
}

func (c *collector) readLabelMeFile(file string) error {
	var content struct {
		Shapes                  []labelMeShape
		ImagePath               string
		ImageWidth, ImageHeight float64
	}
	text, err := c.search.tableText(file)
	if err := cmp.Or(err, json.Unmarshal([]byte(text), &content)); err != nil {
		return err
	}

	// Renaming an image with its label file leaves the old imagePath.
	stem := withoutType(path.Base(file))
	byName := c.find(stem, file)
	byPath := c.find(content.ImagePath, file)
	if byName != "" && byPath != "" && withoutType(path.Base(byName)) != withoutType(path.Base(byPath)) {
		return Conflictf("it may belong to %s, by its name, or to %s, by its imagePath: correct one", byName, byPath)
	}
	if path.Dir(byName) == path.Dir(file) { // or both were copied from another folder
		byPath = cmp.Or(byName, byPath)
	}

	d := c.open(cmp.Or(byPath, byName), cmp.Or(content.ImagePath, stem), file)
	d.placesLoosePoints = c.search.isReal()
	d.width = content.ImageWidth
	d.height = content.ImageHeight
	c.addLabelMeShapes(d, content.Shapes, file)
	return nil
}

func (c *collector) addLabelMeShapes(d *drawing, shapes []labelMeShape, file string) {
	for _, drawn := range shapes {
		class := strings.TrimSpace(tabletext.CellOf(drawn.Label))
		where := fmt.Sprintf("the %s %q in %s", cmp.Or(drawn.Type, "polygon"), class, file)
		if class == "__ignore__" || class == "_background_" {
			c.found.LeftOut.Add("regions that are marked as no object", where)
			continue
		}

		group := tabletext.CellOf(drawn.Group)
		if drawn.Type == "point" || drawn.Type == "points" {
			p := point{name: class, group: group, where: where, visibility: visible}
			c.addPoints(d, p, slices.Concat(drawn.Points...))
			continue
		}
		s := drawn.convert(d)
		s.group = group
		c.add(d, s, class, where)
	}
}

// convert returns the zero shape for lines.
func (l *labelMeShape) convert(d *drawing) shape {
	p := slices.Concat(l.Points...)
	if len(p) < 4 {
		return shape{}
	}

	switch l.Type {
	case "rectangle": // its corners are in the order in which they were drawn
		return boxAround(p)
	case "", "polygon", "oriented_rectangle", "rotation":
		return polygonShape(p)
	case "circle": // its centre, and a point on it
		radius := math.Hypot(p[2]-p[0], p[3]-p[1])
		return polygonShape(place(ellipseOutline(radius, radius), 0, p[0], p[1]))
	case "mask":
		mask, err := imagefile.Decode(l.Mask, imagefile.MaxPhotographPixels)
		if err != nil {
			return boxAround(p)
		}
		return d.maskShape(mask.Bounds().Add(image.Pt(int(p[0]), int(p[1]))), func(x, y int) bool {
			value, _, _, _ := mask.At(x, y).RGBA()
			return value > 0
		})
	}
	return shape{}
}
