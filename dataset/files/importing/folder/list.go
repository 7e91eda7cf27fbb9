package folder

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"hone/internal/lists"
)

// This file reads lists that give each file one label, a text or a class, for generators and real data alike.

// LabelList is the content of some lists.
type LabelList struct {
	// Files has the paths of the lists.
	Files []string
	// Labels has the label of each listed file. It may be blank.
	Labels  map[string]string
	LeftOut Omissions
}

// ReadLists reads the labels of a kind, "text" or "class", from those of the files that are lists. A file whose rows
// name no file of the search is none.
func (s *Search) ReadLists(files []string, kind string) (*LabelList, error) {
	found := &LabelList{Labels: map[string]string{}}
	if len(files) == 0 {
		return found, nil
	}

	f := s.newFinder()
	for _, file := range files {
		text, err := s.tableText(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		t := &listTable{path: file, finder: f}
		if err := t.split(text); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if len(t.rows) == 0 {
			continue
		}

		if err := t.addTo(found, kind); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		found.Files = append(found.Files, file)
	}
	return found, nil
}

// listTable is one list.
type listTable struct {
	path       string
	finder     *finder
	rows       []row
	fileColumn int
	separator  rune // 0 for JSON
}

func (t *listTable) find(name string) string { return t.finder.find(name, t.path) }

func (t *listTable) fileOf(r row) string { return t.find(r.cell(t.fileColumn)) }

func (t *listTable) describe(r row) string {
	return fmt.Sprintf("%.60q in line %d of %s", r.cell(t.fileColumn), r.line, t.path)
}

// split takes the separator and the column with which the rows name most files. It leaves no rows if they name none.
func (t *listTable) split(text string) error {
	readings := map[rune][]row{}
	var document []row
	if Type(t.path) == "json" {
		document = t.documentRows(text)
	}
	switch {
	case document != nil:
		readings[0] = document
	case isJSONLines(t.path):
		rows, err := jsonRows(text)
		if err != nil {
			return err
		}
		readings[0] = rows
	default:
		for _, separator := range separators {
			if strings.ContainsRune(text, separator) {
				readings[separator] = t.splitAt(text, separator)
			}
		}
	}

	bestScore := 0
	for _, separator := range "\x00" + separators {
		rows := readings[separator]
		width := 0
		for _, r := range rows {
			width = max(width, len(r.cells))
		}
		for column := range width {
			if score := t.score(rows, column); score > bestScore {
				t.rows = rows
				t.fileColumn = column
				t.separator = separator
				bestScore = score
			}
		}
	}
	return nil
}

// score counts the files that a column names. An extension and a heading each count as much again, because a class or
// a row's number may equal a stem.
func (t *listTable) score(rows []row, column int) int {
	weight := 1
	if slices.Contains(fileHeadings, heading(rows[0].cell(column))) {
		weight++
	}

	scores := map[string]int{}
	for _, r := range rows {
		isLoneWord := len(rows) == 1 && column > 0 && Type(r.cell(column)) == "" // as in the text "page 7"
		if len(r.cells) <= max(1, column) || isLoneWord {
			continue
		}
		if file := t.find(r.cells[column]); file != "" {
			scores[file] = weight + min(1, len(Type(r.cells[column])))
		}
	}
	return lists.Sum(lists.SortedValues(scores))
}

// splitAt returns the rows for one separator. A text is CSV if its file's type, its header or a quoted name says so.
func (t *listTable) splitAt(text string, separator rune) []row {
	first, _, _ := strings.Cut(text, "\n")
	header := row{cells: strings.Split(first, string(separator))}
	hasFurtherColumns := len(header.cells) > 2 && header.columns(fileHeadings...) != nil && t.find(header.cell(0)) == ""
	isUsual := separator == ',' || separator == ';' // LJSpeech's metadata.csv has bars, and quotes within its texts
	if strings.HasPrefix(text, `"`) || (isUsual && (Type(t.path) == "csv" || hasFurtherColumns)) {
		return csvRows(text, separator)
	}

	var rows []row
	for i, line := range strings.Split(text, "\n") {
		rows = append(rows, row{i + 1, t.splitLine(line, separator)})
	}
	rows = lists.Filter(rows, row.hasContent)
	t.unquote(rows, isUsual)
	return rows
}

// splitLine splits a line at all tabs or bars. Any other separator may also occur in the name and in the label, so only
// the one that follows a file's name counts, with the spaces after it.
func (t *listTable) splitLine(line string, separator rune) []string {
	const maxName = 1024
	name, rest, followsSpace := strings.Cut(line, " "+string(separator))
	mayBeginLabel := followsSpace && !unicode.IsSpace(separator) && !strings.HasPrefix(rest, " ")
	if mayBeginLabel && t.find(name) != "" { // as in "7.png ;-)"
		return []string{line}
	}

	if separator == '\t' || separator == '|' {
		padded := " " + string(separator) + " "
		return strings.Split(strings.ReplaceAll(line, padded, string(separator)), string(separator))
	}

	// In "7 b.png cat", 7 may be the stem of another file, so a name with an extension takes precedence.
	end := strings.IndexRune(line, separator)
	isNamed := false
	for i, c := range line[:min(len(line), maxName)] {
		if c != separator || t.find(line[:i]) == "" {
			continue
		}
		if Type(line[:i]) != "" {
			end = i
			break
		}
		if !isNamed {
			end = i
			isNamed = true
		}
	}
	if end < 0 {
		return []string{line}
	}
	return []string{line[:end], strings.TrimLeft(line[end+1:], " \t")}
}

var (
	quotedCell = regexp.MustCompile(`^"(.*)"\s*$`)
	// escapedCell and separatedCell match a cell that a CSV writer has quoted for its quotes, and for its separators.
	escapedCell   = regexp.MustCompile(`^"[^"]*(""[^"]*)+"$`)
	separatedCell = regexp.MustCompile(`^"[^"]*[,;][^"]*"$`)
	escapes       = strings.NewReplacer(`""`, `"`, `\"`, `"`, `\\`, `\`)
)

// unquote removes the quotes of labels if all have them, or where a CSV writer needs them. Others belong to the text.
func (t *listTable) unquote(rows []row, hasCommas bool) {
	rows = lists.Filter(rows, func(r row) bool { return r.cell(1) != "" && t.find(r.cell(0)) != "" })
	quoted := lists.Count(rows, func(r row) bool { return quotedCell.MatchString(r.cell(1)) })
	areAllQuoted := quoted == len(rows) && (hasCommas || quoted > 1)

	for _, r := range rows {
		for i, cell := range r.cells {
			content := quotedCell.FindStringSubmatch(cell)
			switch {
			case content == nil:
			case escapedCell.MatchString(cell):
				r.cells[i] = strings.ReplaceAll(content[1], `""`, `"`)
			case areAllQuoted, hasCommas && separatedCell.MatchString(cell):
				r.cells[i] = escapes.Replace(content[1])
			}
		}
	}
}

// cutHeader separates the header, which may be absent or follow a title, from the other rows.
func (t *listTable) cutHeader() (header row, rows []row) {
	known := slices.Concat(fileHeadings, textHeadings, slices.Concat(classHeadings...))
	start := 0
	for i, r := range t.rows {
		if t.fileOf(r) != "" || t.splitAgain(r) != nil || t.finder.types[Type(r.cell(t.fileColumn))] {
			break
		}
		if i == 0 || r.columns(known...) != nil {
			header = r
			start = i + 1
		}
	}
	isRepeated := func(r row) bool { return slices.Equal(r.cells, header.cells) }
	return header, slices.DeleteFunc(slices.Clone(t.rows[start:]), isRepeated)
}

// splitAgain returns the name and the label in a row that has another separator than its list, or nil.
func (t *listTable) splitAgain(r row) []string {
	if len(r.cells) > 1 || t.fileColumn > 0 || t.fileOf(r) != "" {
		return nil
	}
	for _, separator := range separators {
		if cells := t.splitLine(r.cell(0), separator); t.find(cells[0]) != "" {
			return cells
		}
	}
	return nil
}

// labelColumn returns the column whose heading suits the kind, or else the only other one that is filled in, or -1.
func (t *listTable) labelColumn(header row, rows []row, kind string) (int, error) {
	groups := slices.Concat(classHeadings, [][]string{textHeadings})
	if kind == "text" {
		groups = slices.Concat([][]string{{"text"}, textHeadings}, classHeadings)
	}
	if column, err := header.column(kind, groups...); column >= 0 || err != nil {
		return column, err
	}

	found := -1
	for _, r := range rows {
		for column, cell := range r.cells {
			isOther := column == t.fileColumn || heading(header.cell(column)) == "objects"
			if isOther || column == found || strings.TrimSpace(cell) == "" {
				continue
			}
			if found >= 0 {
				return -1, unclearf("line %d has %d columns, and the %s may be %.40q or %.40q: "+
					"name one column %[3]s in a first row, or keep only the file's name and its label",
					r.line, len(r.cells), kind, r.cell(found), cell)
			}
			found = column
		}
	}
	return found, nil
}

func (t *listTable) addTo(found *LabelList, kind string) error {
	header, rows := t.cutHeader()
	var named []row
	for _, r := range rows {
		if cells := t.splitAgain(r); cells != nil {
			r.cells = cells
		}
		if t.fileOf(r) == "" {
			found.LeftOut.Add("rows that name no single file", t.describe(r))
			continue
		}
		named = append(named, r)
	}

	column, err := t.labelColumn(header, named, kind)
	if err != nil {
		return err
	}
	for _, r := range named {
		if err := t.checkQuotes(header, r, column); err != nil {
			return err
		}

		file := t.fileOf(r)
		label := r.cell(column)
		earlier := found.Labels[file]
		if strings.TrimSpace(earlier) == "" {
			found.Labels[file] = label
		} else if strings.TrimSpace(label) != "" && label != earlier {
			return fmt.Errorf("line %d gives %s two labels, %.40q and %.40q: keep one", r.line, file, earlier, label)
		}
	}
	return nil
}

// checkQuotes fails if missing quotes have cut a label at a separator, or extended it over the next row.
func (t *listTable) checkQuotes(header, r row, column int) error {
	isLastColumn := column >= 0 && column == len(header.cells)-1
	if isLastColumn && strings.TrimSpace(r.cell(column+1)) != "" {
		return fmt.Errorf("line %d has %d columns, and the header %d: quote a label that contains the separator",
			r.line, len(r.cells), len(header.cells))
	}

	_, nextLine, _ := strings.Cut(r.cell(column), "\n")
	end := strings.IndexAny(nextLine, "\t,;")
	if end > 0 && Type(nextLine[:end]) != "" && t.find(nextLine[:end]) != "" {
		return fmt.Errorf("line %d opens a quote that it does not close: quote the label, and double the quotes in it", r.line)
	}
	return nil
}
