package folder

import (
	"encoding/xml"
	"errors"
	"fmt"
	"image"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// "CVAT for images" is one XML file with an element for each image, whose children are its shapes, in pixels.

var cvatRoot = regexp.MustCompile(`(?s)^(<\?.*?\?>|<!.*?>|\s)*<annotations[\s>].*<(meta|image|track)[\s>]`)

type cvatImage struct {
	Name   string      `xml:"name,attr"`
	Subset string      `xml:"subset,attr"`
	Width  float64     `xml:"width,attr"`
	Height float64     `xml:"height,attr"`
	Shapes []cvatShape `xml:",any"`
}

type cvatShape struct {
	XMLName    xml.Name
	Label      string      `xml:"label,attr"`
	Group      string      `xml:"group_id,attr"`
	Rotation   float64     `xml:"rotation,attr"`
	IsOutside  bool        `xml:"outside,attr"`
	IsOccluded bool        `xml:"occluded,attr"`
	Attributes []xml.Attr  `xml:",any,attr"`
	Keypoints  []cvatShape `xml:"points"`
}

func readCVAT(s *Search) (*Annotations, error) {
	return s.collect(s.filesWithHead(cvatRoot.MatchString, "xml"), (*collector).readCVATFile)
}

func (c *collector) readCVATFile(file string) error {
	text, err := ReadText(c.search.Files, file)
	if err != nil && !isLeftToXML(file, err) {
		return err
	}
	var content struct {
		Images []cvatImage `xml:"image"`
		Tracks []struct{}  `xml:"track"`
	}
	decoder := xml.NewDecoder(strings.NewReader(text))
	decoder.CharsetReader = decodeCharset
	if err := decoder.Decode(&content); err != nil {
		return err
	}
	if len(content.Tracks) > 0 {
		return errors.New(`it has the tracks of a video: export the task as "CVAT for images"`)
	}

	for _, entry := range content.Images {
		// The export of a project has a folder for each subset.
		name := entry.Name
		if c.all.folders[fold(entry.Subset)] || c.exists[path.Join(path.Dir(file), "images", entry.Subset, name)] {
			name = path.Join(entry.Subset, name)
		}
		found := c.find(name, file)
		if c.isOpen(found, file) {
			return fmt.Errorf("it lists %s twice: keep one", found)
		}

		d := c.open(found, name, file)
		d.width = entry.Width
		d.height = entry.Height
		for _, drawn := range entry.Shapes {
			where := fmt.Sprintf("the %s %q of %s in %s", drawn.XMLName.Local, drawn.Label, name, file)
			c.addCVATShape(d, &drawn, where)
		}
	}
	return nil
}

func (c *collector) addCVATShape(d *drawing, drawn *cvatShape, where string) {
	class := strings.TrimSpace(drawn.Label)
	group := strings.TrimLeft(drawn.Group, "0") // 0 is no group
	if drawn.XMLName.Local == "points" {
		p := point{name: class, group: group, where: where, visibility: drawn.visibility()}
		c.addPoints(d, p, drawn.numbers("points"))
		return
	}
	s := drawn.convert(d)
	s.group = group
	c.add(d, s, class, where)
}

func (c *cvatShape) visibility() float64 {
	switch {
	case c.IsOutside:
		return absent
	case c.IsOccluded:
		return occluded
	}
	return visible
}

// numbers returns the numbers in some attributes, or nil if they have anything else.
func (c *cvatShape) numbers(names ...string) []float64 {
	var words []string
	for _, name := range names {
		attribute, _ := lists.First(c.Attributes, func(a xml.Attr) bool { return a.Name.Local == name })
		words = append(words, strings.Split(strings.ReplaceAll(attribute.Value, ";", ","), ",")...)
	}
	numbers, _ := parseNumbers(words)
	return numbers
}

// convert returns the zero shape for tags and lines.
func (c *cvatShape) convert(d *drawing) shape {
	switch c.XMLName.Local {
	case "box":
		s := boxAround(c.numbers("xtl", "ytl", "xbr", "ybr"))
		if c.Rotation == 0 {
			return s
		}
		x := s.Box[2] / 2
		y := s.Box[3] / 2
		return polygonShape(place([]float64{-x, -y, x, -y, x, y, -x, y}, c.Rotation, s.Box[0]+x, s.Box[1]+y))
	case "polygon":
		return polygonShape(c.numbers("points"))
	case "ellipse":
		if n := c.numbers("cx", "cy", "rx", "ry"); n != nil {
			return polygonShape(place(ellipseOutline(n[2], n[3]), c.Rotation, n[0], n[1]))
		}
	case "cuboid":
		const corners = "xtl1 ytl1 xbl1 ybl1 xtr1 ytr1 xbr1 ybr1 xtl2 ytl2 xbl2 ybl2 xtr2 ytr2 xbr2 ybr2"
		return boxAround(c.numbers(strings.Fields(corners)...))
	case "mask":
		return c.mask(d)
	case "skeleton":
		return c.skeleton()
	}
	return shape{}
}

// mask decodes runs that go along the rows of a region, and alternate between background and object.
func (c *cvatShape) mask(d *drawing) shape {
	n := c.numbers("left", "top", "width", "height")
	runs := c.numbers("rle")
	if n == nil || !isImageSize(n[2], n[3]) || lists.Sum(runs) != n[2]*n[3] || slices.Min(runs) < 0 {
		return shape{}
	}

	var pixels []bool
	for i, length := range runs {
		pixels = append(pixels, slices.Repeat([]bool{i%2 == 1}, int(length))...)
	}
	region := image.Rect(0, 0, int(n[2]), int(n[3])).Add(image.Pt(int(n[0]), int(n[1])))
	return d.maskShape(region, func(x, y int) bool {
		i := y*region.Dx() + x
		return i < len(pixels) && pixels[i]
	})
}

// skeleton returns keypoints, in the box around them.
func (c *cvatShape) skeleton() shape {
	var points, keypoints []float64
	for _, keypoint := range c.Keypoints {
		point := keypoint.numbers("points")
		if keypoint.IsOutside || len(point) != 2 {
			keypoints = append(keypoints, 0, 0, absent)
			continue
		}
		keypoints = append(keypoints, point[0], point[1], keypoint.visibility())
		points = append(points, point...)
	}

	if points == nil {
		return shape{}
	}

	s := boxAround(points)
	s.Keypoints = keypoints
	s.KeypointNames = lists.Map(c.Keypoints, func(keypoint cvatShape) string { return keypoint.Label })
	return s
}
