package describe

import (
	"fmt"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// Document describes one subject. ID is its anchor in a page.
type Document struct {
	ID, Title string
	Blocks    []Block
}

// Block is a table or, if Table is nil, a text of some kind.
type Block struct {
	Kind  Kind
	Text  string
	Table *Table
}

// Kind is the role of a text.
type Kind string

// The kinds of text.
const (
	Heading   Kind = "heading"
	Paragraph Kind = "paragraph"
	Note      Kind = "note" // explains how to read the figures
	Item      Kind = "item" // one of several statements
	Code      Kind = "code" // a line to copy, which is never rewrapped
)

// New returns an empty document.
func New(id, title string) *Document { return &Document{ID: id, Title: title} }

// Add appends the texts that are not empty.
func (d *Document) Add(kind Kind, texts ...string) {
	for _, text := range texts {
		if text != "" {
			d.Blocks = append(d.Blocks, Block{Kind: kind, Text: text})
		}
	}
}

// Addf appends a formatted text.
func (d *Document) Addf(kind Kind, format string, args ...any) {
	d.Add(kind, fmt.Sprintf(format, args...))
}

// AddTable appends a table, for the caller to fill. The caption may be empty.
func (d *Document) AddTable(caption string, header ...string) *Table {
	t := &Table{Caption: caption, Header: header}
	d.Blocks = append(d.Blocks, Block{Table: t})
	return t
}

// Table has a cell for each header in each row; the first names the row. Renderers omit a table without rows, and a
// column without text.
type Table struct {
	Caption string
	Header  []string
	Rows    [][]Cell
	// Folded makes a page show only the caption, until the reader opens the table.
	Folded bool
}

// Cell is a text, which a page links to URL if that is set.
type Cell struct{ Text, URL string }

// AddRow appends a row, and fills it up with empty cells. A value's type determines its format:
//
//	float64, *float64   a share, as a percentage; nil is empty
//	int64, uint64       a count, with thousands separators
//	Cell                itself
//	any other           as by fmt.Sprint
func (t *Table) AddRow(values ...any) {
	row := make([]Cell, len(t.Header))
	copy(row, lists.Map(values, newCell))
	t.Rows = append(t.Rows, row)
}

func newCell(value any) (cell Cell) {
	switch value := value.(type) {
	case Cell:
		return value
	case float64:
		cell.Text = humanize.Percent(value)
	case *float64:
		if value != nil {
			cell.Text = humanize.Percent(*value)
		}
	case int64:
		cell.Text = humanize.Thousands(value)
	case uint64:
		cell.Text = humanize.Thousands(value)
	default:
		cell.Text = fmt.Sprint(value)
	}
	return cell
}

// Columns returns the indices of the columns that have text.
func (t *Table) Columns() []int {
	return lists.Filter(lists.Indices(len(t.Header)), func(column int) bool {
		return slices.ContainsFunc(t.Rows, func(row []Cell) bool { return row[column].Text != "" })
	})
}

// List returns a document of statements.
func List(id, title string, items []string) *Document {
	if len(items) == 0 {
		return nil
	}
	d := New(id, title)
	d.Add(Item, items...)
	return d
}
