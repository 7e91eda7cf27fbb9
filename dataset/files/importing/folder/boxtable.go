package folder

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usertext"
)

// A table of boxes has a header, and a row for each object. A column names the image, or else each image has a table.

// boxRow is one object or, without coordinates, an image that has none.
type boxRow struct {
	line         int
	image, class string
	// isClassID is set if the class is certainly a position in a list of classes.
	isClassID   bool
	form        boxForm
	coordinates coordinates
	imageSize   []float64
	points      []point
}

// shape returns the object, with its coordinates multiplied by a factor for each axis.
func (b *boxRow) shape(scaleX, scaleY float64) (s shape) {
	if b.coordinates != nil {
		s = b.box(scaleX, scaleY)
	}
	if b.coordinates != nil && !s.hasArea() {
		return shape{}
	}
	for _, p := range b.points {
		p.x *= scaleX
		p.y *= scaleY

		// A point in the first pixel is more likely to be a direction, or a fraction of the image.
		isInPixels := max(math.Abs(p.x), math.Abs(p.y)) > maxFraction || p.visibility == absent
		if isInPixels {
			s.addKeypoint(p)
		}
	}
	return s
}

func (b *boxRow) box(scaleX, scaleY float64) shape {
	scale := [2]float64{scaleX, scaleY}
	n := lists.Tabulate(len(b.coordinates), func(i int) float64 { return b.coordinates[i] * scale[i%2] })
	switch b.form {
	case fourCorners:
		return polygonShape(n)
	case cornerAndSize:
		n = []float64{n[0], n[1], n[0] + n[2], n[1] + n[3]}
	case centreAndSize:
		n = []float64{n[0] - n[2]/2, n[1] - n[3]/2, n[0] + n[2]/2, n[1] + n[3]/2}
	default:
	}
	if n[2] < n[0] || n[3] < n[1] { // the columns may not be what their headings say
		return shape{}
	}
	return boxAround(n)
}

func (s *Search) boxTables() []string {
	return s.filesWithHead(func(head string) bool { return findBoxHeader(head) != nil }, "csv", "tsv", "txt")
}

func readBoxTables(s *Search) (*Annotations, error) {
	files := s.boxTables()
	if len(files) == 0 {
		return nil, nil
	}
	names, namesFile, err := s.yoloNames()
	if err != nil {
		return nil, err
	}

	rows := map[string][]boxRow{}
	var ofOneImage []string
	for _, file := range files {
		var namesImages bool
		rows[file], namesImages, err = s.readBoxRows(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if !namesImages {
			ofOneImage = append(ofOneImage, file)
		}
	}
	imageOf, err := s.pairTables(ofOneImage)
	if err != nil {
		return nil, err
	}

	// A blank file is a table without rows.
	for file := range imageOf {
		rows[file] = append(rows[file], boxRow{})
	}
	found, err := s.collect(lists.SortedKeys(rows), func(c *collector, file string) error {
		return c.addBoxRows(file, imageOf[file], rows[file], names)
	})
	if found != nil && namesFile != "" {
		found.Files[namesFile] = true
	}
	return found, err
}

// pairTables returns the image of each table, and of each blank file of their type.
func (s *Search) pairTables(tables []string) (map[string]string, error) {
	if len(tables) == 0 {
		return nil, nil
	}
	blank := lists.Filter(s.ofType(Type(tables[0])), s.isBlank)
	_, labels, err := s.pairLabels(slices.Concat(tables, blank), lists.Set(tables))

	imageOf := map[string]string{}
	for image, file := range labels {
		imageOf[file] = image
	}
	return imageOf, err
}

func (s *Search) readBoxRows(file string) (boxes []boxRow, namesImages bool, _ error) {
	text, err := s.tableText(file)
	header := findBoxHeader(text)
	if header == nil && errors.Is(err, usertext.ErrEncoding) { // any other table may have any encoding
		return nil, false, nil
	}
	if err != nil || header == nil {
		return nil, false, err
	}
	if err := header.findOthers(); err != nil {
		return nil, false, err
	}

	for _, r := range csvRows(text, header.separator) {
		if r.line <= header.line || slices.Equal(r.cells, header.cells) { // joined tables repeat the header
			continue
		}
		b, err := header.parse(r)
		if err != nil {
			return nil, false, err
		}
		boxes = append(boxes, b)
	}
	dropOuterPoints(boxes)
	return boxes, header.file >= 0, nil
}

// dropOuterPoints removes all points if most lie outside their boxes, as do velocity_x and velocity_y.
func dropOuterPoints(rows []boxRow) {
	inside := 0
	for _, b := range lists.Filter(rows, func(b boxRow) bool { return b.coordinates != nil }) {
		box := b.box(1, 1).Box
		for _, p := range lists.Filter(b.points, func(p point) bool { return p.visibility != absent }) {
			if min(p.x-box[0], p.y-box[1], box[0]+box[2]-p.x, box[1]+box[3]-p.y) >= 0 {
				inside++
			} else {
				inside--
			}
		}
	}
	for i := 0; inside <= 0 && i < len(rows); i++ {
		rows[i].points = nil
	}
}

// addBoxRows adds the rows of a file. onlyImage is "" if the rows name their images. names may be nil.
func (c *collector) addBoxRows(file, onlyImage string, rows []boxRow, names *annotation.YOLOLabel) error {
	isScaled := areFractions(rows)
	for _, b := range rows {
		image := cmp.Or(onlyImage, c.find(b.image, file))
		d := c.open(image, cmp.Or(b.image, fmt.Sprint("line ", b.line)), file)
		if image == "" || b.coordinates == nil {
			continue
		}

		s := b.shape(1, 1)
		if isScaled {
			if err := c.measure(d, image); err != nil {
				return err
			}
			s = b.shape(d.width, d.height)
		} else if b.imageSize != nil {
			d.width = b.imageSize[0]
			d.height = b.imageSize[1]
		}

		class, err := b.className(names)
		if err != nil {
			return err
		}
		c.add(d, s, class, fmt.Sprintf("line %d of %s", b.line, file))
	}
	return nil
}

// maxFraction allows for a box that extends beyond the image.
const maxFraction = 1.5

// areFractions reports whether coordinates are shares of the image. As pixels, all boxes would lie in its first one.
func areFractions(rows []boxRow) bool {
	return !slices.ContainsFunc(rows, func(b boxRow) bool {
		return slices.ContainsFunc(b.coordinates, func(x float64) bool { return math.Abs(x) > maxFraction })
	})
}

// measure gives a drawing the size of its image, unless it has one.
func (c *collector) measure(d *drawing, image string) error {
	if d.width > 0 {
		return nil
	}
	picture, err := (&Annotated{Image: image, Label: []byte("{}")}).Read(c.search.Files)
	if err != nil {
		return err
	}
	d.width = float64(picture.Width)
	d.height = float64(picture.Height)
	return nil
}

// className replaces a class's number by its name, if there is a list of classes.
func (b *boxRow) className(names *annotation.YOLOLabel) (string, error) {
	number, isNumber := parseNumbers([]string{b.class})
	if names == nil && isNumber && b.isClassID {
		return humanize.Decimal(number[0]), nil
	}
	if names == nil || !isNumber {
		return b.class, nil
	}
	for _, name := range names.Names {
		if name == b.class && !b.isClassID {
			return name, nil
		}
	}

	name := names.Names[humanize.Decimal(number[0])]
	if name == "" {
		return "", fmt.Errorf("line %d has the class %s, which the list of classes lacks: add its name; the first is 0",
			b.line, b.class)
	}
	return name, nil
}
