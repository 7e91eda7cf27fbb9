package folder

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// boxForm says what the numbers of a row mean.
type boxForm int

const (
	twoCorners boxForm = iota
	fourCorners
	cornerAndSize
	centreAndSize
	// pointAndSize may be either of the last two.
	pointAndSize
)

// boxForms has the headings of each form, of which the first that fits counts. A size follows in two further columns.
var boxForms = []struct {
	form     boxForm
	headings []string
}{
	{fourCorners, []string{"x1 y1 x2 y2 x3 y3 x4 y4", "x0 y0 x1 y1 x2 y2 x3 y3"}},
	{twoCorners, []string{
		"xmin ymin xmax ymax", "minx miny maxx maxy", "left top right bottom", "xtl ytl xbr ybr", "x0 y0 x1 y1", "x1 y1 x2 y2",
	}},
	{cornerAndSize, []string{"xmin ymin", "minx miny", "left top", "x0 y0", "x1 y1", "bboxx bboxy"}},
	{centreAndSize, []string{"xcenter ycenter", "xcentre ycentre", "centerx centery", "centrex centrey", "cx cy", "xc yc"}},
	{pointAndSize, []string{"x y"}},
}

// boxHeader has the columns of a table of boxes. An absent one is -1 or nil.
type boxHeader struct {
	row
	separator          rune
	form               boxForm
	coordinates        []int
	imageSize          []int
	points             []pointColumns
	file, class, angle int
}

// findBoxHeader returns the row, among the first few, that names the coordinates of a box, or nil.
func findBoxHeader(text string) *boxHeader {
	const maxLines = 6 // a title may precede it
	for i, line := range lists.Head(splitLines(text), maxLines) {
		if !strings.ContainsAny(line, "xXlL") { // every form has one of these, and YOLO's many files have none
			continue
		}
		for _, separator := range separators {
			for _, r := range csvRows(strings.TrimLeft(line, "# "), separator) {
				h := &boxHeader{row: row{i + 1, r.cells}, separator: separator}
				if h.findCoordinates() {
					return h
				}
			}
		}
	}
	return nil
}

// columnsOf returns the columns for the first list of headings that the header has, with one of the prefixes.
func (h *boxHeader) columnsOf(prefixes []string, alternatives ...string) []int {
	headings := lists.Map(h.cells, heading)
	for _, prefix := range prefixes {
		for _, names := range alternatives {
			columns := lists.Map(strings.Fields(names), func(name string) int { return slices.Index(headings, prefix+name) })
			if slices.Min(columns) >= 0 {
				return columns
			}
		}
	}
	return nil
}

func (h *boxHeader) findCoordinates() bool {
	if len(h.cells) < 4 {
		return false
	}
	ofBox := []string{"bbox", "box", ""}
	size := h.columnsOf(ofBox, "w h", "width height")
	for _, candidate := range boxForms {
		h.form = candidate.form
		h.coordinates = h.columnsOf(ofBox, candidate.headings...)
		switch {
		case len(h.coordinates) > 2 && h.continuesNumbers():
			h.coordinates = nil
			return false
		case len(h.coordinates) > 2:
			h.imageSize = h.columnsOf([]string{"image", "img", ""}, "width height")
			return true
		case h.coordinates != nil && size != nil:
			h.imageSize = h.columnsOf([]string{"image", "img"}, "width height")
			h.coordinates = append(h.coordinates, size...)
			return true
		}
	}
	h.coordinates = nil
	return false
}

var numberedX = regexp.MustCompile(`^x\d+$`)

// continuesNumbers reports whether coordinates such as x1 and x2 are only some of a longer series, as of landmarks.
func (h *boxHeader) continuesNumbers() bool {
	numbered := lists.Count(lists.Map(h.cells, heading), numberedX.MatchString)
	return numberedX.MatchString(heading(h.cells[h.coordinates[0]])) && 2*numbered > len(h.coordinates)
}

// pointColumns are those of a keypoint. visibility may be -1.
type pointColumns struct {
	name             string
	x, y, visibility int
}

// pointHeading matches x, thumb_x, thumbX and x_12, and captures what precedes and follows the axis.
var pointHeading = regexp.MustCompile(`(?i)^(.*)x()$|^()x(.*)$`)

// findPoints finds the other pairs of columns such as thumb_x and thumb_y. With a third for z, they may be in space.
func (h *boxHeader) findPoints() {
	headings := lists.Map(h.cells, heading)
	for x, cell := range h.cells {
		parts := pointHeading.FindStringSubmatch(strings.TrimSpace(cell))
		if parts == nil || slices.Contains(h.coordinates, x) {
			continue
		}
		before := parts[1] + parts[3]
		after := parts[2] + parts[4]
		columnOf := func(axis string) int { return slices.Index(headings, heading(before+axis+after)) }

		p := pointColumns{name: strings.Trim(before+after, " ._-"), x: x, y: columnOf("y")}
		p.visibility = max(columnOf("v"), columnOf("vis"), columnOf("visible"), columnOf("visibility"))
		describesBox := h.coordinates != nil && boxWord.MatchString(heading(p.name))
		if p.y >= 0 && columnOf("z") < 0 && !describesBox {
			h.points = append(h.points, p)
		}
	}
}

// PointColumns returns the names of the keypoints in a header, and the columns x and y of each. A bare pair has the name "".
func PointColumns(header []string) (names []string, columns map[string][2]int) {
	h := boxHeader{row: row{cells: header}}
	h.findPoints()
	columns = map[string][2]int{}
	for _, p := range h.points {
		names = append(names, p.name)
		columns[p.name] = [2]int{p.x, p.y}
	}
	return names, columns
}

// boxWord matches the names of the pairs that repeat a box in another form.
var boxWord = regexp.MustCompile(`^(b?box)?(c|center|centre|min|max|size|)$`)

var otherClassHeadings = []string{"name", "object", "type", "cls", "keypoint", "landmark"}

// findOthers finds the remaining columns. It fails if the header allows two readings.
func (h *boxHeader) findOthers() error {
	if h.coordinates != nil && h.form == pointAndSize {
		return unclearf("x and y may be the top left corner of a box, or its centre: " +
			"name those columns xmin and ymin, or x_center and y_center")
	}
	for _, column := range h.coordinates {
		if _, err := h.column("coordinate", []string{heading(h.cells[column])}); err != nil {
			return err
		}
	}

	var fileErr, classErr, angleErr error
	h.file, fileErr = h.column("image", slices.Collect(slices.Chunk(fileHeadings, 1))...)
	h.class, classErr = h.column("class", slices.Concat(classHeadings, [][]string{otherClassHeadings})...)
	h.angle, angleErr = h.column("angle", []string{"angle", "rotation", "theta"})
	isNumbered := h.coordinates != nil && numberedX.MatchString(heading(h.cells[h.coordinates[0]]))
	if classErr == nil && h.class < 0 && isNumbered {
		classErr = unclearf("its numbered coordinates may be corners or keypoints: " +
			"add a column label for a box, or name the points, as in nose_x and nose_y")
	}
	h.findPoints()
	return cmp.Or(fileErr, classErr, angleErr)
}

// numbers returns some cells of a row, or nil unless all are finite numbers.
func (h *boxHeader) numbers(r row, columns ...int) []float64 {
	numbers, _ := parseNumbers(lists.Map(columns, func(column int) string {
		if h.separator == ',' {
			return r.cell(column)
		}
		return strings.Replace(r.cell(column), ",", ".", 1)
	}))
	if sum := lists.Sum(numbers); math.IsNaN(sum) || math.IsInf(sum, 0) {
		return nil
	}
	return numbers
}

// parse reads a row. One without a class and coordinates stands for an image without objects.
func (h *boxHeader) parse(r row) (boxRow, error) {
	b := boxRow{
		line:        r.line,
		image:       r.cell(h.file),
		class:       strings.TrimSpace(r.cell(h.class)),
		isClassID:   strings.HasSuffix(heading(h.cell(h.class)), "id"),
		form:        h.form,
		coordinates: h.numbers(r, h.coordinates...),
	}
	written := row{cells: lists.Map(h.coordinates, r.cell)}
	beyondHeader := row{cells: r.cells[min(len(r.cells), len(h.cells)):]}
	switch {
	case beyondHeader.hasContent():
		return b, fmt.Errorf("line %d has more columns than the header: quote the cells that contain %q", r.line, h.separator)
	case b.coordinates == nil && h.coordinates != nil && (written.hasContent() || b.class != ""):
		return b, fmt.Errorf("line %d has the coordinates %q: write a number for each", r.line, written.cells)
	case len(b.coordinates) == 4 && h.form != twoCorners && lists.Sum(h.numbers(r, h.angle)) != 0:
		return b, fmt.Errorf("line %d has an angle: write a rotated box as its corners x1, y1 to x4, y4", r.line)
	}

	if h.class < 0 {
		b.class = annotation.UnnamedClass
	}
	b.points = h.parsePoints(r)

	// Beside corners, width and height are those of the image, unless they are those of the box.
	if size := h.numbers(r, h.imageSize...); size != nil && b.coordinates != nil {
		own := b.shape(1, 1).Box
		if math.Abs(own[2]-size[0]) > 1 || math.Abs(own[3]-size[1]) > 1 {
			b.imageSize = size
		}
	}
	return b, nil
}

// parsePoints returns the keypoints of a row, or nil if none is filled in. A bare x and y are named after the class.
func (h *boxHeader) parsePoints(r row) (points []point) {
	isFilled := false
	for _, columns := range h.points {
		p := point{name: cmp.Or(columns.name, strings.TrimSpace(r.cell(h.class)), "point")}
		isHidden := slices.Contains([]string{"0", "00", "false"}, heading(r.cell(columns.visibility))) // 00 is 0.0
		if n := h.numbers(r, columns.x, columns.y); n != nil && !isHidden && (n[0] != -1 || n[1] != -1) {
			p = point{name: p.name, x: n[0], y: n[1], visibility: visible}
			isFilled = true
		}
		points = append(points, p)
	}
	if !isFilled {
		return nil
	}
	return points
}
