package describe

import (
	_ "embed"
	"html/template"
	"regexp"
	"slices"
	"strings"
)

//go:embed document.html
var documentTemplate string

var documentLayout = template.Must(template.New("document").Parse(documentTemplate))

// HTML renders the blocks, with all text escaped. The page supplies the element around them, and shows the title.
func (d *Document) HTML() (template.HTML, error) {
	var out strings.Builder
	err := documentLayout.Execute(&out, d)
	return template.HTML(out.String()), err
}

// figure matches a cell that is empty or begins with a number.
var figure = regexp.MustCompile(`^$|^(about )?[-+<>]?\d`)

// IsNumeric reports whether a column has only figures. The first column names the rows, so it is never numeric.
func (t *Table) IsNumeric(column int) bool {
	hasWords := slices.ContainsFunc(t.Rows, func(row []Cell) bool { return !figure.MatchString(row[column].Text) })
	return column > 0 && !hasWords
}
