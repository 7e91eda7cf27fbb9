package folder

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/tabletext"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file divides a table of numbers, such as points or regression targets, among the files that its rows name. The
// numbers are kept as they are. Only a format that needs objects takes some of them for coordinates.

// RowsMember is the file in which a sample has its rows: a JSON list of objects, without the column that names it.
const RowsMember = "rows.json"

var rowTypes = append([]string{"txt", "json"}, tableTypes...)

// ImageRows is the content of some tables of numbers.
type ImageRows struct {
	// Files has the paths of the tables, and ByFile the [RowsMember] of each file that they name.
	Files   []string
	ByFile  map[string][]byte
	LeftOut Omissions
}

// ReadRows reads those of some files that are such tables. With hasBoxes, the columns of a box do not make one.
func (s *Search) ReadRows(files []string, hasBoxes bool) *ImageRows {
	found := &ImageRows{ByFile: map[string][]byte{}}
	isStem := lists.Set(lists.Map(s.Images, Stem))
	files = lists.Filter(files, func(file string) bool {
		isOfOneImage := s.isReal() && isStem[Stem(file)]
		return slices.Contains(rowTypes, Type(file)) && !isOfOneImage
	})
	if len(files) == 0 {
		return found
	}

	f := s.newFinder()
	byFile := map[string][][]tabletext.Member{}
	for _, file := range files {
		t := &listTable{path: file, finder: f}
		text, err := s.tableText(file)
		if err != nil || t.split(text) != nil || len(t.rows) == 0 || t.mayNameNoFiles() {
			continue // the caller reports it as unused
		}
		header, rows := t.numberRows()
		if !hasNumbers(header, rows, hasBoxes) {
			continue
		}

		found.Files = append(found.Files, file)
		own := map[string][][]tabletext.Member{}
		for _, r := range rows {
			if named := t.fileOf(r); named != "" {
				own[named] = append(own[named], membersOfRow(header, r))
			} else {
				found.LeftOut.Add("rows that name no single file", t.describe(r))
			}
		}
		for named, rows := range own {
			byFile[named] = joinRows(byFile[named], rows)
		}
	}

	for file, rows := range byFile {
		found.ByFile[file] = encodeRows(rows)
	}
	return found
}

// mayNameNoFiles reports whether the files' column has numbers, which may equal stems by chance, and no heading of an ID.
func (t *listTable) mayNameNoFiles() bool {
	header, rows := t.cutHeader()
	name := heading(header.cell(t.fileColumn))
	isID := slices.Contains(fileHeadings, name) || slices.Contains([]string{"id", "index", "idx", "sample", "name"}, name)
	return !isID && lists.Count(rows, func(r row) bool { return isNumeric(r.cell(t.fileColumn)) }) == len(rows)
}

// numberRows returns the rows, and a name for each of their columns. Those of the file and of pandas' index are "".
func (t *listTable) numberRows() (header row, rows []row) {
	header, rows = t.cutHeader()
	header.cells = slices.Clone(header.cells)

	// Without a header that says so, a line is only split after its file's name.
	splitRest := func(r row) []string {
		return append(r.cells[:1:1], strings.FieldsFunc(r.cell(1), func(c rune) bool { return c == t.separator })...)
	}
	isUnsplit := func(r row) bool {
		return len(r.cells) == 2 && lists.Count(splitRest(r)[1:], isNumeric) == len(splitRest(r))-1
	}
	if t.fileColumn == 0 && len(header.cells) <= 2 && lists.Count(rows, isUnsplit) == len(rows) {
		rows = lists.Map(rows, func(r row) row { return row{r.line, splitRest(r)} })
		if header.cells != nil {
			header.cells = splitRest(header)
		}
	}

	for _, r := range rows {
		for column, cell := range r.cells {
			if column >= len(header.cells) {
				header.cells = append(header.cells, fmt.Sprint("column ", column+1))
			}
			number := strings.Replace(cell, ",", ".", 1)
			hasDecimalComma := t.separator == ';' && !json.Valid([]byte(cell)) && isNumeric(number)
			if hasDecimalComma && column != t.fileColumn {
				r.cells[column] = number
			}
		}
	}

	isNamed := lists.Map(header.cells, func(name string) bool { return strings.TrimSpace(name) != "" })
	header.cells = tabletext.UniqueNames(lists.Map(header.cells, strings.TrimSpace))
	for column := range header.cells {
		if column == t.fileColumn || (column == 0 && !isNamed[0]) {
			header.cells[column] = ""
		}
	}
	return header, rows
}

// isNumeric reports whether a cell is a number, or JSON with numbers in it.
func isNumeric(cell string) bool {
	_, isNumber := parseNumbers([]string{cell})
	isNested := strings.IndexAny(cell, "[{") == 0 && json.Valid([]byte(cell))
	return (isNumber || isNested) && strings.ContainsAny(cell, "0123456789")
}

// hasNumbers reports whether most filled cells of some named column are numeric.
func hasNumbers(header row, rows []row, hasBoxes bool) bool {
	var ofBox []int
	if h := (&boxHeader{row: header}); hasBoxes && h.findCoordinates() && h.findOthers() == nil {
		ofBox = slices.Concat(h.coordinates, h.imageSize, []int{h.class, h.angle})
	}
	return slices.ContainsFunc(lists.Indices(len(header.cells)), func(column int) bool {
		filled := lists.Count(rows, func(r row) bool { return strings.TrimSpace(r.cell(column)) != "" })
		numeric := lists.Count(rows, func(r row) bool { return isNumeric(r.cell(column)) })
		return header.cells[column] != "" && !slices.Contains(ofBox, column) && 2*numeric > filled
	})
}

// membersOfRow writes a number as it is, unless JSON has no such form, as for .5. An ID such as 007 stays a text.
func membersOfRow(header, r row) (members []tabletext.Member) {
	for column, name := range header.cells {
		cell := strings.TrimSpace(r.cell(column))
		value, _ := humanize.JSON(cell) // a string always encodes
		number, isNumber := parseNumbers([]string{cell})
		switch {
		case name == "":
			continue
		case cell == "", strings.EqualFold(cell, "NaN"):
			value = []byte("null")
		case isNumeric(cell) && json.Valid([]byte(cell)):
			value = []byte(cell)
		case isNumber && strings.Contains(cell, "."):
			value = []byte(humanize.Decimal(number[0]))
		}
		members = append(members, tabletext.Member{Name: name, Value: value})
	}
	return members
}

// joinRows combines the rows that two tables have for a file: side by side if they agree, or else one after the other.
func joinRows(first, second [][]tabletext.Member) [][]tabletext.Member {
	if len(first) != len(second) {
		return append(first, second...)
	}
	joined := lists.Map(first, slices.Clone)
	for i, members := range second {
		for _, member := range members {
			earlier := lists.Find(first[i], func(m *tabletext.Member) bool { return m.Name == member.Name })
			if earlier == nil {
				joined[i] = append(joined[i], member)
			} else if !bytes.Equal(earlier.Value, member.Value) {
				return append(first, second...)
			}
		}
	}
	return joined
}

// encodeRows keeps the order of the columns, which is that of the keypoints.
func encodeRows(rows [][]tabletext.Member) []byte {
	objects := lists.Map(rows, func(members []tabletext.Member) string {
		return "{" + strings.Join(lists.Map(members, func(member tabletext.Member) string {
			name, _ := humanize.JSON(member.Name) // a string always encodes
			return fmt.Sprintf("%s:%s", name, member.Value)
		}), ",") + "}"
	})
	return []byte("[" + strings.Join(objects, ",") + "]")
}

// shapesOfRows returns the boxes and points in a [RowsMember]. A row whose coordinates are unusable has an empty shape.
func shapesOfRows(content []byte) (shapes []shape, _ error) {
	var objects []json.RawMessage
	if err := json.Unmarshal(content, &objects); err != nil {
		return nil, err
	}
	rows := []row{{}}
	for i, object := range objects {
		rows = appendObject(rows, i+1, tabletext.MembersOf(object))
	}

	h := &boxHeader{row: rows[0], separator: ','}
	h.findCoordinates()
	if err := h.findOthers(); err != nil {
		return nil, err
	}
	if len(objects) > 0 && h.coordinates == nil && h.points == nil {
		return nil, unclearf("the columns %.120s name no box or point: name them such as xmin, ymin, xmax and ymax, "+
			"or x and y, or nose_x and nose_y", humanize.List(h.cells))
	}

	for _, r := range rows[1:] {
		b, err := h.parse(r)
		if err != nil {
			return nil, err
		}
		if b.coordinates == nil && b.points == nil {
			continue
		}
		s := b.shape(1, 1)
		if b.coordinates != nil && areFractions([]boxRow{b}) {
			s = shape{}
		}
		s.Category = cmp.Or(b.class, annotation.UnnamedClass)
		shapes = append(shapes, s)
	}
	return shapes, nil
}

// ReadPicture calls a reader such as [annotation.Read]. A sample that locates no objects gets those of its rows.
func ReadPicture(
	members []loop.Member, read func([]loop.Member) (*annotation.Picture, error),
) (*annotation.Picture, error) {
	picture, err := read(members)
	rows, hasRows := lists.First(members, func(m loop.Member) bool { return m.Ext == RowsMember })
	if err != nil || picture == nil || !hasRows || slices.ContainsFunc(picture.Kinds, annotation.Kind.Locates) {
		return picture, err
	}

	shapes, err := shapesOfRows(rows.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", RowsMember, err)
	}
	label, _ := json.Marshal(map[string][]shape{cocoAnnotations: append([]shape{}, shapes...)}) // its numbers are finite
	members = []loop.Member{{Ext: picture.Name, Bytes: picture.Content}, {Ext: "label.json", Bytes: label}}
	picture, err = annotation.ReadImported(members)
	for i := 0; err == nil && i < len(picture.Objects); i++ {
		picture.OutOfBounds.Add(picture.Objects[i].Clip(picture.Width, picture.Height))
	}
	return picture, err
}

// mayNameCoordinates matches the start of a table with a column such as x, xmin or nose_x.
var mayNameCoordinates = regexp.MustCompile(`(?i)\A(.*\n){0,20}.*((\b|_)x|x\b|\bleft\b)`)

// readCoordinateRows reads the tables of real data that name boxes or points. Other tables are left to the trainer.
func readCoordinateRows(s *Search) (*Annotations, error) {
	if !s.isReal() || len(s.Images) == 0 {
		return nil, nil
	}
	rows := s.ReadRows(s.filesWithHead(mayNameCoordinates.MatchString, rowTypes...), false /* hasBoxes */)
	shapes := map[string][]shape{}
	hasUsable := false
	for file, content := range rows.ByFile {
		own, err := shapesOfRows(content)
		if err != nil { // the image must not seem to have no objects
			own = []shape{{}}
		}
		shapes[file] = own
		hasUsable = hasUsable || slices.ContainsFunc(own, func(s shape) bool { return !s.isEmpty() })
	}
	if !hasUsable {
		return nil, nil
	}

	found, err := s.collect(rows.Files[:1], func(c *collector, table string) error {
		for _, image := range lists.SortedKeys(rows.ByFile) {
			d := c.open(image, image, table)
			for _, s := range shapes[image] {
				c.add(d, s, s.Category, "a row of "+image)
			}
		}
		return nil
	})
	if found != nil {
		found.Files = lists.Set(rows.Files)
		found.LeftOut = append(found.LeftOut, rows.LeftOut...)
	}
	return found, err
}
